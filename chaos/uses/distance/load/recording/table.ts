/** Collects the reports of a disk monitor: for each, its time and what every device wrote. */
import { Stamps } from "./stamps.ts";

/** Ends the reading. The reason continues a sentence that starts with the file's name. */
export type Refuse = (why: string) => never;

export type Tool = "iostat" | "sar" | "perfmon" | "CSV";

/** Takes a file of one format, piece by piece. */
export interface Reader {
  readonly tool: Tool;
  /** @param line the piece's number, from 1 */
  read(piece: string, line: number): void;
}

/** Over three weeks at one report a second. */
const REPORTS_MAX = 2_000_000;
/** Reports times devices with writes. Each takes four bytes. */
const CELLS_MAX = 40_000_000;
const PAGE = 4_096;

export class Table {
  readonly stamps: Stamps = new Stamps();
  /** Reports that only give the time at which the next one starts. */
  readonly unmeasured: Set<number> = new Set();
  /** Each continues a sentence that starts with the file's name. */
  readonly cautions: Set<string> = new Set();
  /** The devices whose rates have no unit in the file. */
  readonly unitless: Set<string> = new Set();
  /** Why a column cannot be read. That ends the reading only if the column counts. */
  readonly flaws: Map<string, string> = new Map();
  /** The time that a column's query looks back on. `irate()` takes only its last two scrapes. */
  readonly windows: Map<string, { readonly ms: number; readonly isMean: boolean }> = new Map();
  readonly refuse: Refuse;
  /** Bytes a second, in pages. A page of zeros takes no memory. */
  readonly #devices = new Map<string, (Float32Array | undefined)[]>();
  /** The highest rate of each device in a report that is not measured. */
  readonly #leftOut = new Map<string, number>();
  #count = 0;
  #cells = 0;
  #damage: string | null = null;

  constructor(refuse: Refuse) {
    this.refuse = refuse;
  }

  get count(): number {
    return this.#count;
  }

  get devices(): readonly string[] {
    return [...this.#devices.keys()];
  }

  begin({ isMeasured }: { readonly isMeasured: boolean }): void {
    if (this.#count === REPORTS_MAX)
      this.refuse(`has over ${REPORTS_MAX} reports: keep the busiest weeks`);
    if (!isMeasured) this.unmeasured.add(this.#count);
    this.#count += 1;
  }

  /** Adds to the last report. NaN is a missing value. A device that is not listed wrote nothing. */
  add(device: string, bytesPerSecond: number): void {
    if (this.#damage !== null) this.refuse(`${this.#damage}: correct or remove it`);
    const report = this.#count - 1;
    let pages = this.#devices.get(device);
    if (pages === undefined) {
      pages = [];
      this.#devices.set(device, pages);
    }
    if (bytesPerSecond === 0) return;
    if (this.unmeasured.has(report)) {
      this.#leftOut.set(device, Math.max(bytesPerSecond || 0, this.leftOutOf([device])));
      return;
    }
    const page = pages[Math.floor(report / PAGE)] ?? this.#newPage();
    pages[Math.floor(report / PAGE)] = page;
    const earlier = page[report % PAGE] ?? 0;
    if (earlier > 0 && earlier !== Math.fround(bytesPerSecond))
      this.refuse(
        `lists ${device} twice in report ${this.#count}: keep every line that the tool wrote`,
      );
    page[report % PAGE] = bytesPerSecond;
  }

  /** Only the last row may be unreadable, because the tool was stopped within it. */
  markDamaged(line: number, text: string): void {
    if (this.#damage !== null) this.refuse(`${this.#damage}: correct or remove it`);
    this.#damage = `has an unreadable row in line ${line} (${JSON.stringify(text.trim().slice(0, 40))})`;
    this.cautions.add(`${this.#damage}, so its last report is left out.`);
    const report = this.#count - 1;
    this.unmeasured.add(report);
    for (const pages of this.#devices.values())
      pages[Math.floor(report / PAGE)]?.fill(0, report % PAGE);
  }

  /** The rate of this device in each report. NaN is a missing value. */
  ratesOf(device: string): Float32Array {
    const pages = this.#devices.get(device) ?? [];
    return new Float32Array(this.#count).map(
      (_, at) => pages[Math.floor(at / PAGE)]?.[at % PAGE] ?? 0,
    );
  }

  /** The most that these devices wrote in a report that was left out. */
  leftOutOf(devices: readonly string[]): number {
    return devices.reduce((sum, device) => sum + (this.#leftOut.get(device) ?? 0), 0);
  }

  /** The sum of a device's rates, to compare it with other devices. */
  totalOf(device: string): number {
    const pages = this.#devices.get(device) ?? [];
    return pages.reduce(
      (total, page) => page?.reduce((sum, rate) => sum + (rate || 0), total) ?? total,
      0,
    );
  }

  #newPage(): Float32Array {
    this.#cells += PAGE;
    if (this.#cells > CELLS_MAX)
      this.refuse("has too many busy devices for its length: record only the one in question");
    return new Float32Array(PAGE);
  }
}

/** A number of any locale. NaN for other text, and for `1,234`, which has two readings. */
export function decimalOf(text: string): number {
  if (/^\d+(?:\.\d+)?(?:e[+-]?0?[01]?\d)?$/i.test(text)) return Number(text);
  if (/^[1-9]\d{0,2},\d{3}$/.test(text)) return Number.NaN;
  if (/^\d+,\d+(?:e[+-]?0?[01]?\d)?$/i.test(text)) return Number(text.replace(",", "."));
  const [, whole, , fraction = "0"] =
    /^(\d{1,3}([.,'’\s])\d{3}(?:\2\d{3})*)(?:(?!\2)[.,](\d+))?$/.exec(text) ?? [];
  return whole === undefined ? Number.NaN : Number(`${whole.replace(/\D/g, "")}.${fraction}`);
}

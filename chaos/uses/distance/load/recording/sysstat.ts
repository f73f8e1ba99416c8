/** Reads the text of Linux's `iostat` and `sar -d`. Columns are found by their names. */
import { isStamp } from "./stamps.ts";
import { decimalOf, type Reader, type Table, type Tool } from "./table.ts";

/** The names of the column of writes, in lower case, with the bytes of its unit. */
export const WRITE_COLUMNS: ReadonlyMap<string, number> = new Map([
  ["wkb/s", 1_024],
  ["kb_wrtn/s", 1_024],
  ["wmb/s", 1_024 ** 2],
  ["mb_wrtn/s", 1_024 ** 2],
  ["wsec/s", 512],
  ["wr_sec/s", 512],
  ["blk_wrtn/s", 512],
]);
const BANNER = /\bLinux\s+\S+\s+\((\S+)\)\s+(.*?)(?:\s+_|\s*$)/im;
const DEVICE = /^dev(?:ice:?)?$/i;
/** Only the head of a table has words such as `%idle` and `rxpck/s`. */
const HEAD = /%[a-z]|[a-z]\/s\b|\b(?:totsck|tcp6sck|dentunusd|runq-sz|MHz|idvendor|rpm)\b/i;

interface Layout {
  readonly isSar: boolean;
  readonly unitBytes: number;
  /** Captures the timestamp, and then the device and its writes in the order of their columns. */
  readonly row: RegExp;
  readonly isDeviceLast: boolean;
}

export class SysstatReader implements Reader {
  tool: Tool = "iostat";
  readonly #table: Table;
  /** Null within a table of something else. */
  #layout: Layout | null = null;
  /** Most heads repeat the one before, but for its digits. */
  #known: { readonly head: string; readonly layout: Layout } | null = null;
  #stamp = "";
  #date = "";
  #host: string | undefined;
  /** The report after a banner is the mean since boot. An excerpt has no banner. */
  #isSinceBoot = false;
  /** Some versions of sysstat put a long name on a line of its own. */
  #wrapped = "";

  constructor(table: Table) {
    this.#table = table;
  }

  read(text: string, line: number): void {
    if (text === "") return;
    if (text.startsWith("avg-cpu")) this.#layout = null;
    else if (text === this.#known?.head) this.#readHead(text);
    else if (!this.#readRow(this.#wrapped + text)) this.#readOther(text, line);
  }

  #readRow(text: string): boolean {
    const layout = this.#layout;
    const cells = layout?.row.exec(text);
    this.#wrapped = "";
    if (!layout || !cells) return false;
    const bytes = bytesOf(cells[layout.isDeviceLast ? 2 : 3] ?? "", layout.unitBytes);
    if (Number.isNaN(bytes)) return false;
    if (layout.isSar && !this.#advanceSar(cells[1] ?? "", true)) return true;
    this.#table.add(cells[layout.isDeviceLast ? 3 : 2] ?? "", bytes);
    return true;
  }

  /** False for a line without a time, such as the average in any language. */
  #advanceSar(text: string, isMeasured: boolean): boolean {
    const stamp = text.trim();
    if (stamp === this.#stamp) return true;
    if (!isStamp(stamp)) return false;
    this.#stamp = stamp;
    this.#table.begin({ isMeasured });
    this.#table.stamps.add(stamp, this.#date);
    return true;
  }

  #readOther(text: string, line: number): void {
    const banner = BANNER.exec(text);
    if (banner !== null) this.#readBanner(banner);
    else if (HEAD.test(text)) this.#readHead(text);
    else if (this.tool === "iostat" && isStamp(text)) this.#stamp = text;
    else if (this.#layout !== null) this.#readStray(text, line);
  }

  /** A line within the table of devices that is no whole row. */
  #readStray(text: string, line: number): void {
    const words = text.trim().split(/\s+/);
    if (words.length === 1)
      this.#wrapped = text.trim() === "" || /\W$/.test(text.trim()) ? "" : `${text} `;
    else if (this.tool === "sar" && !/^\s*\d/.test(text)) return;
    else if (
      /\s\d+[.,]\d+\s+\d/.test(text) ||
      this.#table.devices.some((device) => words.includes(device))
    )
      this.#table.markDamaged(line, text);
  }

  #readBanner([, host, date = ""]: RegExpExecArray): void {
    this.#host ??= host;
    if (host !== this.#host)
      this.#table.refuse(`has reports of both ${this.#host} and ${host}: keep one machine`);
    this.#date = date;
    this.#layout = null;
    if (this.tool === "sar") this.#stamp = "";
    this.#isSinceBoot = true;
  }

  #readHead(head: string): void {
    const known = this.#known;
    const isKnown =
      head === known?.head ||
      (head.length === known?.head.length &&
        head.replace(/\d/g, "") === known.head.replace(/\d/g, ""));
    const layout = isKnown ? known.layout : layoutOf(head);
    this.#layout = layout;
    if (layout === null) return;
    if (known !== null && known.layout.isSar !== layout.isSar)
      this.#table.refuse("holds the output of both iostat and sar: keep one");
    this.#known = { head, layout };
    const ownStamp = head.startsWith("Device") ? "" : (layout.row.exec(head)?.[1] ?? "");
    if (layout.isSar) {
      this.tool = "sar";
      // A head has the time at which the next interval starts.
      this.#advanceSar(ownStamp, false);
      return;
    }
    this.#table.begin({ isMeasured: !this.#isSinceBoot });
    this.#table.stamps.add(ownStamp || this.#stamp, this.#date);
    this.#stamp = "";
    this.#isSinceBoot = false;
  }
}

/** Whether the start of a file has sysstat's banner, or the head of a table of writes. */
export function isSysstat(opening: string): boolean {
  return BANNER.test(opening) || opening.split("\n").some((line) => layoutOf(line) !== null);
}

/** Null unless the table has devices and their writes. */
function layoutOf(head: string): Layout | null {
  const words = head.trim().toLowerCase().split(/\s+/);
  const first = words.findIndex((word) => DEVICE.test(word) || /^tps$|\/s$/.test(word));
  const columns = words.slice(first);
  const device = columns.find((word) => DEVICE.test(word));
  const writes = columns.find((word) => WRITE_COLUMNS.has(word));
  if (device === undefined || writes === undefined) return null;
  const cells = columns.map((word) => (word === device || word === writes ? "(\\S+)" : "\\S+"));
  return {
    isSar: device === "dev",
    unitBytes: WRITE_COLUMNS.get(writes) ?? 0,
    row: new RegExp(`^\\s*((?:\\S+\\s+){${first}})${cells.join("\\s+")}\\s*$`),
    isDeviceLast: columns.indexOf(device) > columns.indexOf(writes),
  };
}

/** With `--human`, a cell has its own unit. */
function bytesOf(cell: string, unitBytes: number): number {
  const power = "BkMGT".indexOf(cell.slice(-1));
  return power < 0 ? decimalOf(cell) * unitBytes : decimalOf(cell.slice(0, -1)) * 1_024 ** power;
}

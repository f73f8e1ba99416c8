/**
 * Reads a CSV with a time and bytes a second in each row, as Grafana and CloudWatch export it. Each
 * column of rates counts as a device.
 */
import { cellsOf } from "../../../../../harness/support/input/csv.ts";
import { isUnit, statedUnit, type Unit, unitIn } from "./rate-unit.ts";
import { decimalOf, type Reader, type Table } from "./table.ts";

const DATE = String.raw`(?:\d{1,4}[-/.]\d\d?[-/.]\d{1,4}|(?:\d\d?[ -][a-z]{3,9}[ -]|[a-z]{3,9} \d\d?,? )\d{2,4})`;
const CLOCK = String.raw`\d\d?:\d\d(?::\d\d(?:[.,]\d+)?)?(?: ?[ap]m)?(?: ?(?:z|utc|gmt|[a-z]{1,3}t))?(?: ?[+-]\d\d(?::?\d\d)?)?`;
const TIME = new RegExp(`^(?:(?:${DATE}(?:T|,? +))?${CLOCK}|${DATE})$`, "i");
/** Seconds or milliseconds since 1970. */
const EPOCH = /^1\d{9}(?:\d{3})?(?:[.,]\d+)?$/;
const RATE = /^(-?\d(?:[\d.,'’\s]*\d)?(?:e[+-]?\d+)?)\s*([a-z]+(?:\/[a-z]+)?)?$/i;
const MISSING = /^(?:|-|nan|null|none|undefined|#?n\/?a|no data)$/i;
const AMBIGUOUS = /^[1-9]\d{0,2}[.,]\d{3}$/;
const READS = /^(?!.*writ).*(?:(?<![a-z])read|readbytes)/i;
/** A volume may have such a name too, so these count only without a unit of bytes a second. */
const OTHER_FIGURES = /^(?:#|id|index|row)$|iops|write.?ops|latency|%/i;
const BYTE_RATE = /(?:b|bytes?|bits?) ?(?:\/|p) ?s/i;
/** The period that a query of Prometheus looks back on. */
const WINDOW = /\(.*\[(\d+)([smh])[\]:]/;
const UNIT_MS: Readonly<Record<string, number>> = { s: 1_000, m: 60_000, h: 3_600_000 };
/** A space stands for a gap between two columns. */
const SEPARATORS = ["\t", ";", "|", ",", " "];

export const ASK_UNIT =
  "Export bytes a second, or state the unit with --load-unit: kB/s, B/5min for sums of 5 minutes, or 8KiB/s for operations of that size";

/** What the flags say about the file. */
export interface Stated {
  readonly device?: string | undefined;
  readonly intervalMs?: number | undefined;
  readonly unitBytes?: number | undefined;
}

interface Column {
  readonly position: number;
  readonly name: string;
  readonly head: string;
  /** Undefined if neither its head nor a title names one. */
  readonly unit: Unit | undefined;
  /** The column that gives each row its unit. */
  readonly unitPosition: number | undefined;
}

interface Layout {
  readonly separator: string;
  readonly firstLine: number;
  readonly width: number;
  /** The positions of the time, or of a date and a time of day. */
  readonly stamp: readonly number[];
  readonly columns: readonly Column[];
  /** The heads of the columns of numbers that are not writes. */
  readonly ignored: readonly string[];
  /** Undefined if the numbers do not show it. */
  readonly decimalMark: string | undefined;
}

/** @param lines the first lines of the file. Null unless one of them has a time and a rate. */
export function plainReaderOf(
  lines: readonly string[],
  table: Table,
  stated: Stated,
): Reader | null {
  for (const separator of SEPARATORS) {
    const rows = lines.map((line) => split(line, separator));
    const first = rows.findIndex((cells) => cells.length > 1 && stampOf(cells).length > 0);
    const layout = first < 0 ? null : layoutOf(rows, first, separator, stated);
    if (layout !== null) return new PlainReader(table, layout, stated);
  }
  return null;
}

function split(line: string, separator: string): readonly string[] {
  if (separator !== " ") return cellsOf(line, separator);
  return /^(.*?)\s+(\S+(?: \w+\/s)?)$/.exec(line.trim())?.slice(1) ?? [];
}

function stampOf(cells: readonly string[]): readonly number[] {
  const position = cells.findIndex((cell) => TIME.test(cell));
  if (position < 0) return [cells.findIndex((cell) => EPOCH.test(cell))].filter((at) => at >= 0);
  const other = cells.findIndex((cell, at) => at > position && TIME.test(cell));
  const both = cells[position]?.includes(":") === true ? [other, position] : [position, other];
  return other >= 0 && TIME.test(textAt(cells, both)) ? both : [position];
}

function textAt(cells: readonly string[], positions: readonly number[]): string {
  return positions.map((position) => cells[position] ?? "").join(" ");
}

function layoutOf(
  rows: readonly (readonly string[])[],
  first: number,
  separator: string,
  { device }: Stated,
): Layout | null {
  const above = rows.slice(0, first).filter((cells) => cells.some(Boolean));
  const heads = above.filter((cells) => cells.slice(1).some(Boolean));
  const row = rows[first] ?? [];
  const stamp = stampOf(row);
  const data = rows.slice(first).filter((cells) => isTime(textAt(cells, stamp)));
  const width = (heads.at(-1) ?? row).length;
  const all = Array.from({ length: width }, (_, position) => {
    const head = heads.map((cells) => cells[position] ?? "").filter(Boolean);
    return { position, head, cells: data.map((cells) => cells[position] ?? "") };
  });
  const found = all.filter(
    ({ position, head, cells }) =>
      !stamp.includes(position) &&
      (head.length > 0 || heads.length === 0 || !isRowNumber(cells)) &&
      (cells.some((cell) => RATE.test(cell)) || cells.every((cell) => MISSING.test(cell))),
  );
  const rates = found.flatMap(({ cells }) => cells.filter((cell) => RATE.test(cell)));
  if (found.length === 0) return null;
  const writes = device === undefined ? found.filter(isOfWrites) : found;
  const units = all
    .filter((column) => !found.includes(column) && isOfUnits(column))
    .map(({ position }) => position);
  // A title, or a label in the rows, may name the unit of a column whose own head does not.
  const titles = [
    ...above.flat(),
    ...row.filter((cell, at) => !RATE.test(cell) && !units.includes(at)),
  ]
    .filter((text) => !found.some(({ head }) => head.includes(text)))
    .join(" ");
  const names = found.map(({ head }) => head.at(-1)?.replace(/\s+/g, " ").slice(0, 80).trim());
  const side = (units[0] ?? 0) < (found[0]?.position ?? 0) ? -1 : 1;
  const columns = writes.map((column) => {
    const { position } = column;
    const name = names[found.indexOf(column)];
    const isNamed = name !== undefined && names.indexOf(name) === names.lastIndexOf(name);
    const head = column.head.join(" ");
    const unit = unitIn(head);
    const shared = unit === undefined && units.length === 1 ? units[0] : undefined;
    return {
      position,
      name: isNamed ? name : `column ${position + 1}`,
      head: `${head} ${titles}`,
      unit: unit ?? unitIn(titles),
      unitPosition: units.includes(position + side) ? position + side : shared,
    };
  });
  const decimalMark = rates.map(decimalMarkOf).find(Boolean);
  const ignored = found.flatMap((column) => (writes.includes(column) ? [] : column.head.slice(-1)));
  return { separator, firstLine: first + 1, width, stamp, columns, ignored, decimalMark };
}

/** Such a column has no head in an export of pandas. An empty one counts too. */
function isRowNumber(cells: readonly string[]): boolean {
  return cells.every((cell, row) => cell === "" || Number(cell) === Number(cells[0]) + row);
}

function isOfWrites({ head, cells }: Record<"head" | "cells", readonly string[]>): boolean {
  if (head.some((text) => READS.test(text))) return false;
  const hasUnit = [...head, ...cells].some((text) => BYTE_RATE.test(text));
  return hasUnit || !head.some((text) => OTHER_FIGURES.test(text));
}

function isOfUnits({ head, cells }: Record<"head" | "cells", readonly string[]>): boolean {
  return (
    /\bunits?$/i.test(head.join()) ||
    cells.some(isUnit) ||
    cells.every((cell) => BYTE_RATE.test(cell) && unitIn(cell) !== undefined)
  );
}

function isTime(text: string): boolean {
  return TIME.test(text) || EPOCH.test(text);
}

/** `1.5`, `1,234.5` and `1,234,567` all show that it is the point. `1.234` shows nothing. */
function decimalMarkOf(cell: string): string | undefined {
  const amount = RATE.exec(cell)?.[1] ?? "";
  const marks = amount.match(/[.,]/g) ?? [];
  if (AMBIGUOUS.test(amount)) return undefined;
  if (marks.length < 2 || marks[0] !== marks.at(-1)) return marks.at(-1);
  return marks[0] === "." ? "," : ".";
}

/** With seconds, and a zone of four digits, as `Stamps` reads it. */
function fullStampOf(text: string): string {
  if (EPOCH.test(text)) {
    const count = Number(text.replace(",", "."));
    return new Date(count < 1e12 ? 1_000 * count : count).toISOString().replace("T", " UTC ");
  }
  if (!text.includes(":")) return `${text} 00:00:00`;
  return text.replace(/^([^:]*:\d\d)(?!:)/, "$1:00").replace(/(?<=[+-]\d\d)$/, "00");
}

class PlainReader implements Reader {
  readonly tool = "CSV";
  readonly #table: Table;
  readonly #layout: Layout;
  readonly #stated: Stated;
  readonly #units = new Map<string, Unit>();
  /** By column, the unit that `--load-unit` explains. */
  readonly #unclearUnits = new Map<string, string>();
  #previous = "";

  constructor(table: Table, layout: Layout, stated: Stated) {
    this.#table = table;
    this.#layout = layout;
    this.#stated = stated;
    if (layout.columns.length === 0)
      table.refuse(`has no bytes written a second, only ${layout.ignored[0]?.slice(0, 60)}`);
    for (const { name, head } of layout.columns) {
      const [, count, unit = ""] = WINDOW.exec(head) ?? [];
      const ms = Number(count) * (UNIT_MS[unit] ?? 0);
      if (ms > 0) table.windows.set(name, { ms, isMean: !/\birate\(/.test(head) });
    }
    const ignored = layout.ignored.map((head) => JSON.stringify(head.slice(0, 40))).join(", ");
    if (ignored !== "")
      table.cautions.add(`has figures that are not taken for writes: ${ignored}.`);
  }

  read(text: string, line: number): void {
    const { separator, firstLine, width, stamp, columns } = this.#layout;
    // With a stated interval, rows may share a timestamp that has lost its seconds.
    const isRepeated = text === this.#previous && this.#stated.intervalMs === undefined;
    if (line < firstLine || isRepeated) return;
    this.#previous = text;
    const table = this.#table;
    const cells = split(text, separator);
    const time = textAt(cells, stamp);
    const hasRate = columns.some(({ position }) => RATE.test(cells[position] ?? ""));
    // A repeated head, a footer or a row of totals.
    if (!isTime(time) && (!hasRate || /^[^\d\s]\D*$/.test(time) || /^total/i.test(text))) {
      if (!hasRate) this.#checkHead(cells, line);
      return;
    }
    const hasOpenQuote = text.split('"').length % 2 === 0;
    if (!isTime(time) || hasOpenQuote || cells.slice(width).some(Boolean))
      table.refuse(
        `has an unreadable row in line ${line} (${JSON.stringify(text.slice(0, 40))}): correct or remove it`,
      );
    table.begin({ isMeasured: true });
    table.stamps.add(fullStampOf(time));
    for (const column of columns) table.add(column.name, this.#bytesOf(cells, column, line));
  }

  #checkHead(head: readonly string[], line: number): void {
    for (const { position, name, unit } of this.#layout.columns) {
      const text = head[position] ?? "";
      if (BYTE_RATE.test(text) && JSON.stringify(unitIn(text)) !== JSON.stringify(unit))
        this.#flaw(
          name,
          `a second head in line ${line}, with another unit: export it all in one unit`,
        );
    }
  }

  #bytesOf(cells: readonly string[], column: Column, line: number): number {
    const { name, position, unitPosition = -1 } = column;
    const cell = cells[position] ?? "";
    if (MISSING.test(cell) || this.#table.flaws.has(name)) return Number.NaN;
    const [, amount = "", own = cells[unitPosition] ?? ""] = RATE.exec(cell) ?? [];
    const value = this.#numberOf(amount);
    if (Number.isNaN(value)) {
      const advice = amount.startsWith("-")
        ? "a rate cannot be negative, so export it without the minus sign"
        : "write a rate such as 1250000 or 1.25 MB/s, without separators of thousands";
      return this.#flaw(name, `${JSON.stringify(cell.slice(0, 40))} in line ${line}: ${advice}`);
    }
    if (own !== "" && !this.#units.has(own)) this.#units.set(own, statedUnit(own));
    const unit = this.#units.get(own) ?? column.unit;
    const { unitBytes } = this.#stated;
    if (unit === undefined) {
      if (unitBytes === undefined && value > 0) this.#table.unitless.add(name);
      return value * (unitBytes ?? 1);
    }
    if (typeof unit === "number")
      return unit === (unitBytes ?? unit)
        ? value * unit
        : this.#flaw(name, `another unit for line ${line} than --load-unit: leave that out`);
    // One flag cannot stand for the units of single cells, which may differ.
    if (!this.#unclearUnits.has(name)) this.#unclearUnits.set(name, own);
    if (own !== this.#unclearUnits.get(name))
      return this.#flaw(name, `${unit.flaw}, in line ${line}: export it all in one unit`);
    return value * (unitBytes ?? this.#flaw(name, `${unit.flaw}. ${ASK_UNIT}`));
  }

  /** Returns the missing value that takes the cell's place. */
  #flaw(name: string, what: string): number {
    if (!this.#table.flaws.has(name)) this.#table.flaws.set(name, `has ${what}`);
    return Number.NaN;
  }

  #numberOf(amount: string): number {
    if (!AMBIGUOUS.test(amount)) return decimalOf(amount);
    const { decimalMark, separator } = this.#layout;
    if (decimalMark === undefined) return separator === ";" ? Number.NaN : decimalOf(amount);
    return Number(amount.replace(/[.,]/, amount.includes(decimalMark) ? "." : ""));
  }
}

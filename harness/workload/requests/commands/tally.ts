/** Measures the rows of one table, whichever store they come from. */
import { isUtf8 } from "node:buffer";
import { crc32 } from "node:zlib";
import { idsIn, withIdsMasked } from "../ids.ts";
import { parseJson, textOfValue } from "../syntax/json.ts";
import { withTimesMasked } from "../times.ts";
import type { ColumnFigures, Row, TableLook } from "./look.ts";

/** A row's weight is from 1 to this. Times a safe integer, it fits a server's 64 bits. */
export const WEIGHT_MAX = 1_000;

export type Cells = readonly (readonly [column: string, value: unknown])[];
type Figures = { -readonly [Name in keyof ColumnFigures]: ColumnFigures[Name] };

/** 28 bits, and 0 for an empty text. */
function hashOf(text: string): number {
  return crc32(text) >>> 4;
}

/** Stands for a text that is not kept: its hash, and then each id that it holds. */
export function summaryOf(text: string): string {
  const hash = hashOf(withTimesMasked(withIdsMasked(text)));
  return [`#${hash.toString(16)}`, ...new Set(idsIn(text))].join(" ");
}

/** A value that JSON can hold. A number beyond the safe integers is a text, so no sum has it. */
function plainOf(value: unknown): unknown {
  if (typeof value === "number" || typeof value === "bigint")
    return Math.abs(Number(value)) <= Number.MAX_SAFE_INTEGER ? Number(value) : String(value);
  if (!(value instanceof Uint8Array)) return value;
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.length);
  return isUtf8(bytes) ? bytes.toString() : summaryOf(bytes.toString("latin1"));
}

function parsedOf(value: unknown): unknown {
  return typeof value === "string" && /^\s*[[{]/.test(value) ? (parseJson(value) ?? value) : value;
}

export class Tally {
  #rows = 0;
  readonly #columns = new Map<string, Figures>();
  readonly #rowsWithIds: Row[] = [];

  get look(): TableLook {
    return { rows: this.#rows, columns: this.#columns, rowsWithIds: this.#rowsWithIds };
  }

  /** Adds rows that a server has measured. */
  addFigures(rows: number, columns: Iterable<readonly [string, ColumnFigures]>): void {
    this.#rows += rows;
    for (const [column, { filled, sum, weighted, digest, lowest, highest }] of columns) {
      const figures = this.figuresOf(column);
      figures.filled += filled;
      figures.sum += sum;
      figures.weighted += weighted;
      figures.digest += digest;
      for (const extreme of [lowest, highest]) if (extreme !== null) widen(figures, extreme);
    }
  }

  /** Keeps the row only if it holds an id. */
  addRow(cells: Cells): void {
    this.#rows += 1;
    let weight: number | undefined;
    let hasId = false;
    for (const [column, cell] of cells) {
      const figures = this.figuresOf(column);
      const value = plainOf(cell);
      const text = textOfValue(value) ?? "";
      const masked = withIdsMasked(text);
      const holdsId = masked !== text;
      const hash = hashOf(typeof value === "number" ? masked : withTimesMasked(masked));
      weight ??= 1 + (hash % WEIGHT_MAX);
      hasId ||= holdsId;
      figures.filled += text === "" ? 0 : 1;
      figures.digest += hash;
      if (typeof value !== "number" || holdsId) continue;
      figures.sum += value;
      figures.weighted += value * weight;
      widen(figures, value);
    }
    if (!hasId) return;
    const entries = cells.map(([column, cell]) => [column, parsedOf(plainOf(cell))] as const);
    this.#rowsWithIds.push(Object.fromEntries(entries));
  }

  /** Adds the column if it is new. */
  figuresOf(column: string): Figures {
    const known = this.#columns.get(column);
    if (known !== undefined) return known;
    const figures = { filled: 0, sum: 0, weighted: 0, digest: 0, lowest: null, highest: null };
    this.#columns.set(column, figures);
    return figures;
  }
}

function widen(figures: Figures, number: number): void {
  figures.lowest = Math.min(figures.lowest ?? number, number);
  figures.highest = Math.max(figures.highest ?? number, number);
}

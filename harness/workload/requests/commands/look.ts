/** What one `COUNT` sees of a store. Except for the extremes, each figure adds up over rows. */

/** By column. A JSON column is parsed, and a date or time is a text. */
export type Row = Readonly<Record<string, unknown>>;

/** Dates and times only count as filled. */
export interface ColumnFigures {
  /** The cells that are neither null nor empty. */
  readonly filled: number;
  /** Of the cells that are numbers. */
  readonly sum: number;
  /** The same, each times a small hash of its row's first cell. It shows a transfer between rows. */
  readonly weighted: number;
  /**
   * The sum of a 28-bit hash of each filled cell, with ids and times masked. It stands for how often
   * each value occurs, and keeps none of them.
   */
  readonly digest: number;
  /** Null without a number. */
  readonly lowest: number | null;
  readonly highest: number | null;
}

export interface TableLook {
  readonly rows: number;
  /** Of all rows, in the table's order of columns. */
  readonly columns: ReadonlyMap<string, ColumnFigures>;
  /** The rows that hold the id of a write. */
  readonly rowsWithIds: readonly Row[];
}

/** By the table's name, sorted. */
export type Look = ReadonlyMap<string, TableLook>;

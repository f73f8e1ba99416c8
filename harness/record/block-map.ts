/**
 * A picture of where two copies of a volume differ, small enough to store in an event.
 *
 * It is a grid of characters. Each character, or cell, stands for one or more consecutive blocks.
 */

/** The character that stands for each kind of block, from the least to the most serious. */
export const BLOCK_KINDS = {
  unwritten: ".",
  equal: "=",
  /** Differs, and no side has marked it, because one copy is blank. */
  known: "k",
  /** Differs, and is marked for resync on the left disk, the right disk or both. */
  left: "l",
  right: "r",
  both: "b",
  /** Differs although both hosts consider it in sync. */
  silent: "s",
  corrupt: "c",
} as const;

export type BlockKind = keyof typeof BLOCK_KINDS;

export interface BlockMap {
  /** Blocks per cell. A cell shows the most serious kind among its blocks. */
  readonly cellBlocks: number;
  /** Rows with a written block, by address. `cells` has one character per cell. */
  readonly rows: { readonly firstBlock: number; readonly cells: string }[];
}

export const ROW_CELLS = 32;
const ROWS_MAX = 16;
const BY_SEVERITY: readonly string[] = Object.values(BLOCK_KINDS);

/** Starts with one block per cell, and doubles that whenever the map has too many rows. */
export class BlockMapBuilder {
  #cellBlocks = 1;
  /** The severity of each cell, by the first block of its row. */
  #rows = new Map<number, Uint8Array>();

  add(block: number, kind: BlockKind): void {
    this.#raise(block, BY_SEVERITY.indexOf(BLOCK_KINDS[kind]));
    while (this.#rows.size > ROWS_MAX) this.#coarsen();
  }

  build(): BlockMap {
    const rows = [...this.#rows]
      .sort(([left], [right]) => left - right)
      .map(([firstBlock, row]) => ({
        firstBlock,
        cells: Array.from(row, (severity) => BY_SEVERITY[severity]).join(""),
      }));
    return { cellBlocks: this.#cellBlocks, rows };
  }

  #raise(block: number, severity: number): void {
    const offset = block % (ROW_CELLS * this.#cellBlocks);
    const row = this.#rows.get(block - offset) ?? new Uint8Array(ROW_CELLS);
    const cell = Math.floor(offset / this.#cellBlocks);
    row[cell] = Math.max(row[cell] ?? 0, severity);
    this.#rows.set(block - offset, row);
  }

  #coarsen(): void {
    const rows = this.#rows;
    const cellBlocks = this.#cellBlocks;
    this.#rows = new Map();
    this.#cellBlocks *= 2;
    for (const [first, row] of rows) {
      for (const [cell, severity] of row.entries())
        this.#raise(first + cell * cellBlocks, severity);
    }
  }
}

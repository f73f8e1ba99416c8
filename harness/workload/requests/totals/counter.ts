/** Reads all totals of a request file at once. */
import type { RecordedTotal } from "../../../record/totals.ts";
import type { Look, Row } from "../commands/look.ts";
import { lookIn } from "../commands/perform.ts";
import { idsIn } from "../ids.ts";
import { stepOfKey } from "../replies/tree.ts";
import { readAfterSources } from "../sending/chained-reads.ts";
import type { Exchange } from "../sending/exchange.ts";
import { NO_WRITE } from "../sending/inquiry.ts";
import type { Ledger } from "../sending/ledger.ts";
import { cleaned, clipped, outputOf } from "../sending/quotes.ts";
import type { Reader } from "../sending/reader.ts";
import { awaitRest, type Rest } from "../sending/rest.ts";
import type { Read } from "../syntax/request.ts";
import { numberIn } from "../syntax/totals.ts";

export type TotalName = Omit<RecordedTotal, "moves">;

/** What one read has returned. */
export interface Count {
  readonly read: Read;
  readonly exchange: Exchange;
  /** By the key of the total. Zeros are left out. */
  readonly numbers: ReadonlyMap<string, number>;
  /** For a `COUNT`: the columns of each table. */
  readonly tables: ReadonlyMap<string, readonly string[]>;
  readonly error: string | undefined;
}

/** With all that Faultline has sent until then. */
export interface Snapshot extends Pick<Ledger, "writes" | "requests"> {
  readonly counts: readonly Count[];
  readonly tookMs: number;
}

const OF_COLUMNS = ["sum", "filled", "weighted", "digest", "lowest", "highest"] as const;

export function keyOf({ read, name, column, measure }: TotalName): string {
  return JSON.stringify([read, name, column ?? null, measure]);
}

export function nameOfKey(key: string): TotalName {
  const [read, name, column, measure] = JSON.parse(key) as [
    string,
    string,
    string | null,
    TotalName["measure"],
  ];
  return { read, name, ...(column !== null && { column }), measure };
}

export function failedIn({ counts }: Snapshot): Count | undefined {
  return counts.find(({ error }) => error !== undefined);
}

/** By how much each total has moved, by its key. A read with an error shows no move. */
export function movesBetween(before: Snapshot, after: Snapshot): ReadonlyMap<string, number> {
  const moves = new Map<string, number>();
  for (const [index, { numbers, error }] of after.counts.entries()) {
    const earlier = before.counts[index];
    if (error !== undefined || earlier === undefined || earlier.error !== undefined) continue;
    for (const key of [...numbers.keys(), ...earlier.numbers.keys()]) {
      const move = moveOf(earlier.numbers.get(key) ?? 0, numbers.get(key) ?? 0);
      if (move !== 0) moves.set(key, move);
    }
  }
  return moves;
}

/** A sum of fractions is exact to 13 digits. */
function moveOf(before: number, after: number): number {
  if (Number.isInteger(before) && Number.isInteger(after)) return after - before;
  const wholeDigits = Math.ceil(Math.log10(Math.max(1, Math.abs(before), Math.abs(after))));
  return Number((after - before).toFixed(Math.max(0, 13 - wholeDigits)));
}

function sumOf(rows: readonly Row[], column: string): number {
  const cells = rows.map((row) => row[column]).filter((cell) => typeof cell === "number");
  return cells.reduce((sum, cell) => (idsIn(`${cell}`).length > 0 ? sum : sum + cell), 0);
}

export class Counter {
  readonly reads: readonly Read[];
  readonly #reader: Reader;
  readonly #restless = new Set<string>();

  constructor(reader: Reader) {
    this.#reader = reader;
    this.reads = reader.application.file.reads.filter(({ totals }) => totals !== undefined);
  }

  /** A `@total` is read first, since its request may leave a row. */
  async snapshot(via = this.#reader.countVia): Promise<Snapshot> {
    const { ledger } = this.#reader.application;
    const beganAtMs = this.#reader.now();
    const counts: Count[] = [];
    for (const isCount of [false, true]) {
      const reads = this.reads.filter(({ totals }) => (totals === "rows") === isCount);
      counts.push(...(await Promise.all(reads.map((read) => this.#count(read, via)))));
    }
    const tookMs = this.#reader.now() - beganAtMs;
    return { counts, tookMs, writes: new Map(ledger.writes), requests: new Map(ledger.requests) };
  }

  /** @param isDone ends the wait at once */
  awaitRest(quietMs: number, isDone?: (snapshot: Snapshot) => boolean): Promise<Rest<Snapshot>> {
    return awaitRest(this.#reader, quietMs, {
      read: () => this.snapshot(),
      movedBetween: (before, after) =>
        failedIn(before) || failedIn(after) ? undefined : [...movesBetween(before, after).keys()],
      isDone,
      restless: this.#restless,
    });
  }

  async #count(read: Read, via: Reader["via"]): Promise<Count> {
    const reader = this.#reader;
    const exchange = await readAfterSources({ ...reader, via }, read, NO_WRITE);
    const { reply, failure, request } = exchange;
    const empty = {
      read,
      exchange,
      numbers: new Map<string, number>(),
      tables: new Map<string, string[]>(),
    };
    const failed = (why: string): Count => {
      const said = outputOf(exchange) === "" ? "" : `: ${cleaned(outputOf(exchange), reader)}`;
      return { ...empty, error: clipped(`${reader.hideSecrets(why)}${said}`) };
    };
    // A broken `@expect` is a finding of its own, and leaves the numbers valid.
    if (reply === null || request !== read || (failure !== null && reply.status >= 300))
      return failed(failure?.error ?? "no reply");
    const { totals = [] } = read;
    if (totals === "rows")
      return { ...empty, ...this.#figuresOf(read, lookIn(reply)), error: undefined };
    const lacking = totals.find((path) => Number.isNaN(numberIn(reply, path)));
    if (lacking !== undefined) return failed(`${lacking} is no number`);
    for (const name of totals)
      empty.numbers.set(keyOf({ read: read.name, name, measure: "stated" }), numberIn(reply, name));
    return { ...empty, error: undefined };
  }

  #figuresOf({ name: read }: Read, look: Look = new Map()): Pick<Count, "numbers" | "tables"> {
    const numbers = new Map<string, number>();
    const tables = new Map<string, string[]>();
    for (const [table, { rows, columns, rowsWithIds }] of look) {
      const name = this.#reader.hideSecrets(table);
      const add = (total: Omit<TotalName, "read" | "name">, value: number | null): void => {
        if (value) numbers.set(keyOf({ read, name, ...total }), value);
      };
      tables.set(
        name,
        [...columns.keys()].map((key) => stepOfKey(key)),
      );
      add({ measure: "rows" }, rows);
      add({ measure: "plain" }, rows - rowsWithIds.length);
      const isMixed = rowsWithIds.length > 0 && rowsWithIds.length < rows;
      for (const [key, figures] of columns) {
        const column = stepOfKey(key);
        for (const measure of OF_COLUMNS) add({ column, measure }, figures[measure]);
        if (isMixed)
          add({ column, measure: "shared" }, moveOf(sumOf(rowsWithIds, key), figures.sum));
      }
    }
    return { numbers, tables };
  }
}

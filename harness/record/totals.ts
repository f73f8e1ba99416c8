/**
 * What a request file's totals add to a history. A total is a figure of a whole store, such as the
 * rows of a table or the sum of a column, or the number of a `@total`. Only its moves are kept.
 * harness/check/totals decides what they mean.
 */
import * as v from "valibot";

const TALLY_KINDS = [
  "start",
  "proof",
  "repeat",
  "outage",
  "recovery",
  "load",
  "late",
  "end",
] as const;
const MEASURES = [
  "stated",
  "rows",
  "plain",
  "sum",
  "filled",
  "weighted",
  "shared",
  "digest",
  "lowest",
  "highest",
] as const;

/** One reading of all totals, with what Faultline has sent since the reading before it. */
export interface Tally {
  /**
   * What came before it. `start`: anything, so it only begins a period; the last one begins the run.
   * `proof`: requests of one kind, and no fault. `repeat`: a request that was sent again. `outage`: a
   * part of the load. `recovery`: the same, but writes were under way. `load`: the rest of it.
   * `late`: new writes after the faults. `end`: the rest of the run.
   */
  readonly after: (typeof TALLY_KINDS)[number];
  /** The writes that have come further: an id, and its acknowledged and its sent requests. */
  readonly writes: readonly (readonly [string, number, number])[];
  /** The logins and reads: a kind, and how many of them succeeded and how many were sent. */
  readonly requests: readonly (readonly [string, number, number])[];
}

export interface RecordedTotal {
  /** The name of its read. */
  readonly read: string;
  /** A table, or the path of a `@total`. */
  readonly name: string;
  /** Such as `.state` or `["unit price"]`. */
  readonly column?: string;
  /**
   * `stated`: a `@total`. `plain`: the rows without the id of a write. `weighted`: a sum that depends
   * on the row of each number. `digest`: a sum of hashes, for how often each value occurs.
   * `shared`: the sum of the rows without an id, in a table that has others too.
   */
  readonly measure: (typeof MEASURES)[number];
  /** One for each tally: by how much it has moved since the one before. */
  readonly moves: readonly number[];
}

export interface RecordedTotals {
  /** In order. */
  readonly tallies: readonly Tally[];
  /** Those that never moved are left out. */
  readonly totals: readonly RecordedTotal[];
  /** For each `COUNT`: how many tables it has, and those that have moved, when the run began. */
  readonly stores: readonly {
    readonly read: string;
    readonly tableCount: number;
    /** Its service and any path, and the names of all its tables. */
    readonly whole?: { readonly name: string; readonly tables: readonly string[] };
    readonly tables: readonly {
      readonly name: string;
      readonly rows: number;
      readonly columns: readonly string[];
    }[];
  }[];
  /** How many requests a whole write has. */
  readonly requestCount: number;
  /** The whole writes just before the run, whose slow work may fall into it. */
  readonly earlierWrites: number;
  /** In the proof, a write had moved its totals this long after its reply. */
  readonly lagMs: number;
  /** Why reads gave no numbers after the run. `hasReply`: the application has answered. */
  readonly errors: readonly {
    readonly read: string;
    readonly error: string;
    readonly hasReply: boolean;
  }[];
}

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const text = v.string();
const counts = v.array(v.strictTuple([text, count, count]));

export const recordedTotalsSchema: v.GenericSchema<RecordedTotals> = v.pipe(
  v.object({
    tallies: v.array(
      v.object({ after: v.picklist(TALLY_KINDS), writes: counts, requests: counts }),
    ),
    totals: v.array(
      v.object({
        read: text,
        name: text,
        column: v.exactOptional(text),
        measure: v.picklist(MEASURES),
        moves: v.array(v.number()),
      }),
    ),
    stores: v.array(
      v.object({
        read: text,
        tableCount: count,
        whole: v.exactOptional(v.object({ name: text, tables: v.array(text) })),
        tables: v.array(v.object({ name: text, rows: count, columns: v.array(text) })),
      }),
    ),
    requestCount: count,
    earlierWrites: count,
    lagMs: v.number(),
    errors: v.array(v.object({ read: text, error: text, hasReply: v.boolean() })),
  }),
  v.check(({ tallies, totals }) => totals.every(({ moves }) => moves.length === tallies.length)),
);

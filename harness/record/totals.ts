/**
 * What a request file's totals add to a history. A total is a number that each write moves by the
 * same step, such as a balance or the rows of a table. harness/check/totals decides what they mean.
 */
import * as v from "valibot";

/** Numbers of writes. A write counts once, however often it was sent. */
export interface WriteCounts {
  readonly acknowledged: number;
  /** Not acknowledged, and may be stored in full. */
  readonly open: number;
  /** Writes of several requests whose last one has not reached the application. */
  readonly cut: number;
}

const TALLY_KINDS = ["start", "sent", "writes", "repeat", "cut", "run", "idle", "fault"] as const;

/** One reading of all totals, with the writes since the reading before it. */
export interface Tally extends WriteCounts {
  /**
   * What came before it. `start`: anything, so it only begins a period. `writes`: new writes, and no
   * fault. `sent`: some of those, which had no time to settle; it ends no period.
   * `repeat`: a write that was sent again. `cut`: the first requests of one write. `run`: the
   * load and its faults. `idle`: nothing. `fault`: a fault without load.
   */
  readonly after: (typeof TALLY_KINDS)[number];
}

export interface RecordedTotal {
  /** The name of its read. */
  readonly read: string;
  /** A table, or a path in the reply. */
  readonly name: string;
  /** One for each tally. Null if the read gave no number. */
  readonly values: readonly (number | null)[];
}

export interface RecordedTotals {
  /** In order. The counts of `run` leave out the writes that the history has. */
  readonly tallies: readonly Tally[];
  /** A table whose rows never changed is left out. */
  readonly totals: readonly RecordedTotal[];
  /** How many of the acknowledged writes of `run` came before the load. */
  readonly beforeLoad: number;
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

export const recordedTotalsSchema: v.GenericSchema<RecordedTotals> = v.pipe(
  v.object({
    tallies: v.array(
      v.object({ after: v.picklist(TALLY_KINDS), acknowledged: count, open: count, cut: count }),
    ),
    totals: v.array(
      v.object({ read: v.string(), name: v.string(), values: v.array(v.nullable(v.number())) }),
    ),
    beforeLoad: count,
    lagMs: v.number(),
    errors: v.array(v.object({ read: v.string(), error: v.string(), hasReply: v.boolean() })),
  }),
  v.check(({ tallies, totals }) => totals.every(({ values }) => values.length === tallies.length)),
);

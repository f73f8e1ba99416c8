/** Turns readings of a request file's totals into their record. */
import type { RecordedTotals, Tally, WriteCounts } from "../../../record/totals.ts";
import { keyOf, type Snapshot } from "./counter.ts";

export type Entry = readonly [after: Tally["after"], snapshot: Snapshot];

export const NO_TOTALS: RecordedTotals = {
  tallies: [],
  totals: [],
  beforeLoad: 0,
  lagMs: 0,
  errors: [],
};

function between(before: WriteCounts, after: WriteCounts): WriteCounts {
  return {
    acknowledged: after.acknowledged - before.acknowledged,
    open: after.open - before.open,
    cut: after.cut - before.cut,
  };
}

/** @param entries the first must be a `start` */
export function withEntries(earlier: RecordedTotals, entries: readonly Entry[]): RecordedTotals {
  const tallies = entries.map(([after, { writes }], index) => {
    const previous = entries.slice(0, index).findLast(([kind]) => kind !== "sent");
    const before = after === "start" || after === "sent" ? undefined : previous?.[1].writes;
    if (index + earlier.tallies.length === 0) return { after, ...writes };
    return { after, ...between(before ?? writes, writes) };
  });
  const seen = entries.flatMap(([, { counts }]) =>
    counts.flatMap(({ read, numbers }) =>
      // A table that does not exist yet has no rows.
      [...numbers.keys()].map((name) => ({
        read: read.name,
        name,
        values: earlier.tallies.map(() => 0),
      })),
    ),
  );
  const known = new Map([...seen, ...earlier.totals].map((total) => [keyOf(total), total]));
  const totals = [...known.values()].map((total) => {
    const values = entries.map(([, { counts }]) => {
      const count = counts.find(({ read }) => read.name === total.read);
      return count === undefined || count.error ? null : (count.numbers.get(total.name) ?? 0);
    });
    return { ...total, values: [...total.values, ...values] };
  });
  return { ...earlier, tallies: [...earlier.tallies, ...tallies], totals };
}

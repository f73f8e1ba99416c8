/** Applies the rule for totals to a recorded run, whose faults give each write its age. */
import type { TotalAllowance } from "../../record/request-details.ts";
import type { RecordedTotals } from "../../record/totals.ts";
import type { RunEvent } from "../../record/types.ts";
import { loadWriteOf, type WriteTable } from "../requests/writes.ts";
import type { Total } from "../totals/behaviour.ts";
import { type Finding, type Findings, findingsOf, type LoadWrite } from "../totals/findings.ts";
import { type FaultSpan, faultSpansOf } from "./interrupted.ts";
import { endedAtOf, exposureOf, hitFinder } from "./loss-age.ts";

export interface RunTotals extends Findings {
  readonly recorded: RecordedTotals;
  readonly load: readonly LoadWrite[];
  /** Those that have changed at all. */
  readonly all: readonly Total[];
  /** Those that lack writes which no line allows. */
  readonly short: readonly Finding[];
  /** Those that stopped growing, but not at a fault. A size limit and a slow stall look alike. */
  readonly undecided: readonly Finding[];
  /** Whether it has no more writes than were sent after the last fault. */
  isEmptied(finding: Finding): boolean;
  /** The findings if the file had these lines too. */
  allowing(further: readonly TotalAllowance[]): Findings;
}

/** The proof cannot see a worker that is less than this behind. */
const UNSEEN_LAG_MS = 500;

/** Undefined for a file without totals. */
export function runTotalsOf(table: WriteTable, events: readonly RunEvent[]): RunTotals | undefined {
  const { totals: recorded, writes, comparisons, failures } = table;
  if (recorded === undefined) return undefined;
  const hitAfter = hitFinder(events, failures);
  const load = writes.map((write) =>
    loadWriteOf(write, exposureOf(write.attempts, hitAfter).ageMs),
  );
  const reads = comparisons.map(({ read }) => read);
  const found = findingsOf(recorded, reads, load);
  const faults = faultSpansOf(events);
  const stopped = found.checked.filter(({ isShort, isStalled }) => isShort && isStalled);
  const stops = stopped.length === 0 ? [] : faults.map((it) => writesAt(it, table, recorded));
  const isOfFault = ({ writes }: Finding): boolean =>
    writes < 0 || stops.some(({ least, most }) => least <= writes && writes <= most);
  const undecided = stopped.filter((finding) => !isOfFault(finding));
  const lastAt = faults.at(-1)?.from ?? 0;
  const earlier = writes.filter(({ attempts }) => attempts.every((it) => endedAtOf(it) < lastAt));
  return {
    ...found,
    recorded,
    load,
    all: [...found.checked, ...found.unchecked].map(({ total }) => total),
    short: found.checked.filter((it) => it.isShort && !undecided.includes(it)),
    undecided,
    isEmptied: (finding) => finding.writes <= found.sent - earlier.length - recorded.beforeLoad,
    allowing: (further) => findingsOf(recorded, reads, load, further),
  };
}

/** How many writes a total has if this fault has stopped its worker, perhaps within a job. */
function writesAt(
  { from, to }: FaultSpan,
  { writes }: WriteTable,
  { beforeLoad, lagMs }: RecordedTotals,
): { readonly least: number; readonly most: number } {
  const doneBy = from - 1_000 * (lagMs + UNSEEN_LAG_MS);
  const done = writes.filter(({ attempts }) =>
    attempts.some(({ end }) => end.kind === "ok" && end.at < doneBy),
  );
  const begun = writes.filter(({ attempts }) => attempts.some(({ invokedAt }) => invokedAt <= to));
  return { least: beforeLoad + done.length - 1, most: beforeLoad + begun.length };
}

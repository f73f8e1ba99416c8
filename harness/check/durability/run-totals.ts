/** Applies the rule for totals to a recorded run, whose faults give each write its age. */
import type { ReadDescription, TotalAllowance } from "../../record/request-details.ts";
import type { RunEvent } from "../../record/types.ts";
import { type Findings, findingsOf } from "../totals/findings.ts";
import { evidenceOf } from "../writes/evidence.ts";
import type { WriteTable } from "../writes/writes.ts";
import { exposureOf, hitFinder } from "./loss-age.ts";

export interface RunTotals extends Findings {
  /** The findings if the file had this line too. */
  allowing(line: TotalAllowance): Findings;
}

/** Undefined for a file without totals. */
export function runTotalsOf(table: WriteTable, events: readonly RunEvent[]): RunTotals | undefined {
  const { totals: recorded, writes, ownWrites, reads, comparisons, failures } = table;
  if (recorded === undefined) return undefined;
  const hitAfter = hitFinder(events, failures);
  const all = [...writes, ...ownWrites];
  const evidence = evidenceOf(all, comparisons, (it) => exposureOf(it.attempts, hitAfter).ageMs);
  const withLine = (read: ReadDescription, line: TotalAllowance): ReadDescription => ({
    ...read,
    allows: { ...read.allows, totals: [...(read.allows?.totals ?? []), line] },
  });
  return {
    ...findingsOf(recorded, reads, evidence),
    allowing: (line) =>
      findingsOf(
        recorded,
        reads.map((read) => withLine(read, line)),
        evidence,
      ),
  };
}

/** The checks that a request file adds to `durability`. */
import type { CheckResult, RunEvent } from "../../record/types.ts";
import { keepsEachWrite } from "../requests/answers.ts";
import { isUnanswered } from "../requests/readings.ts";
import type { Operation } from "../shared/operations.ts";
import { counted } from "../shared/wording.ts";
import { notJudged } from "../verdict.ts";
import { type TracedWrite, tableOf } from "../writes/writes.ts";
import { canShowHalfDone, checkAtomicity } from "./atomicity.ts";
import { type Case, casesOf } from "./cases.ts";
import { checkConsistency } from "./consistency.ts";
import { checkDuplicates, describeWatch } from "./duplicates.ts";
import { faultSpansOf } from "./interrupted.ts";
import { checkReads } from "./reads.ts";
import { checkRetries, takesWrites } from "./retries.ts";
import { runTotalsOf } from "./run-totals.ts";
import { checkOfTotals, halfDoneBy, joined, readsOfTotals } from "./totals.ts";

/** Empty unless the reads show some, or show that there are none. */
export function halfDoneIn(
  operations: readonly Operation[],
  events: readonly RunEvent[],
): { readonly halfDoneWrites?: number } {
  const table = tableOf(operations);
  const { writes = [], comparisons = [] } = table ?? {};
  const totals = table && runTotalsOf(table, events);
  const open = writes.filter(({ isAcknowledged }) => !isAcknowledged);
  const ofReads = open.filter(({ fate }) => fate === "half-done").length;
  const halfDoneWrites = Math.max(ofReads, totals ? halfDoneBy(totals) : 0);
  const isUnread = open.some(({ readings }) => readings.some(isUnanswered));
  const isCompared =
    canShowHalfDone(comparisons) ||
    (totals && checkOfTotals("atomicity", totals).isSkipped !== true);
  return halfDoneWrites > 0 || (!isUnread && isCompared) ? { halfDoneWrites } : {};
}

export function checkRequestFile(
  operations: readonly Operation[],
  events: readonly RunEvent[],
): readonly CheckResult[] {
  const table = tableOf(operations);
  if (table === undefined) return [notJudged("duplicates", "no write was read back")];
  const { writes, comparisons, reads } = table;
  const faults = faultSpansOf(events);
  const cases = reads.some(({ allows }) => allows) ? casesOf(table, events) : [];
  /** Runs a check on the writes that no `@allow` accepts, and counts the others in its result. */
  const ofPromised = (
    name: Case["check"],
    noun: string,
    check: (writes: readonly TracedWrite[]) => CheckResult,
  ): CheckResult => {
    const allowed = new Set(
      cases.flatMap((it) => (it.check === name && it.isAllowed ? it.write : [])),
    );
    const result = check(writes.filter((write) => !allowed.has(write)));
    if (allowed.size === 0) return result;
    const accepted = `@allow accepts ${counted(allowed.size, noun)}`;
    if (result.verdict !== "pass") return { ...result, why: `${result.why}; besides, ${accepted}` };
    const why = result.isSkipped ? accepted : `${accepted}; the other ${result.why}`;
    return { name, verdict: "pass", code: "allowed", why };
  };
  const [failedRead] = checkReads(
    comparisons.map(({ read }) => read).filter(({ by }) => by !== "rows"),
    writes,
    events,
  );
  const atomicity = ofPromised("atomicity", "half-done write", (some) =>
    checkAtomicity(some, comparisons, faults),
  );
  const duplicates = ofPromised("duplicates", "doubled write", (some) =>
    checkDuplicates(some, table, faults),
  );
  const totals = runTotalsOf(table, events);
  const join = (ofReads: CheckResult, ofTotals: CheckResult): CheckResult =>
    comparisons.some(({ read }) => keepsEachWrite(read)) ? joined(ofReads, ofTotals) : ofTotals;
  const unread = totals === undefined ? [] : readsOfTotals(totals, takesWrites(table));
  return [
    ...(failedRead?.verdict === "fail" || unread.length === 0 ? [failedRead ?? []].flat() : unread),
    totals ? join(atomicity, checkOfTotals("atomicity", totals)) : atomicity,
    ...checkConsistency(reads),
    totals
      ? join(duplicates, checkOfTotals("duplicates", totals, describeWatch(table.readAt, faults)))
      : duplicates,
    ...checkRetries(table, faults),
  ];
}

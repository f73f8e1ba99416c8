/** Counts the writes that each fault of a series interrupted. No check depends on these figures. */
import { interruptedWrites } from "../../harness/check/durability/interrupted.ts";
import { AIM_RESULTS, aimOf, hasMissedAim } from "../../harness/check/native/aimed-crash.ts";
import { allOperationsOf, isKeyValue } from "../../harness/check/shared/operations.ts";
import { countsOf } from "../../harness/check/shared/stats.ts";
import { isFaultStep } from "../plan/steps.ts";
import type { Evidence } from "./verdict/evidence.ts";
import type { Judged } from "./verdict/facts.ts";

/** Adds nothing unless the plan is a series, and its history could be read. */
export function withInterruptions(judged: Judged, evidence: Evidence): Judged {
  const { plan, lines, events, storedFindings } = evidence;
  if (plan.failovers === undefined || judged.checks.some(({ name }) => name === "history"))
    return judged;
  const all = allOperationsOf(lines);
  const operations = all.filter(isKeyValue);
  const faults = plan.steps.filter(isFaultStep);
  // Each fault searches these. A long series has thousands of times as many other events.
  const ofAims = events.filter(({ what }) => AIM_RESULTS.includes(what));
  const each = interruptedWrites(operations, events)
    .filter(({ fault }) => fault.fault === faults[0]?.fault)
    .map(({ fault, writes }) => ({ fault, writes, aim: aimOf(fault, ofAims) }))
    .map(({ fault, writes, aim }) => ({
      fault: fault.fault,
      target: fault.target,
      atMs: fault.at / 1_000,
      writes: Object.fromEntries(countsOf(writes.map(({ fate }) => fate))),
      ...(aim && { aim }),
      ...(hasMissedAim(fault, ofAims) && { hasMissedAim: true as const }),
    }));
  const own = operations.length < all.length ? { hasOwnOperations: true as const } : {};
  const counted = { ...judged, failovers: { planned: faults.length, each, ...own } };
  return storedFindings?.figuresIn(counted) ?? counted;
}

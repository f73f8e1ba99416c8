/**
 * Reports an application that takes writes after the faults, but no longer serves a read of its
 * request file. Downtime is measured with writes, and durability cannot tell whether writes behind
 * a failing read are lost, so neither fails such a run.
 */
import { FAILING_READ_KEY, UNREADABLE } from "../../record/read-back-codes.ts";
import type { CheckResult, RunEvent } from "../../record/types.ts";
import type { Operation } from "../shared/operations.ts";
import { faultSpansOf } from "./interrupted.ts";

const name = "reads";

/** Empty unless a read kept failing. The durability check accounts for reads that work. */
export function checkReads(
  operations: readonly Operation[],
  events: readonly RunEvent[],
): readonly CheckResult[] {
  const results = operations.flatMap(({ key, end, details }): CheckResult | [] => {
    if (key !== FAILING_READ_KEY || end.kind !== "fail") return [];
    if (!end.error.startsWith(UNREADABLE)) return { name, verdict: "fail", why: end.error };
    const seen = end.error.slice(UNREADABLE.length);
    if (details?.failedBetween === undefined) return { name, verdict: "unknown", why: seen };
    return ofWatchedListing(seen, details.failedBetween, events);
  });
  const worst = results.find(({ verdict }) => verdict === "fail") ?? results[0];
  return worst === undefined ? [] : [worst];
}

/** A listing that the load has made too long stops working at some write, and not at a fault. */
function ofWatchedListing(
  seen: string,
  [workedAt, failedAt]: readonly [number, number],
  events: readonly RunEvent[],
): CheckResult {
  const spans = faultSpansOf(events);
  const index = spans.findIndex(({ from, to }) => workedAt <= to && from <= failedAt);
  if (index >= 0)
    return { name, verdict: "fail", why: `${seen}. It worked until fault ${index + 1}` };
  const when = spans.some(({ from }) => from <= failedAt)
    ? "It still worked after a fault"
    : "It began to fail before any fault";
  const why = `${seen}. ${when}, and may have grown too long. Read by id to decide`;
  return { name, verdict: "unknown", why };
}

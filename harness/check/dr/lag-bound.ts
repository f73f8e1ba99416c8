/**
 * The check `lag-bound`: a disaster at any moment of a simulated run would have lost no write that
 * was acknowledged longer ago than the lag. The simulator records when the replica's last committed
 * batch left its source. The copy cannot hold a write that a client began after that.
 */
import { LagTracker } from "../../record/dr-lag.ts";
import type { CheckResult, Micros, RunEvent } from "../../record/types.ts";
import { type AnyOperation, isKeyValue } from "../shared/operations.ts";
import { counted } from "../shared/wording.ts";
import { notJudged } from "../verdict.ts";
import { ackedAt } from "./cut.ts";
import { splitEpochs } from "./epochs.ts";

const name = "lag-bound";

/** Other updates, such as the delete of a missing key, may leave the disk as it is. */
const changesDisk = (operation: AnyOperation): boolean =>
  isKeyValue(operation) && (operation.f === "write" || operation.f === "append");

export function checkLagBound(
  operations: readonly AnyOperation[],
  events: readonly RunEvent[],
): CheckResult {
  const { epochs } = splitEpochs(operations.filter(changesDisk), events);
  const writers = new Map(epochs.map(({ epoch, answered }) => [epoch, missingFrom(answered)]));
  const tracker = new LagTracker();
  let compared = 0;
  for (const event of events) {
    const sample = tracker.take(event);
    if (sample === null || event.what !== "dr-lag" || event.copyAtUs === undefined) continue;
    const missing = writers.get(sample.epoch)?.(event.copyAtUs);
    if (missing === undefined) continue;
    compared += 1;
    const ageMs = (sample.at - ackedAt(missing)) / 1_000;
    if (ageMs <= sample.lagMs) continue;
    const why = `at ${Math.round(sample.at / 1_000)} ms the lag was ${sample.lagMs} ms, but the copy lacked write ${missing.op}, acknowledged ${ageMs.toFixed(1)} ms earlier`;
    return { name, verdict: "fail", why };
  }
  if (compared === 0) return notJudged(name, "no write could be compared with the copy");
  return {
    name,
    verdict: "pass",
    why: `${counted(compared, "report")} covered every missing write`,
  };
}

/** Finds the first write to be acknowledged among those begun after a time, which only grows. */
function missingFrom(
  writes: readonly AnyOperation[],
): (copyAt: Micros) => AnyOperation | undefined {
  const sorted = writes.toSorted((left, right) => ackedAt(left) - ackedAt(right));
  let next = 0;
  return (copyAt) => {
    while ((sorted[next]?.invokedAt ?? Number.POSITIVE_INFINITY) <= copyAt) next += 1;
    return sorted[next];
  };
}

/** Tests whether a smaller plan still fails for the same reason. */

import { setImmediate } from "node:timers/promises";
import { eventsNamed } from "../../../harness/record/events.ts";
import type { Micros } from "../../../harness/record/types.ts";
import type { Rig } from "../../../harness/rig/rig.ts";
import type { Plan } from "../../plan/plan.ts";
import type { RunPlan } from "../batch/plan-runs.ts";
import { isSameReason, reasonOf } from "../replay/reason.ts";
import { simulate } from "../replay/simulate.ts";
import type { Failure } from "./shrink-plan.ts";

/**
 * An invariant violation ends a run at once. A smaller plan has no later steps, so it violates the
 * invariant at about the same time or never. A run is abandoned this long after that time.
 */
const PATIENCE_US = 3_000_000;

/** Returns the test. Each failure that it finds lowers the time limit for later runs. */
export function failsFor(
  reason: readonly string[],
  runPlan: RunPlan,
): (plan: Plan) => Promise<Failure | null> {
  const isRule = reason.some((word) => word.startsWith("invariants: "));
  let latestUs = Number.POSITIVE_INFINITY;
  return async (plan) => {
    const isOver = (_rig: Rig, next: Micros): boolean => {
      if (next <= latestUs) return false;
      throw new TookTooLong("the rule would have been broken by now");
    };
    const { verdict, covered, rig } = await simulate(plan, runPlan, isOver);
    // Yield to the event loop so that Ctrl-C is handled.
    await setImmediate();
    if (verdict.verdict !== "fail" || !isSameReason(reasonOf(verdict.checks), reason)) return null;
    if (isRule) latestUs = covered.us + PATIENCE_US;
    return { takenAtMs: takenIn(rig, plan.steps.length) };
  };
}

class TookTooLong extends Error {
  override readonly name = "TookTooLong";
}

/** When each step was injected. Steps after a violation do not count. */
function takenIn(rig: Rig | null, steps: number): Failure["takenAtMs"] {
  const start = rig?.history
    ?.filter((line) => line.type === "phase")
    .find(({ phase }) => phase === "fault")?.at;
  const events = rig?.events() ?? [];
  const end = events.findIndex(({ source }) => source === "invariant");
  const taken = new Map(
    eventsNamed(end < 0 ? events : events.slice(0, end), "fault")
      .filter(({ state }) => state === "injected")
      .map((event) => [event.step, event.atInjectUs]),
  );
  return Array.from({ length: steps }, (_, place) => {
    const at = taken.get(place + 1);
    if (typeof at !== "number" || start === undefined) return null;
    return Math.max(0, Math.floor((at - start) / 1_000));
  });
}

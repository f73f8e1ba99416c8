/**
 * Adapts the steps of a random plan to Level 3 (lockstep), where the standby runs a copy of the VM
 * too. Each host's instance of the VM is its machine. plan.ts passes each group of steps through
 * `inLockstep`.
 */

import type { PlanDraws } from "../../../workload/random/plan-draws.ts";
import type { DrawnStep, Episode } from "./episode.ts";

/** How often a bit flips in a memory page that the guest does not use; `never` if it has none. */
export type Flips = "never" | "rarely" | "often";
/** Per mille of lockstep faults that are followed by a bit flip in a machine's memory. */
const FLIPPED: Readonly<Record<Flips, number>> = { never: 0, rarely: 60, often: 300 };
/** Per mille of host pauses that pause only the machine. */
const MACHINE_ALONE = 300;

/**
 * Per mille of lockstep host crashes that kill the active host while the standby's machine lags.
 */
const BEHIND = 250;

/**
 * Adapts steps to Level 3. It adds live migrations, level changes, machine pauses on a running
 * host, and bit flips in memory that affects no output. All other faults are the same as at Level
 * 2.
 */
export function inLockstep(
  steps: Episode["steps"],
  draws: PlanDraws,
  flips: Flips,
): Episode["steps"] {
  const isCrash = steps.some(({ step }) => step["fault"] === "restart-host");
  if (isCrash && draws.chance(BEHIND)) return takeoverFromBehind(draws);
  const all = steps.map((part) => ({ ...part, step: lockedStep(part.step, draws) }));
  if (!draws.chance(FLIPPED[flips])) return all;
  const on = draws.pick(["active", "standby"]);
  const flip = { fault: "memory-bitflip", on };
  return [...all, { afterMs: draws.between(0, 300), step: flip }];
}

function takeoverFromBehind(draws: PlanDraws): Episode["steps"] {
  const behind = { fault: "pause-machine", on: "standby", forMs: draws.between(50, 400) };
  const crash = { fault: "restart-host", on: "active", forMs: draws.between(200, 1_500) };
  return [
    { afterMs: 0, step: behind },
    { afterMs: draws.between(10, 200), step: crash },
  ];
}

function lockedStep(step: DrawnStep, draws: PlanDraws): DrawnStep {
  if (step["fault"] === "pause-host" && draws.chance(MACHINE_ALONE))
    return { ...step, fault: "pause-machine" };
  if (step["operator"] !== "switch-over") return step;
  const operator = draws.pick(["migrate", "migrate", "level", "switch-over"]);
  const asked = operator === "level" ? { level: draws.pick([2, 3, 3]) } : {};
  return { ...step, operator, ...asked };
}

/**
 * Generates a random plan for the profile `native-dr`: the rounds of `dr` with a native guest. Most
 * rounds begin with a fault of a disk or a LAN, which often lasts through the move. Chances are per
 * mille.
 */

import { erratic } from "../../../guests/uncached.ts";
import type { RandomRequest } from "../../../rig/definition.ts";
import type { PlanDraws } from "../../../workload/random/plan-draws.ts";
import { drawRound, planDr } from "./dr-plan.ts";
import type { DrawnStep } from "./episode.ts";
import { withStandIn } from "./native-plan.ts";

const CROSSED = 800;
const OF_DISK = 750;

export function planNativeDr(request: RandomRequest): object {
  const plan = planDr(request, drawCrossedRound);
  // A slow resync keeps the guest on its peer's disk after its own is repaired.
  const policy = { resyncKBps: request.seed % 3 === 0 ? 0 : 400 };
  return withStandIn({ ...plan, topology: { ...plan.topology, policy } }, erratic.name, request);
}

function drawCrossedRound(draws: PlanDraws, isFailover: boolean): readonly DrawnStep[] {
  const round = drawRound(draws, isFailover).map((step, index, steps) => {
    const own = step["operator"] === "migrate" ? { ...step, operator: "switch-over" } : step;
    const isInPlannedMove = steps[index - 1]?.["force"] === false;
    return isInPlannedMove ? { ...own, when: soon(draws) } : own;
  });
  const [first, ...rest] = round;
  if (first === undefined || !draws.chance(CROSSED)) return round;
  const fault = draws.chance(OF_DISK) ? drawDiskFault(draws) : drawLanFault(draws);
  const forMs = draws.between(300, draws.pick([800, 4_000]));
  return [
    { ...fault, atMs: null, intoWriteUs: null, forMs, when: first["when"] },
    { ...first, when: soon(draws) },
    ...rest,
  ];
}

/** Within the time that a planned move takes, or a redirect to the peer's disk. */
function soon(draws: PlanDraws): object {
  return { after: "calm", plusMs: draws.between(0, 900) };
}

function drawDiskFault(draws: PlanDraws): DrawnStep {
  const on = draws.pick(["active", "active", "active", "standby"]);
  const how = draws.pick(["offline", "offline", "write-error", "read-error", "full", "stall"]);
  // A disk that still takes writes could become the only current copy.
  const replace = (how === "offline" || how === "write-error") && draws.chance(500);
  return { fault: "break-disk", on, how, ...(replace && { replace }) };
}

function drawLanFault(draws: PlanDraws): DrawnStep {
  const fault = draws.pick(["refuse-link", "blackhole-link"]);
  return { fault, on: draws.pick(["active", "active", "standby", "dr"]), channels: ["lan"] };
}

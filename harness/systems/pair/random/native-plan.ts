/**
 * Generates a random plan for the profile `native`, whose guest reads its disk as it runs. Some
 * seeds take the faults of `everything`. The others break and repair the active host's disk, and
 * lose a host, a link or the good disk at a random step of that. Chances are per mille.
 */

import { checkpointed } from "../../../guests/checkpointed.ts";
import { uncached } from "../../../guests/uncached.ts";
import type { RandomRequest } from "../../../rig/definition.ts";
import type { WorkloadSpec } from "../../../rig/rig.ts";
import { type PlanDraws, planDraws } from "../../../workload/random/plan-draws.ts";
import type { DrawnStep } from "./episode.ts";

export interface DrawnPlan {
  readonly topology: object;
  readonly workload: { readonly name: string; readonly spec: Partial<WorkloadSpec> };
  readonly [field: string]: unknown;
}

const ALL_FAMILIES = 350;
/** There the guest is checkpointed, and takeovers and joins matter most. */
const ALL_FAMILIES_AT_LEVEL_3 = 800;
const VOLUME_BLOCKS = 768;
/** The guest keeps several values in one sector. */
const VALUE_BYTES = 24;

/** @param everything the plan of the same seed in that profile */
export function planNative(request: RandomRequest, everything: DrawnPlan): DrawnPlan {
  const { seed, level } = request;
  const guest = level === 3 ? checkpointed : uncached;
  const draws = planDraws(seed, "native");
  const plan = draws.chance(level === 3 ? ALL_FAMILIES_AT_LEVEL_3 : ALL_FAMILIES)
    ? everything
    : withRepairs(everything, draws);
  return withStandIn(plan, guest.name, request);
}

/** Gives a plan a simulated guest, with a volume and a load that suit it. */
export function withStandIn(plan: DrawnPlan, guest: string, { loadFor }: RandomRequest): DrawnPlan {
  const { sites = ["a"], keys = "shared" } = plan.workload.spec;
  const load = loadFor("short", { sites, keys });
  return {
    ...plan,
    topology: { ...plan.topology, guest, volumeBlocks: VOLUME_BLOCKS },
    workload: { name: "short", ...load, spec: { ...load.spec, valueBytes: VALUE_BYTES } },
  };
}

/** Without a quorum service the active host is elected, and its peer's disk is of no use to it. */
function withRepairs(plan: DrawnPlan, draws: PlanDraws): DrawnPlan {
  return {
    ...plan,
    topology: {
      ...plan.topology,
      quorum: "one",
      peerLoss: "preferred",
      confirmAfterRestart: false,
      policy: { resyncKBps: draws.pick([0, 0, 400, 2_000]) },
    },
    steps: Array.from({ length: draws.between(1, 2) }, () => drawRepair(draws)).flat(),
    converge: "duplex",
    budget: "inside",
  };
}

function drawRepair(draws: PlanDraws): readonly DrawnStep[] {
  const how = draws.pick(["offline", "offline", "write-error", "read-error", "full", "stall"]);
  // A disk that still takes writes could become the only current copy.
  const replace = (how === "offline" || how === "write-error") && draws.chance(500);
  const failure = { fault: "break-disk", on: "active", how, ...(replace && { replace }) };
  const step = (fault: DrawnStep, when: object, forMs: number): DrawnStep => ({
    ...fault,
    atMs: null,
    intoWriteUs: null,
    when,
    forMs,
  });
  const isNoticedLate = how === "stall" || how === "read-error";
  const forMs = draws.between(100, 600) + (isNoticedLate ? 1_500 : 0);
  const others = Array.from({ length: draws.pick([0, 1, 1, 1, 2]) }, () =>
    step(drawSecondFault(draws), drawMoment(draws), draws.pick([10, 60, 300, 1_200])),
  );
  return [step(failure, { after: "recovered", plusMs: 300 }, forMs), ...others];
}

/** The redirect, the reload, the copy and the pairing, of which the last takes milliseconds. */
function drawMoment(draws: PlanDraws): object {
  const resync = { after: "resync", withinMs: 5_000 };
  return draws.pick<object>([
    { after: "calm", plusMs: draws.between(0, 100) },
    { after: "calm", plusMs: draws.between(0, 3_000) },
    { ...resync, atPercent: draws.between(0, 90), plusMs: draws.between(0, 5) },
    { ...resync, atPercent: 90, plusMs: draws.between(0, 10) },
    { ...resync, atPercent: 90, plusMs: draws.between(0, 80) },
  ]);
}

function drawSecondFault(draws: PlanDraws): DrawnStep {
  const on = draws.pick(["a", "b"]);
  const cut = draws.pick(["refuse-link", "refuse-link", "blackhole-link", "jam-link"]);
  return draws.pick<DrawnStep>([
    { fault: "restart-host", on },
    { fault: "pause-host", on },
    { fault: "break-disk", on, how: draws.pick(["offline", "write-error", "stall"]) },
    { fault: cut, on, channels: ["alink0"] },
    { fault: cut, on, channels: draws.pick([["alink"], ["alink", "mgmt"], ["lan"]]) },
  ]);
}

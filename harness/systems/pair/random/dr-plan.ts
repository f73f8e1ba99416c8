/**
 * Generates a random plan for the profile `dr` (disaster recovery). It has up to three rounds,
 * which alternately fail over to the recovery site and fail back, among faults of the WAN and the
 * hosts. plan.ts calls `planDr`. Chances are per mille. The trigger `calm` is the end of the
 * baseline phase.
 */

import type { RandomRequest } from "../../../rig/definition.ts";
import { PROFILE_TABLE } from "../../../rig/profiles.ts";
import { type PlanDraws, planDraws } from "../../../workload/random/plan-draws.ts";
import type { DrawnStep } from "./episode.ts";
import type { DrawnPlan } from "./native-plan.ts";
import { drawFailureTimeout, drawLoad } from "./settings.ts";

const WAN = { on: "dr", channels: ["wan"] } as const;

export function planDr({ seed, level, loadFor }: RandomRequest, roundOf = drawRound): DrawnPlan {
  const draws = planDraws(seed, "dr/topology");
  const name = draws.chance(300) ? "bulky" : "short";
  const sites = draws.chance(PROFILE_TABLE.dr.twoSites) ? (["a", "b"] as const) : (["a"] as const);
  const load = loadFor(name, { sites, keys: "shared" });
  const rounds = Array.from({ length: draws.between(1, 3) }, (_, round) =>
    roundOf(planDraws(seed, `dr/round ${round}`), round % 2 === 0),
  );
  return {
    topology: {
      seed,
      level,
      quorum: "one",
      peerLoss: "preferred",
      bootDelayMs: 0,
      linkDelayMs: 0,
      switches: sites.length === 2 ? "two" : "one",
      preferred: draws.pick(["a", "b"]),
      dr: draws.pick([0, 20, 80, 200]),
      ...drawFailureTimeout(seed),
      memoryPages: 64,
      volumeBlocks: name === "bulky" ? 768 : 5_000,
    },
    workload: { name, ...load, spec: { ...load.spec, ...drawLoad(seed, load.spec, false) } },
    steps: rounds.flat(),
    converge: "duplex",
    budget: "inside",
    deadlineMs: 90_000,
    checks: ["linearizability", "durability", "divergence", "one-runner", "invariants"],
  };
}

/** Faults, then a promotion, and sometimes a fault in the middle of it. */
export function drawRound(draws: PlanDraws, isFailover: boolean): readonly DrawnStep[] {
  const after = (event: string, maxMs: number, step: DrawnStep): DrawnStep => ({
    ...("fault" in step ? { intoWriteUs: null, forMs: draws.between(50, 1_500) } : {}),
    atMs: null,
    when: { after: event, plusMs: draws.between(0, maxMs) },
    ...step,
  });
  const force = draws.chance(600);
  const command = isFailover
    ? { operator: "dr-failover", on: "dr", force }
    : { operator: "dr-failback", on: "active", force };
  const disaster = { fault: "lose-site", on: isFailover ? "primary" : "recovery" };
  return [
    after("redundant", 300, drawFault(draws)),
    ...(draws.chance(500) ? [after("calm", 600, drawFault(draws))] : []),
    ...(force && draws.chance(600) ? [after("calm", 2_500, disaster)] : []),
    after("calm", 800, command),
    ...(draws.chance(400) ? [after("calm", 120, drawFault(draws))] : []),
  ];
}

function drawFault(draws: PlanDraws): DrawnStep {
  const way = draws.pick(["both", "in", "out"]);
  return draws.pick<DrawnStep>([
    { fault: "refuse-link", ...WAN },
    { fault: draws.pick(["blackhole-link", "jam-link"]), ...WAN, way },
    { fault: "delay-link", ...WAN, latencyMs: 50, rateKBps: draws.between(30, 300) },
    { fault: "restart-host", on: draws.pick(["active", "standby", "dr"]) },
    { fault: draws.pick(["pause-host", "isolate-host"]), on: draws.pick(["active", "dr"]) },
    { fault: "lose-site", on: draws.pick(["primary", "recovery"]) },
    { operator: "migrate", on: "active" },
  ]);
}

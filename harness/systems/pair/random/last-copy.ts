/**
 * Turns some random plans into ones that damage the last good copy: the standby is away, and the
 * active host's disk is truncated or corrupted. Only safety is required of them, since the pair may
 * have to wait for an operator. Chances are per mille.
 *
 * The damage is always of a kind that no crash explains (rule P48). Damage that looks exactly like
 * a torn write is a documented limit, and would lose acknowledged writes.
 */
import { type PlanDraws, planDraws } from "../../../workload/random/plan-draws.ts";
import type { DrawnStep } from "./episode.ts";
import type { DrawnPlan } from "./native-plan.ts";
import { FAST_SCRUB, SCRUB_MS } from "./sector-damage.ts";
import { drawBurst } from "./settings.ts";

const LAST_COPY = 60;
const PARTS = ["data", "data", "data", "data", "checksums", "bitmaps", "headers"] as const;

/** Returns `plan` itself for most seeds. */
export function withLastCopyDamage(plan: DrawnPlan, seed: number): DrawnPlan {
  const draws: PlanDraws = planDraws(seed, "last copy");
  // Clients that barely pause are too expensive to simulate for a whole pass of the scrub.
  if (!draws.chance(LAST_COPY) || drawBurst(seed)) return plan;
  const isScrubbed: boolean = draws.chance(400);
  const aloneMs: number = draws.between(300, 2_000);
  const absence: DrawnStep = {
    fault: "restart-host",
    on: "standby",
    forMs: aloneMs + draws.between(10, isScrubbed ? 2 * SCRUB_MS : 1_500),
  };
  const damage: DrawnStep = isScrubbed ? whileRunning(draws) : whileStopped(draws);
  // What a host knows of the damage must outlast its restarts.
  const restarts: readonly DrawnStep[] = Array.from(
    { length: draws.between(isScrubbed ? 1 : 0, 3) },
    (_, index) => {
      const restart = { fault: "restart-host", on: "same", forMs: draws.between(10, 400) };
      const pauseMs: number = draws.between(0, draws.chance(500) ? 40 : 1_500);
      return after("healed", pauseMs + (isScrubbed && index === 0 ? SCRUB_MS : 0), restart);
    },
  );
  const { idleClients: _idleClients, ...spec } = plan.workload.spec;
  return {
    ...plan,
    workload: { ...plan.workload, spec },
    topology: { ...plan.topology, ...FAST_SCRUB, peerLoss: "preferred" },
    steps: [
      after("calm", draws.between(0, 1_000), absence),
      after("injected", aloneMs, { ...damage, on: "other", budget: "outside" }),
      ...restarts,
    ],
    converge: "safety-only",
    budget: "outside",
    // The other checks need a VM that serves at the end, or disks without corrupt blocks.
    checks: ["linearizability", "one-runner", "invariants"],
  };
}

/** The scrub finds this damage before the host restarts. */
function whileRunning(draws: PlanDraws): DrawnStep {
  const blocks: number = draws.chance(700) ? 1 : draws.between(2, 64);
  return { fault: "rot-disk", blocks, place: drawPlace(draws), restart: false, forMs: 10 };
}

function whileStopped(draws: PlanDraws): DrawnStep {
  return {
    fault: "damage-disk",
    ...(draws.chance(850)
      ? { how: "truncate", part: draws.pick(PARTS) }
      : { how: "garble", part: "checksums" }),
    place: drawPlace(draws),
    first: draws.pick(["a", "b"]),
    forMs: draws.between(20, 400),
    secondAfterMs: draws.chance(500) ? 0 : draws.between(1, 1_500),
  };
}

/** The newest blocks are those in the write-intent log, where damage can pass for a torn write. */
function drawPlace(draws: PlanDraws): number {
  return draws.between(draws.chance(600) ? 900 : 0, 999);
}

function after(event: string, plusMs: number, step: DrawnStep): DrawnStep {
  return { ...step, atMs: null, intoWriteUs: null, when: { after: event, plusMs } };
}

/**
 * Generates steps of a random plan that degrade a pair: lossy links, operator commands while a disk
 * or link is slow, and damaged disks. families.ts calls these. Chances are per mille.
 */

import type { PlanDraws } from "../../../workload/random/plan-draws.ts";
import type { DrawnStep, Episode } from "./episode.ts";

/** A long-distance line: loss and jitter together, for long enough to overlap later faults. */
export function lossyLink(draws: PlanDraws): DrawnStep {
  const latencyMs = draws.between(1, 25);
  return {
    fault: "delay-link",
    on: "a",
    channels: draws.pick([["alink", "mgmt"], ["alink", "mgmt", "quorum"], ["alink"], ["alink0"]]),
    way: "both",
    latencyMs,
    jitterMs: draws.between(1, latencyMs),
    lossPercent: draws.pick([0.1, 0.5, 1, 2, 5]),
    forMs: draws.between(1_000, 5_000),
  };
}

/**
 * Slows a disk or the replication links before an operator command. Writes are then still in flight
 * when the command arrives, so a move of the VM has to wait for them.
 */
export function whileSlow(command: Episode, draws: PlanDraws): Episode {
  const on = draws.pick(["active", "standby"]);
  const forMs = draws.between(800, 3_000);
  const slow = draws.chance(600)
    ? { fault: "break-disk", on, how: "slow", slowMs: draws.between(10, 120), forMs }
    : { fault: "delay-link", on, channels: ["alink"], way: "both", forMs, ...slowLine(draws) };
  const steps = command.steps.map((part, index) =>
    index === 0 ? { ...part, afterMs: draws.between(50, 600) } : part,
  );
  return { steps: [{ afterMs: 0, step: slow }, ...steps] };
}

function slowLine(draws: PlanDraws): DrawnStep {
  return draws.chance(500)
    ? { latencyMs: draws.between(10, 60) }
    : { rateKBps: draws.between(200, 2_000) };
}

/** Damages one disk while both hosts are stopped. */
export function damageWhileStopped(draws: PlanDraws): Episode {
  const step = {
    fault: "damage-disk",
    on: draws.pick(["active", "standby"]),
    how: draws.pick(["flip", "zero", "truncate"]),
    part: draws.pick(["data", "data", "data", "checksums", "checksums", "headers", "bitmaps"]),
    // The newest blocks are those marked in the write-intent log.
    place: draws.between(draws.chance(400) ? 900 : 0, 999),
    first: draws.pick(["active", "standby"]),
    forMs: draws.between(20, 400),
    secondAfterMs: draws.chance(500) ? 0 : draws.between(1, 1_500),
  };
  return { steps: [{ afterMs: 0, step }] };
}

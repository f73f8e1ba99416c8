/**
 * Generates the steps of the random profile `grey` (grey failures), for plan.ts. One to three
 * partial failures all last longer than the time in which the pair must restore service. The pair
 * therefore has to work around them instead of waiting for the repair. Chances are per mille.
 */

import { type PlanDraws, planDraws } from "../../../workload/random/plan-draws.ts";
import type { DrawnStep } from "./episode.ts";

/** From the last injection to the heal, without the guest's boot time. */
const STAY_MS = { min: 5_000, max: 6_000 } as const;

/** A host's links: replication (`alink`), spare heartbeats, the quorum service, and clients. */
const EVERY_CHANNEL = ["alink", "mgmt", "quorum", "lan"] as const;
/** The sets of links that a fault may hit. A repeated entry is more likely. */
const CHANNELS = [
  EVERY_CHANNEL,
  EVERY_CHANNEL,
  EVERY_CHANNEL,
  ["alink", "mgmt", "quorum"],
  ["alink", "mgmt", "lan"],
  ["alink", "mgmt"],
  ["alink", "quorum"],
  ["alink"],
  ["alink"],
  ["alink0"],
  ["alink1", "mgmt"],
  ["quorum"],
  ["lan"],
] as const;

/** @param extraMs how much a slow boot or a long failure timeout adds to the allowed downtime */
export function greySteps(seed: number, extraMs: number): readonly DrawnStep[] {
  const draws = planDraws(seed, "grey");
  let lastMs = 0;
  const starts = Array.from({ length: draws.pick([1, 1, 2, 2, 3]) }, (_, index) => {
    lastMs += draws.between(0, index > 0 && draws.chance(600) ? 2_500 : 200);
    return lastMs;
  });
  const healMs = lastMs + extraMs + draws.between(STAY_MS.min, STAY_MS.max);
  return starts.map((atMs, index) => {
    const own = planDraws(seed, `grey ${index}`);
    const fault = own.pick([cut, cut, cut, flap, flap, slow, slow, thin, thin, disk, disk, halt]);
    const timing = { atMs, when: null, intoWriteUs: null, forMs: healMs - atMs };
    return { ...timing, on: own.pick(["active", "a", "b"]), ...fault(own) };
  });
}

/** Uniform on a logarithmic scale, so that mild and severe faults are equally likely. */
function degree(draws: PlanDraws, min: number, doublings: number): number {
  const low = min * 2 ** draws.between(0, doublings - 1);
  return draws.between(low, 2 * low);
}

function links(draws: PlanDraws): DrawnStep {
  return { channels: draws.pick(CHANNELS), way: draws.pick(["in", "out", "both"]) };
}

function cut(draws: PlanDraws): DrawnStep {
  if (draws.chance(150)) return { fault: "refuse-link", channels: draws.pick(CHANNELS) };
  return { fault: draws.pick(["blackhole-link", "jam-link"]), ...links(draws) };
}

function flap(draws: PlanDraws): DrawnStep {
  return {
    fault: "flap-link",
    channels: draws.pick(CHANNELS),
    cut: draws.pick(["refuse", "blackhole", "jam"]),
    downMs: degree(draws, 50, 4),
    upMs: degree(draws, 50, 5),
  };
}

function slow(draws: PlanDraws): DrawnStep {
  const latencyMs = degree(draws, 8, 8);
  const delay = draws.chance(250)
    ? { lossPercent: degree(draws, 1, 5), ...(draws.chance(500) ? jittery(draws) : {}) }
    : { latencyMs, jitterMs: draws.chance(300) ? draws.between(0, latencyMs) : 0 };
  return { fault: "delay-link", ...links(draws), ...delay };
}

function jittery(draws: PlanDraws): DrawnStep {
  const latencyMs = degree(draws, 1, 4);
  return { latencyMs, jitterMs: draws.between(1, latencyMs) };
}

/** Limits the bandwidth. */
function thin(draws: PlanDraws): DrawnStep {
  return { fault: "delay-link", ...links(draws), rateKBps: degree(draws, 2, 8) };
}

function disk(draws: PlanDraws): DrawnStep {
  if (draws.chance(500)) return { fault: "break-disk", how: "slow", slowMs: degree(draws, 16, 7) };
  const how = draws.pick(["offline", "read-error", "write-error", "full", "stall"]);
  return { fault: "break-disk", how };
}

function halt(draws: PlanDraws): DrawnStep {
  if (draws.chance(250)) return { fault: "kill-quorum", on: "quorum" };
  return { fault: draws.pick(["pause-host", "pause-machine", "restart-host"]) };
}

/**
 * Chooses where the time without distance comes from (see `Basis`). A built-in guest stands for an
 * application on hardware that is not this machine, so its time follows from inputs and defaults.
 */

import { isNative } from "../../../../harness/guests/guest.ts";
import { GUESTS, guestOf } from "../../../../harness/guests/registry.ts";
import { isSimulated, usesRealSites } from "../../../../harness/record/beds.ts";
import { timingOf } from "../../../../harness/rig/sites.ts";
import { hasCapability } from "../../../../harness/systems/registry.ts";
import { WORKLOADS } from "../../../../harness/workload/registry.ts";
import type { Objective, Timed } from "../../../../reports/limits/objective.ts";
import type { Basis, Sweep } from "../../../../reports/limits/sweep.ts";
import { RTT_MAX_MS } from "../../../plan/choices.ts";
import { summaryOfLoad } from "../load/load.ts";
import {
  DEFAULT_HARDWARE,
  hardwareWithin,
  NEGLIGIBLE_MS,
  SLOW_FLUSH_MS,
  SLOW_SOFTWARE_MS,
} from "./default-hardware.ts";
import { badFlag, read, type SweepFlags } from "./flags.ts";
import type { Settings } from "./settings.ts";

const EXAMPLE = "--distance 150mi --base-latency 4ms, or with its median: --base-latency 2ms,4ms";

/** @throws UsageError */
export function basisOf({ baseLatency }: SweepFlags, settings: Settings, bed: string): Basis {
  const { method, sites, timeLimitMs, timeoutMs, system, description } = settings;
  const { request, batch, flush, objectives, valueBytes } = method;
  const { a = [DEFAULT_HARDWARE.flushMs], b = a } = flush ?? {};
  const flushMs = Array.from({ length: Math.max(a.length, b.length) }, (_, index) =>
    Math.max(a[index % a.length] ?? 0, b[index % b.length] ?? 0),
  );
  const disk = flush &&
    sites[0] && {
      slowestMs: Math.max(flush.maxMs.a, flush.maxMs.b),
      timeoutMs: timingOf(sites[0]).diskStall,
    };
  const failover = sites[0] &&
    hasCapability(system, "pair") && {
      timeoutMs,
      bootMs: description.bootMs ?? 0,
      heartbeatMs: timingOf(sites[0]).beat,
    };
  const source = sourceOf(settings, bed);
  const isAssumed =
    baseLatency === undefined && source !== "measured" && hasCapability(system, "pair");
  return {
    source,
    ...(baseLatency !== undefined && {
      stated: statedBase(baseLatency, objectives, description.request, (request ?? batch)?.ownMs),
    }),
    ...(request && { operations: [...request.operations] }),
    ...(batch && { batch }),
    load: summaryOfLoad(method),
    valueBytes,
    ...(failover && { rttMaxMs: longestRtt(settings) }),
    processingMs: DEFAULT_HARDWARE.processingMs,
    flushMs,
    ...(isAssumed && { isSoftwareAssumed: true }),
    ...(isAssumed && !flush && { fastFlushMs: NEGLIGIBLE_MS, slowFlushMs: SLOW_FLUSH_MS }),
    ...(isAssumed && flush?.isDiskOnly && { slowSoftwareMs: SLOW_SOFTWARE_MS }),
    ...(settings.isApplication && description.guest?.isEmulated && { isEmulated: true }),
    isFailoverJudged: true,
    ...(method.isDatabase && { hasLogWaits: true }),
    ...(failover && { failover }),
    ...(disk && { disk }),
    ...(Number.isFinite(timeLimitMs) && { timeLimitMs }),
  };
}

/** The longest round trip that the pair's timeouts allow, in whole milliseconds. */
function longestRtt({ sitesAt }: Settings): number {
  let allowed = 0;
  let refused = RTT_MAX_MS + 1;
  while (refused - allowed > 1) {
    const middle = Math.floor((allowed + refused) / 2);
    if (sitesAt(middle) === null) refused = middle;
    else allowed = middle;
  }
  return allowed;
}

function sourceOf({ system, method: { workload } }: Settings, bed: string): Basis["source"] {
  if (isSimulated(bed)) return "simulated";
  const guest = guestOf(system);
  const isBuiltIn =
    hasCapability(system, "pair") &&
    GUESTS.includes(guest) &&
    (workload === undefined || WORKLOADS.some(({ name }) => name === workload.name));
  if (!isBuiltIn || usesRealSites(bed)) return "measured";
  return isNative(guest) ? "calculated" : "simulated";
}

/**
 * Applies `--base-latency` to a stored sweep.
 * @throws UsageError
 */
export function withStatedBase(
  sweep: Sweep,
  text: string,
  objectives: readonly Objective[],
): Sweep {
  if (sweep.basis === undefined)
    throw badFlag(
      "--base-latency needs counted round trips, and this sweep has none: measure again",
      EXAMPLE,
    );
  const ownMs = (sweep.basis.batch ?? sweep.measurements[0]?.requests)?.ownMs;
  const stated = statedBase(text, objectives, sweep.request, ownMs);
  const basis = {
    ...sweep.basis,
    stated,
    isSoftwareAssumed: undefined,
    fastFlushMs: undefined,
    slowSoftwareMs: undefined,
  };
  // Only the slower disks' samples show commits that queue behind a longer flush.
  const isSlower =
    sweep.isDatabase === true && hardwareWithin(basis, ownMs).flushMs > DEFAULT_HARDWARE.flushMs;
  const assumptions = sweep.assumptions.map((assumption) =>
    assumption.flag === "--base-latency"
      ? { ...assumption, value: text, isDefault: false }
      : assumption,
  );
  return { ...sweep, assumptions, basis: isSlower ? basis : { ...basis, slowFlushMs: undefined } };
}

/**
 * Reads `--base-latency`, the time without distance of whatever the objectives are about.
 * @param ownMs the application's own time in `--request`
 * @throws UsageError
 */
function statedBase(
  text: string,
  objectives: readonly Objective[],
  request: string | undefined,
  ownMs = 0,
): NonNullable<Basis["stated"]> {
  const kinds = objectives.flatMap(({ metric }): Timed[] => {
    if ("percentile" in metric) return [metric.kind];
    return metric.kind === "throughput" ? [request === undefined ? "write" : "request"] : [];
  });
  const [kind, other] = new Set(kinds);
  if (kind === undefined)
    throw badFlag("--base-latency needs an objective for latency or throughput", EXAMPLE);
  if (other !== undefined)
    throw badFlag(
      `--base-latency is one time, but the objectives are about ${kind}s and ${other}s`,
      EXAMPLE,
    );
  // Only a comma after a unit separates times. One between digits may be a decimal comma.
  const times = text.split(/(?<=[a-z])\s*,/i).map((time) => read("baseLatency", time));
  const [first = 0, ms = first] = times;
  if (times.length > 2 || first > ms)
    throw badFlag("--base-latency takes one time, or the median and then a longer time", EXAMPLE);
  if (kind === "request" && first < ownMs)
    throw badFlag(
      `--base-latency is the whole request, so it includes the ${ownMs}ms of --request`,
      EXAMPLE,
    );
  return { kind, ms, ...(times.length === 2 && { medianMs: first }) };
}

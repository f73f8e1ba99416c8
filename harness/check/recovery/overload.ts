/**
 * Evidence in a history that the machine or the system was too busy to measure times well.
 *
 * The signs are late client timers, and queueing of the probe before the first fault. That baseline
 * phase is recorded as `calm`.
 */
import type { HistoryLine, Micros, Recovery } from "../../record/types.ts";
import { isQueueGrowing } from "../clients/queueing.ts";
import { phaseStart } from "../shared/operations.ts";
import { percentile } from "../shared/stats.ts";
import { RESOLUTION_MAX_MS } from "./recovery.ts";

/** Limit for the p90 of the clients' worst event-loop lag per 100 ms. */
const USUAL_LAG_MAX_MS = 10;

/** As for the resolution of a downtime, a figure is precise while its error is below this share. */
const RESOLUTION_MAX_SHARE = 0.1;

/** Probes that time out show no latency, so a larger share of them counts as a queue too. */
const TIMEOUT_SHARE_MAX = 0.2;

/** A warning for users, or null if there is no sign of overload. */
export function overloadIn(
  lines: readonly HistoryLine[],
  recovery: readonly Recovery[],
  until: Micros | null,
): string | null {
  const warnings = [lateTimers(lines, recovery, until), queuedProbes(lines)];
  return warnings.filter((warning) => warning !== null).join("; ") || null;
}

function lateTimers(
  lines: readonly HistoryLine[],
  recovery: readonly Recovery[],
  until: Micros | null,
): string | null {
  const from = phaseStart(lines, "calm") ?? 0;
  const to = until ?? Number.POSITIVE_INFINITY;
  const lags = lines.flatMap((line) =>
    line.type === "lag" && line.at >= from && line.at <= to ? line.lagUs / 1_000 : [],
  );
  const usual = percentile(lags, 0.9);
  const worst = percentile(lags, 1);
  if (usual === null || worst === null) return null;
  // A downtime's uncertainty that matches no late timer is due to a low probe rate.
  const isCoarse = recovery.some(
    ({ resolutionMs: lagMs, measuredMs }) =>
      lagMs !== null &&
      lagMs > RESOLUTION_MAX_MS &&
      lags.includes(lagMs) &&
      couldChange(lagMs, measuredMs),
  );
  // The median latency is the shortest time that a result shows.
  const latencies = recovery.map(({ writeLatencyMs }) => writeLatencyMs?.before.p50 ?? null);
  const isSlowed =
    usual > USUAL_LAG_MAX_MS &&
    (latencies.length === 0 || latencies.some((latencyMs) => couldChange(usual, latencyMs)));
  if (!isSlowed && !isCoarse) return null;
  const late = `up to ${worst.toFixed(0)} ms late (p90 ${usual.toFixed(0)} ms)`;
  return `the machine was overloaded: client timers fired ${late}, so times may be too high`;
}

/** @param figureMs null if it is not known */
function couldChange(lagMs: number, figureMs: number | null): boolean {
  return lagMs > RESOLUTION_MAX_SHARE * (figureMs ?? 0);
}

/** The probe keeps its rate, so a system that serves fewer requests than that builds up a queue. */
function queuedProbes(lines: readonly HistoryLine[]): string | null {
  const baselineAt = phaseStart(lines, "calm") ?? 0;
  const faultAt = phaseStart(lines, "fault") ?? 0;
  const sites = new Map<string | undefined, { fastestMs: number; readonly waitsMs: number[] }>();
  const sent = new Map<number, { readonly at: Micros; readonly site?: string | undefined }>();
  let timeouts = 0;
  for (const line of lines) {
    if (line.type === "invoke" && line.role === "probe" && line.at < faultAt)
      sent.set(line.op, line);
    if ((line.type !== "ok" && line.type !== "info") || line.at >= faultAt) continue;
    const invoke = sent.get(line.op);
    if (invoke === undefined) continue;
    const site = sites.get(invoke.site) ?? { fastestMs: Infinity, waitsMs: [] };
    sites.set(invoke.site, site);
    const waitMs = (line.at - invoke.at) / 1_000;
    if (line.type === "ok") site.fastestMs = Math.min(site.fastestMs, waitMs);
    else if (line.error === "TIMEOUT") timeouts += 1;
    if (line.at >= baselineAt) site.waitsMs.push(waitMs);
  }
  const warning = (evidence: string): string =>
    `the system was overloaded before any fault: ${evidence}, so times are too high; ` +
    "lower --rate (it applies to a request file, a URL and --workload probe)";
  const [first] = sent.values();
  const spanMs = (faultAt - (first?.at ?? 0)) / 1_000;
  for (const { fastestMs, waitsMs } of sites.values()) {
    // A queue delays every request, while jitter leaves some of them fast.
    const [latestMs = 0] = waitsMs.slice(waitsMs.length >> 1).sort((left, right) => left - right);
    if (!isQueueGrowing([fastestMs, latestMs], spanMs)) continue;
    return warning(
      `probes waited ${latestMs.toFixed(0)} ms (the fastest ${fastestMs.toFixed(0)} ms)`,
    );
  }
  const isTimingOut = timeouts > TIMEOUT_SHARE_MAX * sent.size;
  return isTimingOut ? warning(`${timeouts} of ${sent.size} probes timed out`) : null;
}

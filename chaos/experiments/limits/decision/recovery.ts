/** Estimates a recovery site's lag under the load that was asked about, and judges `rpo` by it. */
import { max, mean, sum } from "simple-statistics";
import { steadyRate } from "../../../../harness/bed/tcp/steady-rate.ts";
import { PAYLOAD_SHARE } from "../../../../harness/record/tcp.ts";
import { RTO_MIN_MS } from "../../../../harness/rig/rig.ts";
import { BATCH_EVERY_MS, WINDOW_BLOCKS } from "../../../../node/core/dr/shipper.ts";
import { BLOCK_SIZE } from "../../../../node/core/units.ts";
import {
  DOUBTS,
  type Estimate,
  type Judgement,
  type Lag,
  type LagSample,
  type Point,
  type Recovery,
} from "../../../../reports/limits/curves.ts";
import { describeMoment, type Series } from "../../../../reports/limits/load.ts";
import type { Objective } from "../../../../reports/limits/objective.ts";
import { isProbeLoad, type Sweep } from "../../../../reports/limits/sweep.ts";
import { meanRateOf, randomSeries, steadySeries } from "../load/series.ts";
import { isMet, ofRequirement } from "./decision.ts";
import { requestBytesOf } from "./estimate.ts";
import { round } from "./figure.ts";
import { backlogOf, longestBusyMs } from "./lag.ts";
import { LOAD_REMEDIES } from "./remedies.ts";

/** The load, and the link that it must cross. Rates are payload bytes a second. */
interface Path {
  readonly sweep: Sweep;
  readonly series: Series;
  readonly mean: number;
  readonly rttMs: number;
  readonly link: number;
}

const TIMELINE_POINTS = 360;
/** A search ends when its ends are within this ratio. */
const PRECISION = 1.001;
const CAUSES = {
  bandwidth: ["the link's bandwidth", "Get a faster link, or write less"],
  loss: ["packet loss, which slows TCP", "Get a link with less loss"],
  window: [
    `the ${(WINDOW_BLOCKS * BLOCK_SIZE) / 2 ** 20} MiB that Faultline's copy has in flight`,
    "Move the sites closer, or write less",
  ],
  delay: [
    "the link's delay and the copy's batches",
    "Move the sites closer, or allow a longer lag",
  ],
} as const;

/** Clients without a rate go as fast as they did beside the recovery site. */
function requestRateOf({ basis, drMeasurements }: Sweep): number | null {
  const [point] = drMeasurements ?? [];
  if (basis?.load?.rate !== undefined) return basis.load.rate;
  if (basis?.load === undefined || basis.load.isBytesOnly || basis.batch !== undefined) return null;
  const ms = point?.requests?.ms ?? point?.writesMs ?? [];
  return ms.length === 0 ? null : (1_000 * basis.load.clients) / mean(ms);
}

function seriesOf(sweep: Sweep): Series | null {
  const { recording, basis, shipped, isDatabase, seed } = sweep;
  if (recording !== undefined) return recording;
  const rate = requestRateOf(sweep);
  if (rate === null || (isDatabase !== true && shipped === undefined)) return null;
  const bytes = shipped === undefined ? rate * requestBytesOf(basis) : shipped * PAYLOAD_SHARE;
  return basis?.load?.rate === undefined ? steadySeries(bytes) : randomSeries(rate, bytes, seed);
}

function pathOf(sweep: Sweep, rttMs: number): Path | null {
  const series = seriesOf(sweep);
  if (series === null) return null;
  const link = (sweep.wan?.bytesPerSecond ?? Infinity) * PAYLOAD_SHARE;
  return { sweep, series, mean: meanRateOf(series), rttMs, link };
}

/** A batch is acknowledged after a round trip and the flushes of the journal and the volume. */
function turnOf({ sweep: { basis }, rttMs }: Path): number {
  return BATCH_EVERY_MS + rttMs + 2 * mean(basis?.flushMs ?? [0]);
}

function bottleneckOf(path: Path): readonly [Lag["limitedBy"], number] {
  const loss = steadyRate(path.rttMs, path.sweep.wan?.lossPercent ?? 0).usual;
  const window = (1_000 * WINDOW_BLOCKS * BLOCK_SIZE) / turnOf(path);
  if (path.link <= Math.min(loss, window)) return ["bandwidth", path.link];
  return loss < window ? ["loss", loss] : ["window", window];
}

/** What the link carries in the long run, if the outages of a ping file recur. */
function meanCapacityOf(path: Path): number {
  const { interruptions = [], spanMs = Infinity } = path.sweep.link ?? {};
  const downMs = sum(interruptions.map(({ kind, forMs }) => (kind === "outage" ? forMs : 0)));
  const [, capacity] = bottleneckOf(path);
  return capacity * (1 - downMs / spanMs);
}

/** The lag without a backlog: one batch, which meets the link's longest delay and outage. */
function floorOf(path: Path): number {
  const { wan, link, basis } = path.sweep;
  const [, capacity] = bottleneckOf(path);
  const use = path.mean < capacity ? path.mean / capacity : 0;
  const sendingMs =
    use * BATCH_EVERY_MS +
    (1_000 * (BLOCK_SIZE + (path.sweep.recording ? 0 : requestBytesOf(basis)))) / capacity;
  const resendMs = (wan?.lossPercent ?? 0) > 0 ? RTO_MIN_MS + path.rttMs : 0;
  const outageMs = (link?.interruptions[0]?.atMostMs ?? 0) / (1 - use);
  return turnOf(path) + sendingMs + (wan?.lateMs ?? 0) + resendMs + outageMs;
}

/** The path without the interruptions and the slower round trip that a ping file shows. */
function withoutHistory(path: Path): Path {
  return { ...path, sweep: { ...path.sweep, link: undefined } };
}

/**
 * The upper bound of the lag. A ping file's outages and worst stretch may meet any part of the load.
 * The outages may come together, and recur as often as the file shows.
 */
function ceilingOf(path: Path): number {
  const { link, recording } = path.sweep;
  const { interruptions = [], spanMs = Infinity, stretch } = link ?? {};
  const outages = interruptions.filter(({ kind }) => kind === "outage");
  const outagesMs = sum(outages.map(({ atMostMs }) => atMostMs));
  const downMs = Math.max(outagesMs, interruptions[0]?.atMostMs ?? 0);
  const [, whileUp] = bottleneckOf({ ...path, rttMs: Math.max(path.rttMs, stretch?.rttMs ?? 0) });
  const capacity = whileUp * (1 - outagesMs / spanMs);
  if (path.mean >= capacity) return Infinity;
  const busyMs =
    recording?.source === undefined
      ? backlogOf(path.series, capacity).worstMs + downMs / (1 - path.mean / capacity)
      : longestBusyMs(path.series, capacity, downMs);
  return round(floorOf(withoutHistory(path)) + busyMs);
}

/** Null if the lag keeps growing. A sample's bytes count as even, or at worst as bursts. */
function estimateOf(path: Path): Estimate | null {
  const [, capacity] = bottleneckOf(path);
  if (path.mean >= meanCapacityOf(path)) return null;
  const value = round(floorOf(path) + backlogOf(path.series, capacity).worstMs);
  const high = Math.max(value, ceilingOf(path));
  return { value, low: value, high, isBounded: high < Infinity };
}

function follow(path: Path): { readonly lag: Lag; readonly timeline: readonly LagSample[] } {
  const { series, rttMs, sweep } = path;
  const [limitedBy, capacity] = bottleneckOf(path);
  const waitsMs = new Float32Array(series.lengthsMs.length);
  const { worstMs, worstAtMs, mostBytes } = backlogOf(series, capacity, waitsMs);
  const floorMs = floorOf(path);
  const timeline = timelineOf(series, waitsMs, floorMs);
  const rates = {
    rttMs,
    limitedBy,
    needed: Math.round(path.mean / PAYLOAD_SHARE),
    capacity: Math.round(meanCapacityOf(path) / PAYLOAD_SHARE),
  };
  if (path.mean >= meanCapacityOf(path))
    return { timeline, lag: { ...rates, worstMs: null, p95Ms: null, backlogBytes: null } };
  const lag = {
    ...rates,
    worstMs: round(floorMs + worstMs),
    p95Ms: round(floorMs + (waitsMs.sort()[Math.floor(0.95 * waitsMs.length)] ?? 0)),
    backlogBytes: Math.round(mostBytes),
    ...(sweep.recording !== undefined &&
      worstMs > 0 && {
        worstAt: describeMoment(worstAtMs, series),
        behindSince: describeMoment(Math.round(worstAtMs - worstMs), series),
      }),
  };
  return { lag, timeline };
}

function timelineOf(series: Series, waitsMs: Float32Array, floorMs: number): readonly LagSample[] {
  const size = Math.ceil(waitsMs.length / TIMELINE_POINTS);
  const timeline: LagSample[] = [];
  let atMs = 0;
  for (let from = 0; from < waitsMs.length; from += size) {
    atMs += sum(series.lengthsMs.slice(from, from + size));
    const load = Math.round(max(series.bytesPerSecond.slice(from, from + size)) / PAYLOAD_SHARE);
    timeline.push({
      atMs,
      load,
      lagMs: round(floorMs + max([...waitsMs.subarray(from, from + size)])),
    });
  }
  return timeline;
}

/** The value nearest to `bad` that still holds. Both ends are positive. */
function edgeOf(ends: Record<"good" | "bad", number>, holds: (value: number) => boolean): number {
  let { good, bad } = ends;
  while (Math.max(good / bad, bad / good) > PRECISION) {
    const middle = Math.sqrt(good * bad);
    if (holds(middle)) good = middle;
    else bad = middle;
  }
  return good;
}

function meets(path: Path, objective: Objective): boolean {
  return isMet(estimateOf(path)?.high ?? Infinity, objective);
}

/** Rounded up to three digits in bits, so that it gets a yes when it is typed back in. */
function leastBandwidthOf(path: Path, objective: Objective): number | null {
  const [, good] = bottleneckOf({ ...path, link: Infinity });
  const holds = (link: number): boolean => meets({ ...path, link }, objective);
  if (!holds(good)) return null;
  // `--bandwidth` is rounded to whole kilobytes a second.
  const bits =
    8_000 * Math.ceil(edgeOf({ good, bad: Math.max(1, path.mean) }, holds) / PAYLOAD_SHARE / 1_000);
  const digit = 10 ** (Math.floor(Math.log10(bits)) - 2);
  return (Math.ceil(bits / digit) * digit) / 8;
}

function judgeLag(path: Path, lag: Lag, objective: Objective): Judgement {
  const estimate = estimateOf(path);
  const { text, bound } = objective;
  const figures = {
    objective: text,
    estimate,
    margin: estimate && (bound - estimate.value) / bound,
    why: null,
  };
  if (estimate === null || !isMet(estimate.value, objective)) {
    const isDelay = estimate !== null && !isMet(floorOf({ ...path, link: Infinity }), objective);
    const [cause, remedy] = CAUSES[isDelay ? "delay" : lag.limitedBy];
    return { ...figures, answer: "no", cause, remedy };
  }
  const isSizeAssumed = path.sweep.basis?.load?.isSizeAssumed === true;
  if (!isSizeAssumed && isMet(estimate.high, objective)) return { ...figures, answer: "yes" };
  const ofCeiling = meets(withoutHistory(path), objective) ? "link" : "burst";
  const doubt = isSizeAssumed ? "size" : ofCeiling;
  return {
    ...figures,
    answer: "undecided",
    doubt,
    why: DOUBTS[doubt],
    remedy: LOAD_REMEDIES[doubt],
  };
}

/** For a range whose farthest distance misses the objective: the farthest that meets it. */
function reachOf(path: Path, objective: Objective): number | null {
  const good = Math.max(0.001, Math.min(...path.sweep.rttsMs));
  const holds = (rttMs: number): boolean => meets({ ...path, rttMs }, objective);
  return good < path.rttMs && holds(good) && !holds(path.rttMs)
    ? edgeOf({ good, bad: path.rttMs }, holds)
    : null;
}

/** Undefined unless an objective, or a DR curve under a stated load, asks for it. */
export function recoveryOf(sweep: Sweep, objectives: readonly Objective[]): Recovery | undefined {
  const [strictest] = objectives
    .filter(({ metric }) => metric.kind === "rpo")
    .sort((left, right) => left.bound - right.bound);
  if (strictest === undefined && (sweep.drMeasurements === undefined || isProbeLoad(sweep)))
    return undefined;
  const path = pathOf(sweep, Math.max(0, ...sweep.rttsMs));
  if (strictest === undefined)
    return path === null ? undefined : { ...follow(path), decision: null, leastBandwidth: null };
  if (path === null) {
    const open = ofRequirement(strictest.text, "undecided", "the load's bytes were not counted");
    const remedy = "Measure again in bed sim or local, or record the load for --load";
    return {
      lag: null,
      timeline: [],
      leastBandwidth: null,
      decision: { ...open, doubt: "missing", remedy, holdsUpToRttMs: null },
    };
  }
  const { lag, timeline } = follow(path);
  const decision = { ...judgeLag(path, lag, strictest), holdsUpToRttMs: reachOf(path, strictest) };
  return {
    lag,
    timeline,
    decision,
    boundMs: strictest.bound,
    leastBandwidth: leastBandwidthOf(path, strictest),
  };
}

/** Replaces what the probe of a DR point saw by the estimate for the load that was asked about. */
export function withAskedLag(point: Point, sweep: Sweep): Point {
  if (isProbeLoad(sweep)) return point;
  const path = pathOf(sweep, point.setRttMs);
  const lag = path && follow(path).lag;
  const rpoMs = lag?.worstMs ?? null;
  const rate = requestRateOf(sweep);
  const lostWrites =
    rate === null || rpoMs === null
      ? null
      : Math.ceil((rate * (sweep.basis?.load?.commits ?? 1) * rpoMs) / 1_000);
  return {
    ...point,
    lag,
    dr: { lagP95Ms: lag?.p95Ms ?? null, rpoMs },
    lostWrites,
    peakBlocks: undefined,
  };
}

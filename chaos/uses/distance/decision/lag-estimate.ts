/** Estimates a recovery site's lag, and its upper bound, for one load on one link. */
import { mean, sum } from "simple-statistics";
import { steadyRate } from "../../../../harness/bed/tcp/steady-rate.ts";
import { PAYLOAD_SHARE } from "../../../../harness/record/tcp.ts";
import { RTO_MIN_MS } from "../../../../harness/rig/rig.ts";
import { BATCH_EVERY_MS, SPARE_BATCHES, WINDOW_BLOCKS } from "../../../../node/core/dr/shipper.ts";
import { BLOCK_SIZE } from "../../../../node/core/units.ts";
import type { Estimate, Lag } from "../../../../reports/limits/curves.ts";
import type { Recording, Series } from "../../../../reports/limits/load.ts";
import type { Sweep } from "../../../../reports/limits/sweep.ts";
import {
  meanRateOf,
  RANGES,
  randomSeries,
  steadySeries,
  withIdleGaps,
  withRates,
} from "../load/series.ts";
import { gapRateOf } from "./coverage.ts";
import { requestBytesOf } from "./estimate.ts";
import { round } from "./figure.ts";
import { backlogOf, longestBusyMs, openEndOf } from "./lag.ts";

/** The load, and the link that it must cross. Rates are payload bytes a second. */
export interface Path {
  readonly sweep: Sweep;
  /** Nothing is written in a recording's gaps, so a no holds whatever they hide. */
  readonly series: Recording;
  /** Of the recorded time. */
  readonly mean: number;
  readonly flushMs: number;
  /** The longest flush that a yes must allow for. */
  readonly slowFlushMs: number;
  readonly rttMs: number;
  readonly link: number;
  /** The most bytes in the gap before a sample of the recording. */
  readonly hidden: ReadonlyMap<number, number>;
  /** The database's log, with the partly filled block that each batch sends again. */
  readonly blocks: Series | undefined;
  /** The objective for the lag. 0 without one. */
  readonly boundMs: number;
}

/** Clients without a rate go as fast as they did beside the recovery site. */
export function requestRateOf({ basis, drMeasurements }: Sweep): number | null {
  const [point] = drMeasurements ?? [];
  if (basis?.load?.rate !== undefined) return basis.load.rate;
  if (!basis?.load || basis.load.isBytesOnly || basis.batch !== undefined) return null;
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

export function pathOf(sweep: Sweep, rttMs: number, boundMs = 0): Path | null {
  const series = seriesOf(sweep);
  if (series === null) return null;
  const link = (sweep.wan?.bytesPerSecond ?? Infinity) * PAYLOAD_SHARE;
  const flushMs = mean(sweep.basis?.flushMs ?? [0]);
  const slowFlushMs = sweep.basis?.slowFlushMs ?? flushMs;
  const load = { series: withIdleGaps(series), mean: meanRateOf(series) };
  const extra = { hidden: hiddenIn(series), blocks: blocksOf(series, sweep) };
  return { sweep, ...load, ...extra, flushMs, slowFlushMs, rttMs, link, boundMs };
}

function hiddenIn(recording: Recording): Path["hidden"] {
  const rate = gapRateOf(recording);
  return new Map(
    recording.gaps?.map(({ sample, forMs }) => [sample, (rate * (forMs ?? Infinity)) / 1_000]),
  );
}

/** Recorded and counted bytes are whole blocks already. */
function blocksOf(series: Series, { recording, shipped, basis }: Sweep): Series | undefined {
  if ((recording ?? shipped) !== undefined) return undefined;
  const commitsPerByte = (basis?.load?.commits ?? 1) / Math.max(1, requestBytesOf(basis));
  return withRates(
    series,
    (rate) => rate + BLOCK_SIZE * Math.min(rate * commitsPerByte, 1_000 / BATCH_EVERY_MS),
  );
}

/**
 * The longest wait for the link, if each sample is even.
 *
 * Whole blocks can fill a link that carries the log's bytes. Batches then queue until the most are
 * in flight, and grow until the link carries them. A write waits for those, and then for its own.
 */
export function longestWaitOf(
  { series, blocks, rttMs, mean: meanRate }: Path,
  capacity: number,
): number {
  const { worstMs } = backlogOf(series, capacity);
  if (blocks === undefined || meanRate >= capacity) return worstMs;
  const batches = 1 + Math.ceil(SPARE_BATCHES + rttMs / BATCH_EVERY_MS);
  const fullMs = (1_000 * batches * BLOCK_SIZE) / (capacity - meanRate);
  return Math.min(worstMs + fullMs, backlogOf(blocks, capacity).worstMs);
}

/**
 * The path with the fewest bytes that the copy may have to send. A log writes its last page again at
 * each flush. Bytes that were counted on a link have that page once a batch.
 */
export function withoutRewrites(path: Path, unit = 1): Path {
  const { recording, shipped } = path.sweep;
  const pageBytes = recording?.ranges?.logPageBytes;
  const counted =
    recording === undefined && shipped !== undefined ? RANGES.logPageBytes / BATCH_EVERY_MS : 0;
  const rewritten = 1_000 * (pageBytes === undefined ? counted : pageBytes / path.flushMs);
  const lighten = (rate: number): number => Math.max(0, unit * rate - rewritten);
  const series = withRates(path.series, lighten);
  const sweep = { ...path.sweep, recording: recording && withRates(recording, lighten) };
  return { ...path, sweep, series, mean: meanRateOf(series) };
}

/** A batch is acknowledged after a round trip and the flushes of the journal and the volume. */
function turnOf({ rttMs, flushMs }: Path): number {
  return BATCH_EVERY_MS + rttMs + 2 * flushMs;
}

export function bottleneckOf(path: Path): readonly [Lag["limitedBy"], number] {
  const loss = steadyRate(path.rttMs, path.sweep.wan?.lossPercent ?? 0).usual;
  const window = (1_000 * WINDOW_BLOCKS * BLOCK_SIZE) / turnOf(path);
  if (path.link <= Math.min(loss, window)) return ["bandwidth", path.link];
  return loss < window ? ["loss", loss] : ["window", window];
}

/** The share of the time in which the link is up, if the outages of a ping file recur. */
export function upShareOf({ link }: Sweep): number {
  const { interruptions = [], spanMs = Infinity } = link ?? {};
  const downMs = sum(interruptions.map(({ kind, forMs }) => (kind === "outage" ? forMs : 0)));
  return 1 - downMs / spanMs;
}

export function meanCapacityOf(path: Path): number {
  const [, capacity] = bottleneckOf(path);
  return capacity * upShareOf(path.sweep);
}

/** The lag without a backlog: one batch, which meets the link's longest delay and outage. */
export function floorOf(path: Path): number {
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
export function withoutHistory(path: Path): Path {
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
  if (path.mean >= capacity || openEndOf(recording, capacity) !== undefined) return Infinity;
  const floorMs = floorOf(withoutHistory(path));
  if (recording?.source === undefined) {
    const recoveryMs = downMs / (1 - path.mean / capacity);
    return round(floorMs + longestWaitOf(path, capacity) + recoveryMs);
  }
  return round(floorMs + longestBusyMs(recording, capacity, downMs, path.hidden));
}

/**
 * The lag if each sample's bytes are spread evenly. Infinity if it keeps growing. A recording shows
 * that only if its own backlog misses the objective, because nothing may be written where it stops.
 */
export function evenLagOf(path: Path): number {
  const [, capacity] = bottleneckOf(path);
  const isOverloaded = path.mean >= meanCapacityOf(path);
  if (isOverloaded && openEndOf(path.sweep.recording, capacity) === undefined) return Infinity;
  const lagMs = round(floorOf(path) + longestWaitOf(path, capacity));
  return isOverloaded && lagMs >= path.boundMs ? Infinity : lagMs;
}

/** Null if the lag keeps growing. */
export function estimateOf(path: Path): Estimate | null {
  const value = evenLagOf(path);
  if (value === Infinity) return null;
  const high = Math.max(value, ceilingOf({ ...path, flushMs: path.slowFlushMs }));
  return { value, low: value, high, isBounded: high < Infinity };
}

/**
 * Follows a recovery site's backlog through a series of writes.
 *
 * While the backlog fits the sender's buffer, batches arrive in order. Beyond that the copy stays at
 * its last consistent state until the whole backlog has arrived (rule DR1). Every byte counts.
 */

import { sum } from "simple-statistics";
import { BUFFER_BLOCKS } from "../../../../node/core/dr/shipper.ts";
import { BLOCK_SIZE } from "../../../../node/core/units.ts";
import { type Recording, spanOf } from "../../../../reports/limits/load.ts";
import { longestSampleMs, meanRateOf } from "../load/series.ts";

const BUFFER_BYTES = BUFFER_BLOCKS * BLOCK_SIZE;

interface Backlog {
  /** The longest wait for the link, and when it ends. That may be after the series. */
  readonly worstMs: number;
  readonly worstAtMs: number;
  readonly mostBytes: number;
}

/**
 * A backlog at the end of a file drains as if nothing more was written, which is the least that it
 * can take. That of another series goes on into a second round.
 *
 * @param capacity payload bytes a second
 * @param waitsMs receives the longest wait within each sample
 */
export function backlogOf(series: Recording, capacity: number, waitsMs?: Float32Array): Backlog {
  const { bytesPerSecond, lengthsMs } = series;
  const count = lengthsMs.length;
  const isFile = series.gaps !== undefined;
  const last = isFile || meanRateOf(series) < capacity ? 2 * count : count;
  const found = { worstMs: 0, worstAtMs: 0, mostBytes: 0 };
  // A write waits for the batches before it, and then for the rest of its own.
  const inOrderMs = (bytes: number): number => (2_000 * bytes) / capacity;
  let bytes = 0;
  let nowMs = 0;
  let busyFromMs = 0;
  let frozenAtMs = Infinity;
  for (let step = 0; step < count || (step < last && bytes > 0); step += 1) {
    const at = step % count;
    const isAfterFile = isFile && step >= count;
    const lengthMs = isAfterFile ? Infinity : (lengthsMs[at] ?? 0);
    const growth = ((isAfterFile ? 0 : (bytesPerSecond[at] ?? 0)) - capacity) / 1_000;
    const after = Math.max(0, bytes + growth * lengthMs);
    if (bytes === 0) busyFromMs = nowMs;
    if (after > BUFFER_BYTES && frozenAtMs === Infinity)
      frozenAtMs = nowMs + (BUFFER_BYTES - bytes) / growth - inOrderMs(BUFFER_BYTES);
    const busyToMs = nowMs + (after > 0 ? lengthMs : bytes / -growth || 0);
    const waitMs = Math.min(
      busyToMs - busyFromMs,
      frozenAtMs < Infinity ? busyToMs - frozenAtMs : inOrderMs(Math.max(bytes, after)),
    );
    if (waitMs > found.worstMs) {
      found.worstMs = waitMs;
      found.worstAtMs = busyToMs;
    }
    if (waitsMs !== undefined && !isAfterFile) waitsMs[at] = waitMs;
    if (after === 0) frozenAtMs = Infinity;
    found.mostBytes = Math.max(found.mostBytes, after);
    bytes = after;
    nowMs += lengthMs;
  }
  return found;
}

/**
 * The longest that the link can stay busy, wherever in its sample each byte was written. At worst
 * one sample's bytes come at its end, and those of each later sample at its start.
 *
 * @param capacity payload bytes a second, above the series' mean
 * @param downMs an outage, which comes at the worst time
 * @param hidden the bytes in the gap before a sample, which do not repeat with the series
 */
export function longestBusyMs(
  series: Recording,
  capacity: number,
  downMs: number,
  hidden: ReadonlyMap<number, number>,
): number {
  const { bytesPerSecond, lengthsMs, overlapMs = 0 } = series;
  const extraMs = downMs + (1_000 * sum([...hidden.values()])) / capacity;
  const count = lengthsMs.length;
  const lengthAt = (at: number): number => lengthsMs[at % count] ?? 0;
  const sendingAt = (at: number): number =>
    ((bytesPerSecond[at % count] ?? 0) * lengthAt(at) + 1_000 * (hidden.get(at) ?? 0)) / capacity;
  let longestMs = 0;
  let sendingMs = downMs;
  // From the end of sample `first` to the start of sample `next`.
  let elapsedMs = -overlapMs;
  let next = 0;
  for (let first = 0; first < count; first += 1) {
    elapsedMs -= lengthAt(first);
    for (; next <= first + 1 || sendingMs > elapsedMs; next += 1) {
      if (next > first + 2 * count) return busyOverRoundsMs(series, capacity, extraMs);
      sendingMs += sendingAt(next);
      elapsedMs += lengthAt(next);
    }
    longestMs = Math.max(longestMs, sendingMs);
    sendingMs -= sendingAt(first);
  }
  return longestMs;
}

/**
 * The most bytes that can wait for the link, wherever in its sample each byte was written.
 *
 * @param capacity payload bytes a second, above the series' mean
 */
export function largestBacklogOf(series: Recording, capacity: number): number {
  const { bytesPerSecond, lengthsMs, overlapMs = 0 } = series;
  const count = lengthsMs.length;
  const lengthAt = (at: number): number => lengthsMs[at % count] ?? 0;
  const writtenAt = (at: number): number =>
    ((bytesPerSecond[at % count] ?? 0) * lengthAt(at)) / 1_000;
  let most = 0;
  // What waits at the start of a sample. At worst the bytes of the one before have just arrived.
  let waiting = 0;
  // The samples from this one on whose bytes may all arrive at its start.
  const ahead = { next: 0, ms: 0, bytes: 0 };
  for (let step = 0; step < 2 * count; step += 1) {
    for (; ahead.ms <= overlapMs; ahead.next += 1) {
      ahead.ms += lengthAt(ahead.next);
      ahead.bytes += writtenAt(ahead.next);
    }
    most = Math.max(most, waiting + ahead.bytes);
    waiting = writtenAt(step) + Math.max(0, waiting - (capacity * lengthAt(step)) / 1_000);
    ahead.ms -= lengthAt(step);
    ahead.bytes -= writtenAt(step);
  }
  return most;
}

/**
 * The end of the recording that a backlog meets. The burst behind it may have been of any length.
 *
 * @param capacity payload bytes a second
 */
export function openEndOf(recording: Recording | undefined, capacity: number): string | undefined {
  if (recording?.gaps === undefined) return undefined;
  const { bytesPerSecond, lengthsMs, leftOutPeak = 0 } = recording;
  if (leftOutPeak > capacity) return "the first report, which is left out";
  if ((bytesPerSecond[0] ?? 0) > capacity) return "the start of the recording";
  const left = bytesPerSecond.reduce(
    (bytes, rate, at) => Math.max(0, bytes + ((rate - capacity) * (lengthsMs[at] ?? 0)) / 1_000),
    0,
  );
  return left > 0 ? "the end of the recording" : undefined;
}

/** A nearly full link is idle within a round of making up for one sample and the outage. */
function busyOverRoundsMs(series: Recording, capacity: number, downMs: number): number {
  const use = meanRateOf(series) / capacity;
  return (use * longestSampleMs(series) + downMs) / (1 - use) + use * spanOf(series);
}

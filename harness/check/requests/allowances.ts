/**
 * Applies the `# @allow` lines of a request file, which state what the application does not
 * promise. A write's age runs from its acknowledgement to the fault that hit it.
 */
import type { ReadDescription, WriteProgress } from "../../record/request-details.ts";
import { fateOf, isThere, type Reading } from "./readings.ts";

/** Linux writes a dirty page back after 30 s, on a timer of 5 s, and ext4 commits every 5 s. */
export const WRITE_BACK_MS = 40_000;
/** A run waits for the allowed time before its first fault. */
export const LOSS_MAX_MS = 600_000;
const STEP_MS = 5_000;

/** @param ageMs undefined if no fault came after the write */
export function covers(limitMs: number | undefined, ageMs: number | undefined): boolean {
  return limitMs !== undefined && (ageMs ?? Number.POSITIVE_INFINITY) <= limitMs;
}

/** False if the read still has what the earlier requests of the write stored, unless it removes that. */
export function isWhollyAbsent({ comparison, fate, stages }: Reading): boolean {
  return stages.includes(0) || (fate === "absent" && comparison.showsRemoval);
}

/** The readings to which the promise still applies, for a write of this age. */
export function promisedOf(
  readings: readonly Reading[],
  ageMs: number | undefined,
): readonly Reading[] {
  const promised = readings.filter(({ read }) => !covers(read.allows?.lossMs, ageMs));
  // The address of a write that is gone may have gone to another.
  const isGone = (reading: Reading): boolean =>
    covers(reading.read.allows?.wholeLossMs, ageMs) &&
    (isWhollyAbsent(reading) || reading.answer.isReused === true);
  return promised.some(({ fate }) => fate === "absent") && promised.every(isGone) ? [] : promised;
}

/**
 * The readings that must agree about a write without an acknowledgement. A table that may have further
 * rows, as a log of attempts does, may also have those of a write that is absent.
 */
export function impartialOf(readings: readonly Reading[]): readonly Reading[] {
  const isLog = (it: Reading): boolean =>
    it.read.by === "rows" && it.read.allows?.duplicates === true && isThere(it);
  return readings.filter((reading) => reading.read.allows?.partial !== true && !isLog(reading));
}

/** Whether such a write is half done only in the other readings. */
export function isAllowedPart(readings: readonly Reading[], progress: WriteProgress): boolean {
  const promised = impartialOf(readings);
  const fate = fateOf(promised, progress, readings[0]?.comparison.whole.sent ?? 1);
  return promised.length < readings.length && fate !== "half-done" && fate !== "lost";
}

/** Older writes are held to the promise in every read. Undefined if the file allows no loss. */
export function allowedLossMsOf(
  reads: readonly Pick<ReadDescription, "allows">[],
): number | undefined {
  const limits = reads.flatMap(({ allows }) =>
    [allows, ...(allows?.totals ?? [])]
      .flatMap((it) => it?.lossMs ?? [])
      .concat(allows?.wholeLossMs ?? [])
      .filter(Number.isFinite),
  );
  return limits.length === 0 ? undefined : Math.max(...limits);
}

/** The line that accepts losses up to this age, also if a later crash finds older unsynced data. */
export function allowLineFor(oldestMs: number): string | undefined {
  const ms = Math.max(WRITE_BACK_MS, STEP_MS * Math.ceil(oldestMs / STEP_MS + 1));
  return ms > LOSS_MAX_MS ? undefined : `# @allow loss ${ms / 1_000}s`;
}

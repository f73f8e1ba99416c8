/**
 * Applies the `# @allow` lines of a request file, which state what the application does not
 * promise. A write's age runs from its acknowledgement to the fault that hit it.
 */
import type { ReadDescription } from "../../record/request-details.ts";
import { isServed } from "./answers.ts";
import { fateOf, type Reading } from "./readings.ts";

/** Linux writes a dirty page back after 30 s, on a timer of 5 s, and ext4 commits every 5 s. */
export const WRITE_BACK_MS = 40_000;
/** A run waits for the allowed time before its first fault. */
export const LOSS_MAX_MS = 600_000;
const STEP_MS = 5_000;

/** @param ageMs undefined if no fault came after the write */
function covers(limitMs: number | undefined, ageMs: number | undefined): boolean {
  return limitMs !== undefined && ageMs !== undefined && ageMs <= limitMs;
}

/**
 * False if a reply that counts as absent still has what the earlier requests of the write stored.
 * For a removal, that is the state before the write.
 */
export function isWhollyAbsent({ read, comparison, fate, answer }: Reading): boolean {
  if (fate !== "absent") return false;
  const { proof, controls } = read;
  if (answer.isReused || answer.isUndone || comparison.showsRemoval || !isServed(answer))
    return true;
  if (read.by === "listing") return answer.values.length === 0;
  return comparison.resemblesAny(answer, [...proof.unwritten, ...controls.unwritten]);
}

/** The readings to which the promise still applies, for a write of this age. */
export function promisedOf(
  readings: readonly Reading[],
  ageMs: number | undefined,
): readonly Reading[] {
  const promised = readings.filter(({ read }) => !covers(read.allows?.lossMs, ageMs));
  // The address of a write that is gone may have gone to another. It looks deleted too.
  const isGone = (reading: Reading): boolean =>
    covers(reading.read.allows?.wholeLossMs, ageMs) &&
    (isWhollyAbsent(reading) ||
      reading.answer.isReused === true ||
      (reading.comparison.showsRemoval && reading.fate === "whole"));
  return promised.some(({ fate }) => fate === "absent") && promised.every(isGone) ? [] : promised;
}

/** Whether a write without an acknowledgement is half done only in reads with `@allow partial`. */
export function isAllowedPart(readings: readonly Reading[]): boolean {
  const promised = readings.filter(({ read }) => read.allows?.partial !== true);
  return promised.length < readings.length && fateOf(promised, false) !== "half-done";
}

/** Older writes are held to the promise in every read. Undefined if the file allows no loss. */
export function allowedLossMsOf(
  reads: readonly Pick<ReadDescription, "allows">[],
): number | undefined {
  const limits = reads.flatMap(({ allows }) =>
    [allows, ...(allows?.totals ?? [])]
      .flatMap((it) => it?.lossMs ?? [])
      .concat(allows?.wholeLossMs ?? []),
  );
  return limits.length === 0 ? undefined : Math.max(...limits);
}

/** The line that accepts losses up to this age, also if a later crash finds older unsynced data. */
export function allowLineFor(oldestMs: number): string | undefined {
  const ms = Math.max(WRITE_BACK_MS, STEP_MS * Math.ceil(oldestMs / STEP_MS + 1));
  return ms > LOSS_MAX_MS ? undefined : `# @allow loss ${ms / 1_000}s`;
}

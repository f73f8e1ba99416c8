/**
 * Decides whether a read of a request file still worked after the faults. A read that misses a
 * write proves a loss only if it could have shown that write. A listing is a read that returns all
 * writes, and may have a size limit.
 */
import type { ReadAnswer, ReadDescription } from "../../record/request-details.ts";
import { showsWrite, wholeOf } from "./answers.ts";
import type { Comparison } from "./comparison.ts";
import { differencesOf } from "./differences.ts";
import { Yardstick } from "./yardstick.ts";

const ADVICE = "ask for a larger page, or read by id";

export function showsNewWrite(read: ReadDescription): boolean {
  return read.controls.newWrite.some((answer) => showsWrite(answer, read));
}

/** The application acknowledges writes that no longer become whole. A queue may still hold them. */
export function isStalled(comparison: Comparison): boolean {
  const { newWrite, fresh } = comparison.read.controls;
  const isMissed = (answer: ReadAnswer): boolean =>
    ["absent", "half-done"].includes(comparison.findingOf(answer).fate);
  return newWrite.some(isMissed) && (fresh.at(-1) ?? []).every(isMissed);
}

/** Why the read may miss a write that is stored. Undefined if nothing suggests that. */
export function whyMissesAreDoubted(comparison: Comparison): string | undefined {
  const { read } = comparison;
  const { gaveUpMs, size } = read.notes;
  const { newWrite, afterLogin, young } = read.controls;
  const fresh = read.controls.fresh.at(-1) ?? [];
  if (gaveUpMs !== undefined)
    return `writes were still appearing after ${gaveUpMs / 1_000} s: raise --workload-option drainMs, or lower --rate`;
  if (read.by === "rows") return undefined;
  if (read.by === "latest" && !wholeOf(read).every((answer) => showsWrite(answer, read)))
    return "the read also misses the last write without a fault, so something else may overwrite the value";
  const limit = sizeLimitOf(read);
  if (limit !== undefined) return limit;
  // A maintenance page is the same for an id that was never written.
  const unwritten = new Yardstick(read.controls.unwritten);
  const hasTrace = (answer: ReadAnswer): boolean => {
    const { fate } = comparison.findingOf(answer);
    if (fate !== "half-done") return fate === "whole" || fate === "doubled";
    return differencesOf(answer, unwritten, comparison.terms).length > 0;
  };
  const isEmpty =
    (size?.entries ?? 0) === 0 && ![...newWrite, ...Object.values(read.answers)].some(hasTrace);
  if (isEmpty) return "the read finds nothing, not even a write made after the faults";
  const isAbsent = (answer: ReadAnswer): boolean => comparison.findingOf(answer).fate === "absent";
  if (fresh.length > 0 && fresh.every(isAbsent) && young.some((it) => showsWrite(it, read)))
    return "the read shows a new write only for a while, even without a fault. Let the writes outlast the run";
  if (afterLogin.every((answer) => showsWrite(answer, read))) return undefined;
  return "the login expired, and a new login does not see the writes of the one before";
}

function sizeLimitOf(read: ReadDescription): string | undefined {
  const { size, hasDisplaced, onCopy } = read.notes;
  if (size === undefined) return undefined;
  const full = `the listing has a size limit of ${size.rows} rows: ${ADVICE}`;
  if (hasDisplaced) return full;
  if (onCopy === undefined || size.entries === 0 || showsNewWrite(read)) return undefined;
  if ("entries" in onCopy) return onCopy.entries > size.entries ? undefined : full;
  return `the listing ends at ${size.rows} rows: it has a size limit, or new writes no longer appear (${onCopy.error}). Read by id to decide`;
}

/**
 * Why the read may call a write whole that is not. A reply without the id proves something only
 * while that for an absent write differs. A login page would pass, and so would any 404 for a deletion.
 */
export function whyFindsAreDoubted(read: ReadDescription): string | undefined {
  const { proof, controls } = read;
  const [whole] = wholeOf(read);
  if (whole === undefined || controls.unwritten.length === 0) return undefined;
  const later = proof.stages
    .slice(1)
    .map((old, index) => (controls.proven[index + 1]?.length ? controls.proven[index + 1] : old));
  const stages = [controls.unwritten, ...later.map((answers) => answers ?? [])];
  if (showsWrite(whole, { ...read, proof: { ...proof, stages } })) return undefined;
  return "the read now replies the same for a write that was never made";
}

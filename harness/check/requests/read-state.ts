/**
 * Decides whether a read of a request file still worked after the faults. A read that misses a
 * write proves a loss only if it could have shown that write. A listing is a read that returns all
 * writes, and may have a size limit.
 */
import type { ReadAnswer, ReadDescription } from "../../record/request-details.ts";
import { showingOf, showsWrite } from "./showing.ts";

const ADVICE = "ask for a larger page, or read by id";

export function showsNewWrite(read: ReadDescription): boolean {
  const answer = read.controls?.newWrite;
  return answer !== undefined && showsWrite(answer, read);
}

/** The application acknowledges writes that no longer appear. A queue may still hold them. */
export function isStalled(read: ReadDescription): boolean {
  const answer = read.controls?.newWrite;
  return answer !== undefined && !showsNewWrite(read) && showingOf(answer, read, true) !== "error";
}

/**
 * Why the read may miss a write that is stored. Undefined if nothing suggests that.
 * @param answers its answers for the writes of the run
 */
export function blindnessOf(
  read: ReadDescription,
  answers: readonly ReadAnswer[],
): string | undefined {
  const { gaveUpMs, size, newWrite = [], afterLogin } = read.controls ?? {};
  if (gaveUpMs !== undefined)
    return `writes were still appearing after ${gaveUpMs / 1_000} s: raise --workload-option drainMs, or lower --rate`;
  const limit = sizeLimitOf(read);
  if (limit !== undefined) return limit;
  const hasTrace = (answer: ReadAnswer): boolean =>
    !["absent", "error"].includes(showingOf(answer, read, true));
  const isEmpty = (size?.entries ?? 0) === 0 && ![answers, newWrite].flat().some(hasTrace);
  if (isEmpty) return "the read finds nothing, not even a write made after the faults";
  if (afterLogin === undefined || showsWrite(afterLogin, read)) return undefined;
  return "the login expired, and a new login does not see the writes of the one before";
}

function sizeLimitOf(read: ReadDescription): string | undefined {
  const { size, hasDisplaced, onCopy } = read.controls ?? {};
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
export function credulityOf(read: ReadDescription): string | undefined {
  const { proof, controls: { unwritten, cut } = {} } = read;
  const [whole] = proof?.whole ?? [];
  if (proof === undefined || whole === undefined) return undefined;
  const now = { ...proof, ...(unwritten && { unwritten }), ...(cut && { cut }) };
  if (showsWrite(whole, { ...read, proof: now })) return undefined;
  return "the read now replies the same for a write that was never made";
}

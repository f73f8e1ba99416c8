/**
 * The one rule for every read of a request file. Its proof has recorded how the read replies for a
 * whole write and for an absent one. A later reply is whole, absent, more than whole, or none of
 * these. The client uses the same rule to know when to stop waiting.
 */
import type { ReadAnswer, ReadDescription } from "../../record/request-details.ts";

/** `part` is none of the other three. `error` says nothing about the write. */
export type Showing = "whole" | "absent" | "more" | "part" | "error";

/** The first of a read's `expects`, unless it has `# @expect status`. */
export const USUAL_STATUS = "2xx";

/** These say that there is no such write. */
const NOT_FOUND: readonly unknown[] = [404, 410];

/** The states with which applications say that a request has ended without effect. */
const CANCELLED =
  /^(cancell?ed|aborted|rolled[ _-]?back|reverted|reversed|refunded|void(ed)?|rejected|declined|abandoned|discarded|expired|failed)$/i;

export interface Range {
  readonly least: number;
  readonly most: number;
}

export function meets({ status, holds }: ReadAnswer): boolean {
  return status !== null && holds.every(Boolean);
}

/** Its reply for a whole write is a refusal, such as a 404. */
export function isDeletion({ proof }: ReadDescription): boolean {
  return Number(proof?.whole[0]?.status) >= 300;
}

export function hasOwnRule({ expects = [USUAL_STATUS] }: ReadDescription): boolean {
  return expects.length > 1 || expects[0] !== USUAL_STATUS;
}

/** The read's `@expect` lines that this reply breaks. */
export function unmetBy({ holds }: ReadAnswer, { expects = [] }: ReadDescription): string[] {
  return expects.filter((text, index) => holds[index] === false && text !== USUAL_STATUS);
}

/** No reply, or one in which the application reports a failure of its own. */
export function isFailure({ status, hasErrors }: ReadAnswer): boolean {
  return status === null || status >= 500 || (hasErrors === true && status < 300);
}

/** The value that breaks an `@expect` says that the write was undone, and not that it is stuck. */
export function isCancelled({ found = [] }: ReadAnswer): boolean {
  return found.some((value) => CANCELLED.test(value));
}

/** An error page may repeat the request, so only a 2xx has a count that means anything. */
function isCounted({ status }: ReadAnswer): boolean {
  return status !== null && status < 300;
}

/** How often a successful reply has an id only because it repeats the request. */
function echoOf({ proof }: ReadDescription): number {
  return proof?.unwritten !== undefined && meets(proof.unwritten) ? proof.unwritten.count : 0;
}

/** Whether the reply differs from that for an absent write, by the id, the status or an `@expect`. */
export function showsWrite(answer: ReadAnswer, read: ReadDescription): boolean {
  if (!meets(answer)) return false;
  if (isCounted(answer) && answer.count > echoOf(read)) return true;
  if (read.by === "listing" || (answer.isEmpty && !hasOwnRule(read))) return false;
  const { unwritten, cut } = read.proof ?? {};
  if (cut !== undefined && !meets(cut)) return true;
  return unwritten === undefined ? hasOwnRule(read) && isCounted(answer) : !meets(unwritten);
}

export function rangeOf(answers: readonly ReadAnswer[] = []): Range | undefined {
  const counts = answers.filter(meets).map(({ count }) => count);
  return counts.length === 0
    ? undefined
    : { least: Math.min(...counts), most: Math.max(...counts) };
}

/**
 * The counts of a whole write. A slow worker may have added to them after the proof. The proof's
 * own writes then have more at the end, and so do writes that no fault has hit.
 */
export function wholeRangeOf(read: ReadDescription): Range {
  const { proof, controls } = read;
  const learnt = rangeOf(proof?.whole) ?? { least: 1, most: 1 };
  if (proof?.isUnsteady) return { least: echoOf(read) + 1, most: Number.POSITIVE_INFINITY };
  const later = rangeOf(controls?.proven);
  const fresh = rangeOf(controls?.undisturbed);
  if (later === undefined || fresh === undefined) return learnt;
  return later.least > learnt.most && fresh.least >= later.least ? later : learnt;
}

/** Whether the read shows a write of several requests as whole before the last one is sent. */
export function isEarly(read: ReadDescription): boolean {
  const cuts = [read.proof?.cut ?? [], read.controls?.cut ?? []].flat();
  return read.isEarly === true || cuts.some((cut) => showsWrite(cut, read) && isEnough(cut, read));
}

function isEnough(answer: ReadAnswer, read: ReadDescription): boolean {
  return !isCounted(answer) || answer.count >= wholeRangeOf(read).least;
}

function isLikeAbsent(answer: ReadAnswer, { proof, controls }: ReadDescription): boolean {
  if (!isCounted(answer) || answer.hasErrors) return answer.isLikeAbsent === true;
  return [proof?.unwritten, proof?.cut, controls?.cut].some(
    (absent) =>
      absent?.status === answer.status &&
      absent.count === answer.count &&
      [absent.holds, absent.found].join() === [answer.holds, answer.found].join(),
  );
}

/**
 * @param isAcknowledged An application may reply to an unknown id with an error of its own. That
 *   reply could have other causes too, so it does not show the loss of an acknowledged write.
 */
export function showingOf(
  answer: ReadAnswer,
  read: ReadDescription,
  isAcknowledged: boolean,
): Showing {
  const { least, most } = wholeRangeOf(read);
  const { count } = answer;
  if (meets(answer)) {
    if (answer.isEmpty && least === 0 && !read.proof?.whole.some((it) => it.isEmpty)) return "part";
    if (!isCounted(answer) || (count >= least && count <= most)) return "whole";
    if (count > most) return "more";
    return count <= echoOf(read) || isLikeAbsent(answer, read) ? "absent" : "part";
  }
  if (NOT_FOUND.includes(answer.status)) return "absent";
  if (read.by === "listing") return "error";
  if (isLikeAbsent(answer, read)) return isCounted(answer) || !isAcknowledged ? "absent" : "error";
  if (!isCounted(answer) || answer.hasErrors) return "error";
  if (!isAcknowledged && isCancelled(answer)) return "absent";
  return least > 0 && count > most ? "more" : "part";
}

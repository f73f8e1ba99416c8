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

/** The operand of a rule such as `$.state == "paid"`. Undefined for any other rule. */
function operandOf(rule: string): string | undefined {
  return /^\$\S*\s+==\s+["']?(.*?)["']?$/.exec(rule)?.[1];
}

/** Whether a value names a state, unlike a number, a boolean or null. */
function isWord(value = "null"): boolean {
  return Number.isNaN(Number(value)) && !["true", "false", "null"].includes(value);
}

/** Every state that the read tests says that the write was undone. None is stuck or complete. */
export function isCancelled(
  { found = [], holds }: ReadAnswer,
  { expects = [] }: ReadDescription,
): boolean {
  const states = found.filter(isWord);
  const hasKeptState = expects.some((rule, index) => holds[index] && isWord(operandOf(rule)));
  return states.length > 0 && states.every((state) => CANCELLED.test(state)) && !hasKeptState;
}

/** Each rule that is broken counts something, as `$.total == 1` does, and has found more of it. */
function exceedsRules(answer: ReadAnswer, read: ReadDescription): boolean {
  const wanted = unmetBy(answer, read).map((rule) => Number(operandOf(rule)));
  return (
    wanted.length > 0 &&
    wanted.every((number, index) => number > 0 && Number(answer.found?.[index]) > number)
  );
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
 * The counts of a whole write. A worker may have added to them after the proof's last reading. The
 * proof's own writes then have more at the end, and a new write takes at least as long to get there.
 */
export function wholeRangeOf(read: ReadDescription): Range {
  const { proof, controls } = read;
  const learnt = rangeOf(proof?.whole) ?? { least: 1, most: 1 };
  if (proof?.isUnsteady) return { least: echoOf(read) + 1, most: Number.POSITIVE_INFINITY };
  const later = rangeOf(controls?.proven);
  const fresh = rangeOf(controls?.undisturbed);
  if (later === undefined || fresh === undefined) return learnt;
  const isSlow = (controls?.behindMs ?? 0) > (proof?.watchedMs ?? 0);
  return isSlow && later.least > learnt.most && fresh.least >= later.least ? later : learnt;
}

/** Whether the read shows a write of several requests as whole before the last one is sent. */
export function isEarly(read: ReadDescription): boolean {
  const cuts = [read.proof?.cut ?? [], read.controls?.cut ?? []].flat();
  return read.isEarly === true || cuts.some((cut) => showsWrite(cut, read) && isEnough(cut, read));
}

/** Whether a whole write leaves nothing for the read to find, as a deletion does. */
export function showsRemoval(read: ReadDescription): boolean {
  const { unwritten } = read.proof ?? {};
  if (isDeletion(read)) return true;
  return unwritten !== undefined && showingOf(unwritten, read, true) === "whole";
}

/**
 * Whether a reply that counts as absent still has what the earlier requests of the write stored. For
 * a removal, that is the state before the write.
 */
export function keepsEarlierRequests(answer: ReadAnswer, read: ReadDescription): boolean {
  const { proof, controls } = read;
  if (showsRemoval(read) || !isCounted(answer)) return false;
  if (!resemblesAny(answer, [proof?.cut, controls?.cut])) return false;
  if (read.by === "listing") return answer.count > 0;
  return !resemblesAny(answer, [proof?.unwritten, controls?.unwritten]);
}

function resemblesAny(answer: ReadAnswer, others: readonly (ReadAnswer | undefined)[]): boolean {
  return others.some(
    (other) =>
      other?.status === answer.status &&
      other.count === answer.count &&
      [other.holds, other.found].join() === [answer.holds, answer.found].join(),
  );
}

function isEnough(answer: ReadAnswer, read: ReadDescription): boolean {
  return !isCounted(answer) || answer.count >= wholeRangeOf(read).least;
}

function isLikeAbsent(answer: ReadAnswer, { proof, controls }: ReadDescription): boolean {
  if (!isCounted(answer) || answer.hasErrors) return answer.isLikeAbsent === true;
  return resemblesAny(answer, [proof?.unwritten, proof?.cut, controls?.unwritten, controls?.cut]);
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
    const { unwritten } = read.proof ?? {};
    const isLikeUnwritten = count <= echoOf(read) && (unwritten === undefined || meets(unwritten));
    return isLikeUnwritten || isLikeAbsent(answer, read) ? "absent" : "part";
  }
  if (NOT_FOUND.includes(answer.status)) return "absent";
  if (read.by === "listing") return "error";
  if (isLikeAbsent(answer, read)) return isCounted(answer) || !isAcknowledged ? "absent" : "error";
  if (!isCounted(answer) || answer.hasErrors) return "error";
  if (!isAcknowledged && isCancelled(answer, read)) return "absent";
  // The address of what was deleted has gone to another write.
  if (isDeletion(read) && count === 0 && Boolean(read.proof?.cut?.count)) return "whole";
  return exceedsRules(answer, read) ? "more" : "part";
}

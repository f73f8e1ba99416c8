/**
 * What release 0.12.0 found in an answer of a request file's read. It recorded a status, the results
 * of the rules and a count of the id, but no reply. These are its rules, so that its records keep
 * their verdicts. requests.ts restates each finding in today's format.
 */
import type { OldAnswer, OldRead } from "./request-schema.ts";

export interface OldFinding {
  /** `begun` is absent, but with what the write's earlier requests stored. */
  readonly kind:
    | "whole"
    | "absent"
    | "begun"
    | "undone"
    | "part"
    | "destroyed"
    | "error"
    | "doubted";
  /** For `whole`. Absent if the read cannot count the write. */
  readonly copies?: number | undefined;
  readonly error?: string | undefined;
  readonly answer?: OldAnswer;
}

type Showing = "whole" | "absent" | "more" | "part" | "error";
type Range = { readonly least: number; readonly most: number };

const CANCELLED =
  /^(cancell?ed|aborted|rolled[ _-]?back|reverted|reversed|refunded|void(ed)?|rejected|declined|abandoned|discarded|expired|failed)$/i;

export const meets = (it: OldAnswer): boolean => it.status !== null && it.holds.every(Boolean);
const isCounted = ({ status }: OldAnswer): boolean => status !== null && status < 300;
const isDeletion = ({ proof }: OldRead): boolean => Number(proof?.whole[0]?.status) >= 300;
const hasOwnRule = ({ expects = ["2xx"] }: OldRead): boolean => expects.join() !== "2xx";
const operandOf = (rule: string): string | undefined =>
  /^\$\S*\s+==\s+["']?(.*?)["']?$/.exec(rule)?.[1];
const isWord = (value = "null"): boolean =>
  Number.isNaN(Number(value)) && !["true", "false", "null"].includes(value);

export function isFailure({ status, hasErrors }: OldAnswer): boolean {
  return status === null || status >= 500 || (hasErrors === true && status < 300);
}

function isCancelled({ found = [], holds }: OldAnswer, { expects = [] }: OldRead): boolean {
  const states = found.filter(isWord);
  const hasKeptState = expects.some((rule, index) => holds[index] && isWord(operandOf(rule)));
  return states.length > 0 && states.every((state) => CANCELLED.test(state)) && !hasKeptState;
}

function exceedsRules({ holds, found }: OldAnswer, { expects = [] }: OldRead): boolean {
  const broken = expects.filter((rule, index) => holds[index] === false && rule !== "2xx");
  const wanted = broken.map((rule) => Number(operandOf(rule)));
  return wanted.length > 0 && wanted.every((it, index) => it > 0 && Number(found?.[index]) > it);
}

function echoOf({ proof }: OldRead): number {
  return proof?.unwritten !== undefined && meets(proof.unwritten) ? proof.unwritten.count : 0;
}

export function showsWrite(answer: OldAnswer | undefined, read: OldRead): boolean {
  if (answer === undefined || !meets(answer)) return false;
  if (isCounted(answer) && answer.count > echoOf(read)) return true;
  if (read.by === "listing" || (answer.isEmpty && !hasOwnRule(read))) return false;
  const { unwritten, cut } = read.proof ?? {};
  if (cut !== undefined && !meets(cut)) return true;
  return unwritten === undefined ? hasOwnRule(read) && isCounted(answer) : !meets(unwritten);
}

function rangeOf(answers: readonly OldAnswer[] = []): Range | undefined {
  const counts = answers.filter(meets).map(({ count }) => count);
  return counts.length === 0
    ? undefined
    : { least: Math.min(...counts), most: Math.max(...counts) };
}

export function wholeRangeOf(read: OldRead): Range {
  const { proof, controls } = read;
  const learnt = rangeOf(proof?.whole) ?? { least: 1, most: 1 };
  if (proof?.isUnsteady) return { least: echoOf(read) + 1, most: Number.POSITIVE_INFINITY };
  const later = rangeOf(controls?.proven);
  const fresh = rangeOf(controls?.undisturbed);
  if (later === undefined || fresh === undefined) return learnt;
  const isSlow = (controls?.behindMs ?? 0) > (proof?.watchedMs ?? 0);
  return isSlow && later.least > learnt.most && fresh.least >= later.least ? later : learnt;
}

export function isEarly(read: OldRead): boolean {
  const isWhole = (cut: OldAnswer | undefined): boolean =>
    cut !== undefined &&
    showsWrite(cut, read) &&
    (!isCounted(cut) || cut.count >= wholeRangeOf(read).least);
  return read.isEarly === true || [read.proof?.cut, read.controls?.cut].some(isWhole);
}

export function showsRemoval(read: OldRead): boolean {
  const { unwritten } = read.proof ?? {};
  return (
    isDeletion(read) || (unwritten !== undefined && showingOf(unwritten, read, true) === "whole")
  );
}

function resembles(
  answer: OldAnswer,
  kind: "unwritten" | "cut",
  { proof, controls }: OldRead,
): boolean {
  const outline = (it: OldAnswer): string => [it.status, it.count, it.holds, it.found].join();
  return [proof?.[kind], controls?.[kind]].some((it) => it && outline(it) === outline(answer));
}

function isLikeAbsent(answer: OldAnswer, read: OldRead): boolean {
  if (!isCounted(answer) || answer.hasErrors) return answer.isLikeAbsent === true;
  return resembles(answer, "unwritten", read) || resembles(answer, "cut", read);
}

export function showingOf(answer: OldAnswer, read: OldRead, isAcknowledged: boolean): Showing {
  const { least, most } = wholeRangeOf(read);
  const { count, status } = answer;
  if (meets(answer)) {
    if (answer.isEmpty && least === 0 && !read.proof?.whole.some((it) => it.isEmpty)) return "part";
    if (!isCounted(answer) || (count >= least && count <= most)) return "whole";
    if (count > most) return "more";
    const { unwritten } = read.proof ?? {};
    const isLikeUnwritten = count <= echoOf(read) && (unwritten === undefined || meets(unwritten));
    return isLikeUnwritten || isLikeAbsent(answer, read) ? "absent" : "part";
  }
  if (status === 404 || status === 410) return "absent";
  if (read.by === "listing") return "error";
  if (isLikeAbsent(answer, read)) return isCounted(answer) || !isAcknowledged ? "absent" : "error";
  if (!isCounted(answer) || answer.hasErrors) return "error";
  if (!isAcknowledged && isCancelled(answer, read)) return "absent";
  if (isDeletion(read) && count === 0 && read.proof?.cut?.count) return "whole";
  return exceedsRules(answer, read) ? "more" : "part";
}

function doubtOfMisses(read: OldRead, answers: readonly OldAnswer[]): string | undefined {
  const { gaveUpMs, size, newWrite, afterLogin, hasDisplaced, onCopy } = read.controls ?? {};
  if (gaveUpMs !== undefined) return `writes were still appearing after ${gaveUpMs / 1_000} s`;
  const mayBeFull = size && onCopy && size.entries > 0 && !showsWrite(newWrite, read);
  const isFull = mayBeFull && !("entries" in onCopy && onCopy.entries > size.entries);
  if (size && (hasDisplaced || isFull)) return `the listing has a size limit of ${size.rows} rows`;
  const hasTrace = (it: OldAnswer): boolean =>
    !["absent", "error"].includes(showingOf(it, read, true));
  if ((size?.entries ?? 0) === 0 && ![answers, newWrite ?? []].flat().some(hasTrace))
    return "the read finds nothing, not even a write made after the faults";
  if (afterLogin === undefined || showsWrite(afterLogin, read)) return undefined;
  return "the login expired, and a new login does not see the writes of the one before";
}

function doubtOfFinds(read: OldRead): string | undefined {
  const { proof, controls: { unwritten, cut } = {} } = read;
  if (proof?.whole[0] === undefined) return undefined;
  const now = { ...proof, ...(unwritten && { unwritten }), ...(cut && { cut }) };
  if (showsWrite(proof.whole[0], { ...read, proof: now })) return undefined;
  return "the read now replies the same for a write that was never made";
}

function doubtOfCount(answer: OldAnswer, read: OldRead): string | undefined {
  const { undisturbed = [], proven = [] } = read.controls ?? {};
  const isAlike = (it: OldAnswer): boolean =>
    meets(it) && it.count === answer.count && it.isEmpty === answer.isEmpty;
  if (!meets(answer) || !undisturbed.some(isAlike)) return undefined;
  const isMixed = undisturbed.some((it) => showingOf(it, read, true) === "whole");
  if (!isMixed && !(proven.length > 0 && proven.every(isAlike))) return undefined;
  return "its reply has the id more or less often than usual, but so do some that no fault has hit";
}

function isDestroyed(answer: OldAnswer, read: OldRead, isAcknowledged: boolean): boolean {
  if (read.by === "listing" || answer.status === null || !isFailure(answer)) return false;
  const absent = [read.proof?.unwritten ?? [], read.proof?.cut ?? []].flat();
  return showsWrite(read.controls?.newWrite, read) && (isAcknowledged || !absent.some(isFailure));
}

function absenceOf(answer: OldAnswer, read: OldRead): OldFinding["kind"] {
  if (isCancelled(answer, read)) return "undone";
  if (showsRemoval(read) || !isCounted(answer) || !resembles(answer, "cut", read)) return "absent";
  const isBegun = read.by === "listing" ? answer.count > 0 : !resembles(answer, "unwritten", read);
  return isBegun ? "begun" : "absent";
}

function ofShown(
  answer: OldAnswer,
  read: OldRead,
  isMore: boolean,
  isRetried: boolean,
): OldFinding {
  const { least, most } = wholeRangeOf(read);
  if (isMore)
    return { kind: "whole", copies: Math.max(2, Math.ceil(answer.count / Math.max(1, most))) };
  const canCount = least > 0 && isCounted(answer) && read.by !== "reply" && Number.isFinite(most);
  if (canCount && isRetried && answer.count >= 2 * least && !read.allows?.duplicates)
    return { kind: "doubted", error: "a retried write may be stored twice" };
  return { kind: "whole", copies: canCount ? 1 : undefined };
}

/** @param answers all of the read's */
export function finderOf(
  read: OldRead,
  answers: readonly OldAnswer[],
): (answer: OldAnswer, isAcknowledged: boolean, isRetried: boolean) => OldFinding {
  const ofMisses = doubtOfMisses(read, answers);
  return (answer, isAcknowledged, isRetried) => {
    const showing = showingOf(answer, read, isAcknowledged);
    const { error, isReused } = answer;
    if (showing === "error")
      return {
        kind: isDestroyed(answer, read, isAcknowledged) ? "destroyed" : "error",
        error,
        answer,
      };
    const isShown = showing === "whole" || showing === "more";
    if (isReused && !(isShown && isAcknowledged)) return { kind: "absent" };
    const isOdd = (showing === "more" && !read.allows?.duplicates) || showing === "part";
    const doubt =
      (isShown ? doubtOfFinds(read) : (ofMisses ?? answer.doubt)) ??
      (isReused && "a later write got the same address") ??
      (isOdd ? doubtOfCount(answer, read) : undefined);
    if (doubt !== undefined) return { kind: "doubted", error: doubt, answer };
    if (isShown) return ofShown(answer, read, showing === "more", isRetried);
    return { kind: showing === "part" ? "part" : absenceOf(answer, read), answer };
  };
}

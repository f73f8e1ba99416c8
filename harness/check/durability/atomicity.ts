/**
 * Atomicity: a write of a request file that was not acknowledged must be whole in all reads, or
 * absent from all. The durability check covers the writes that were acknowledged.
 */
import { UNREADABLE } from "../../record/read-back-codes.ts";
import type { ReadDescription } from "../../record/request-details.ts";
import type { CheckResult } from "../../record/types.ts";
import { type Fate, isUnanswered, type Reading } from "../requests/readings.ts";
import { isCancelled, isEarly, unmetBy, wholeRangeOf } from "../requests/showing.ts";
import { counted, grouped, quotedNames } from "../shared/wording.ts";
import { notJudged } from "../verdict.ts";
import type { TracedWrite } from "./fates.ts";
import { describeFaultOf, type FaultSpan } from "./interrupted.ts";

const name = "atomicity";

function isUsable({ by, isLeftOut }: ReadDescription): boolean {
  return by !== "reply" && by !== "invariant" && !isLeftOut;
}

/** Whether the read alone can tell a part of a write from the whole: by an `@expect`, or by rows. */
function showsParts(read: ReadDescription): boolean {
  const { by, expects = [] } = read;
  return by === "listing" ? wholeRangeOf(read).least > 1 : expects.length > 1;
}

export function canShowHalfDone(reads: readonly ReadDescription[]): boolean {
  const usable = reads.filter(isUsable);
  const late = usable.filter((read) => !isEarly(read));
  return late.length > 0 && (usable.length >= 2 || late.some(showsParts));
}

/** @param reads not empty */
export function checkAtomicity(
  writes: readonly TracedWrite[],
  reads: readonly ReadDescription[],
  faults: readonly FaultSpan[],
): CheckResult {
  const usable = reads.filter(isUsable);
  const open = writes.filter(({ isAcknowledged }) => !isAcknowledged);
  const withFate = (wanted: Fate): readonly TracedWrite[] =>
    open.filter(({ fate }) => fate === wanted);
  const total = counted(open.length, "unacknowledged write");
  const halfDone = withFate("half-done");
  const [first] = halfDone;
  if (first !== undefined) {
    const example = `id ${first.id}, ${describeFaultOf(first, faults)}, is ${describeParts(first)}`;
    const why = `${grouped(halfDone.length)} of ${total} half done; e.g. ${example}`;
    return { name, verdict: "fail", why };
  }
  if (!canShowHalfDone(reads)) return notJudged(name, adviceOn(reads, usable.length));
  const unread = open.filter(({ readings }) => readings.some(isUnanswered));
  if (unread[0] !== undefined) {
    const unanswered = unread[0].readings.filter(isUnanswered);
    const error = unanswered[0]?.error?.replace(UNREADABLE, "") ?? "";
    const example = `id ${unread[0].id} by ${namesIn(unanswered)}: ${error}`;
    const why = `${grouped(unread.length)} of ${total} could not be read; e.g. ${example}`;
    return { name, verdict: "unknown", why };
  }
  const compared = open.filter(({ readings }) => isCompared(readings));
  const names = quotedNames(usable.map((read) => read.name));
  if (open.length === 0) return checkRetried(writes, names);
  if (compared.length === 0) return notJudged(name, `${total}, none sent in full and read back`);
  const absent = withFate("absent").length;
  const cut = withFate("cut").length;
  const whole = withFate("whole").length + withFate("doubled").length;
  const cancelled = withFate("absent").filter(({ readings }) =>
    readings.some(({ answer, read }) => answer && isCancelled(answer, read)),
  ).length;
  const ofThem = cancelled > 0 ? ` (${grouped(cancelled)} cancelled by the application)` : "";
  const fates = `${grouped(whole)} whole, ${grouped(absent)} absent${ofThem}${cut > 0 ? `, ${grouped(cut)} cut between two requests` : ""}`;
  return { name, verdict: "pass", why: `${total}, none half done in ${names}: ${fates}` };
}

function namesIn(readings: readonly Reading[]): string {
  return quotedNames(readings.map(({ read }) => read.name));
}

function isCompared(readings: readonly Reading[]): boolean {
  return readings.length > 1 || readings.some(({ read }) => showsParts(read));
}

/** Completes "the write is …", for one that is half done. */
export function describeParts({
  readings,
  shownBy,
  missedBy,
}: Pick<TracedWrite, "readings" | "shownBy" | "missedBy">): string {
  const parts = readings.filter(({ showing }) => showing === "part" || showing === "destroyed");
  const [first] = parts;
  if (first === undefined) return `in ${quotedNames(shownBy)} but not in ${quotedNames(missedBy)}`;
  if (first.showing === "destroyed") return `unreadable in ${namesIn([first])} (${first.error})`;
  const unmet = first.answer === undefined ? [] : unmetBy(first.answer, first.read);
  if (unmet.length === 0) return `only partly in ${namesIn(parts)}`;
  return `in ${namesIn([first])}, but breaks @expect ${unmet.join(" and ")}`;
}

/** Retries may get every interrupted write acknowledged. If one is not whole, another check fails. */
function checkRetried(writes: readonly TracedWrite[], names: string): CheckResult {
  const retried = writes.filter(({ attempts }) => attempts.length > 1);
  const isWhole = ({ fate, readings }: TracedWrite): boolean =>
    fate === "acknowledged" && isCompared(readings);
  if (retried.length === 0 || !retried.every(isWhole))
    return notJudged(name, "every write was acknowledged or refused");
  const why = `${counted(retried.length, "retried write")}, none half done in ${names}`;
  return { name, verdict: "pass", why };
}

/** Names the line that would allow the check. */
function adviceOn(reads: readonly ReadDescription[], usable: number): string {
  const goal = "half-done writes need an @expect or two reads";
  const byReply = reads.filter(({ by, isLeftOut }) => by === "reply" && !isLeftOut);
  const leftOut = reads.find(({ isLeftOut }) => isLeftOut);
  if (usable >= 2) return `${reads.at(-1)?.at}: add a read that needs the write's last request`;
  if (leftOut !== undefined) return `${goal}: correct "${leftOut.name}" at ${leftOut.at}`;
  const add = 'add a "# @name read-…" for another table or store';
  if (reads.every(({ by }) => by === "invariant")) return "no read follows a single write";
  if (byReply.length === 0) return `${goal}: after ${reads[0]?.at}, ${add}`;
  const lines = byReply.map(({ at }) => at).join(" and ");
  const change = `${goal} that work without the write's reply: read by {{id}} at ${lines}`;
  return reads.length > 1 ? change : `${change}, and ${add}`;
}

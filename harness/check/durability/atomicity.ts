/**
 * Atomicity: a write of a request file that was not acknowledged must be shown by all reads, or by
 * none. The durability check covers the writes that were acknowledged.
 */
import { UNREADABLE } from "../../record/read-back-codes.ts";
import type { ReadDescription } from "../../record/request-details.ts";
import type { CheckResult } from "../../record/types.ts";
import { counted, grouped, quotedNames } from "../shared/wording.ts";
import { notJudged } from "../verdict.ts";
import type { Fate, TracedWrite } from "./fates.ts";
import { describeFaultOf, type FaultSpan } from "./interrupted.ts";

const name = "atomicity";

function isUsable({ by, isLeftOut }: ReadDescription): boolean {
  return by !== "reply" && !isLeftOut;
}

export function canShowHalfDone(reads: readonly ReadDescription[]): boolean {
  const usable = reads.filter(isUsable);
  return usable.length >= 2 && !usable.every(({ isEarly }) => isEarly);
}

/** @param reads not empty */
export function checkAtomicity(
  writes: readonly TracedWrite[],
  reads: readonly ReadDescription[],
  faults: readonly FaultSpan[],
): CheckResult {
  const usable = reads.filter(isUsable);
  if (!canShowHalfDone(reads)) return notJudged(name, adviceOn(reads, usable.length));
  const open = writes.filter(({ isAcknowledged }) => !isAcknowledged);
  const withFate = (wanted: Fate): readonly TracedWrite[] =>
    open.filter(({ fate }) => fate === wanted);
  const total = counted(open.length, "unacknowledged write");
  const halfDone = withFate("half-done");
  const [first] = halfDone;
  if (first !== undefined) {
    const where =
      first.partlyShownBy.length > 0
        ? `only partly in ${quotedNames(first.partlyShownBy)}`
        : `in ${quotedNames(first.shownBy)} but not in ${quotedNames(first.missedBy)}`;
    const example = `id ${first.id}, ${describeFaultOf(first, faults)}, is ${where}`;
    const why = `${grouped(halfDone.length)} of ${total} half done; e.g. ${example}`;
    return { name, verdict: "fail", why };
  }
  const unread = open.filter(({ unanswered }) => unanswered.length > 0);
  if (unread[0] !== undefined) {
    const { id, unanswered, error = "" } = unread[0];
    const example = `id ${id} by ${quotedNames(unanswered)}: ${error.replace(UNREADABLE, "")}`;
    const why = `${grouped(unread.length)} of ${total} could not be read; e.g. ${example}`;
    return { name, verdict: "unknown", why };
  }
  const compared = open.filter(({ shownBy, missedBy }) => shownBy.length + missedBy.length > 1);
  const names = quotedNames(usable.map((read) => read.name));
  if (open.length === 0) return checkRetried(writes, names);
  if (compared.length === 0) return notJudged(name, `${total}, none sent in full and read back`);
  const absent = withFate("absent").length;
  const cut = withFate("cut").length;
  const whole = withFate("whole").length + withFate("doubled").length;
  const fates = `${grouped(whole)} whole, ${grouped(absent)} absent${cut > 0 ? `, ${grouped(cut)} cut between two requests` : ""}`;
  return { name, verdict: "pass", why: `${total}, none half done in ${names}: ${fates}` };
}

/** Retries may get every interrupted write acknowledged. If one is not whole, another check fails. */
function checkRetried(writes: readonly TracedWrite[], names: string): CheckResult {
  const retried = writes.filter(({ attempts }) => attempts.length > 1);
  const isWhole = ({ fate, shownBy }: TracedWrite): boolean =>
    fate === "acknowledged" && shownBy.length > 1;
  if (retried.length === 0 || !retried.every(isWhole))
    return notJudged(name, "every write was acknowledged or refused");
  const why = `${counted(retried.length, "retried write")}, none half done in ${names}`;
  return { name, verdict: "pass", why };
}

/** Names the line that would allow the check. */
function adviceOn(reads: readonly ReadDescription[], usable: number): string {
  const goal = "half-done writes need two reads";
  const byReply = reads.filter(({ by, isLeftOut }) => by === "reply" && !isLeftOut);
  const leftOut = reads.find(({ isLeftOut }) => isLeftOut);
  if (usable >= 2) return `${reads.at(-1)?.at}: add a read that needs the write's last request`;
  if (leftOut !== undefined) return `${goal}: correct "${leftOut.name}" at ${leftOut.at}`;
  const add = 'add a "# @name read-…" for another table or store';
  if (byReply.length === 0) return `${goal}: after ${reads[0]?.at}, ${add}`;
  const lines = byReply.map(({ at }) => at).join(" and ");
  const change = `${goal} that work without the write's reply: read by {{id}} at ${lines}`;
  return reads.length > 1 ? change : `${change}, and ${add}`;
}

/**
 * Atomicity: a write of a request file that was not acknowledged must be whole in all reads, or
 * absent from all. The durability check covers the writes that were acknowledged.
 */
import type { CheckResult } from "../../record/types.ts";
import { keepsEachWrite } from "../requests/answers.ts";
import type { Comparison, Fate } from "../requests/comparison.ts";
import { errorOf, isUnanswered, namesIn, type Reading } from "../requests/readings.ts";
import { describeParts } from "../requests/wording.ts";
import { counted, grouped, quotedNames } from "../shared/wording.ts";
import { notJudged } from "../verdict.ts";
import type { TracedWrite } from "../writes/writes.ts";
import { describeFaultOf, type FaultSpan } from "./interrupted.ts";

const name = "atomicity";
const NAMED_MAX = 12;

function isUsable({ read }: Comparison): boolean {
  return read.by !== "reply" && keepsEachWrite(read);
}

export function canShowHalfDone(comparisons: readonly Comparison[]): boolean {
  const usable = comparisons.filter(isUsable);
  return usable.length >= 2 || usable.some(({ showsParts }) => showsParts);
}

/** @param comparisons one for each read; not empty */
export function checkAtomicity(
  writes: readonly TracedWrite[],
  comparisons: readonly Comparison[],
  faults: readonly FaultSpan[],
): CheckResult {
  const open = writes.filter(({ isAcknowledged }) => !isAcknowledged);
  const total = counted(open.length, "unacknowledged write");
  const halfDone = open.filter(({ fate }) => fate === "half-done");
  const [first] = halfDone;
  if (first !== undefined) {
    const example = `id ${first.id}, ${describeFaultOf(first, faults)}, is ${describeParts(first.readings)}`;
    const why = `${grouped(halfDone.length)} of ${total} half done; e.g. ${example}`;
    return { name, verdict: "fail", why };
  }
  if (!canShowHalfDone(comparisons)) return notJudged(name, adviceOn(comparisons));
  const unread = open.filter(({ readings }) => readings.some(isUnanswered));
  const unanswered = unread[0]?.readings.filter(isUnanswered) ?? [];
  if (unanswered[0] !== undefined) {
    const example = `id ${unread[0]?.id} by ${quotedNames(namesIn(unanswered))}: ${errorOf(unanswered[0])}`;
    const why = `${grouped(unread.length)} of ${total} could not be read; e.g. ${example}`;
    return { name, verdict: "unknown", why };
  }
  const usable = comparisons.filter(isUsable).map(({ read }) => read.name);
  const names = usable.length > NAMED_MAX ? counted(usable.length, "table") : quotedNames(usable);
  if (open.length === 0) return checkRetried(writes, names);
  // A read that follows another is not asked for a write that the other lacks.
  const isChained = ({ fate, readings }: TracedWrite): boolean =>
    fate === "absent" && readings.length > 0 && comparisons.filter(isUsable).length > 1;
  if (!open.some((write) => isCompared(write.readings) || isChained(write)))
    return notJudged(name, `${total}, none sent in full and read back`);
  const why = `${total}, none half done in ${names}: ${describeFates(open)}`;
  return { name, verdict: "pass", why };
}

function describeFates(open: readonly TracedWrite[]): string {
  const having = (...fates: readonly Fate[]): readonly TracedWrite[] =>
    open.filter(({ fate }) => fates.includes(fate));
  const absent = having("absent");
  const undone = absent.filter(({ readings }) => readings.some(({ answer }) => answer.isUndone));
  const cut = having("cut").length;
  const covered = having("covered").length;
  return [
    `${grouped(having("whole", "doubled").length)} whole`,
    `${grouped(absent.length)} absent${undone.length > 0 ? ` (${grouped(undone.length)} undone by the application)` : ""}`,
    ...(cut > 0 ? [`${grouped(cut)} cut between two requests`] : []),
    ...(covered > 0 ? [`${grouped(covered)} checked without their ids`] : []),
  ].join(", ");
}

function isCompared(readings: readonly Reading[]): boolean {
  return readings.length > 1 || readings.some(({ comparison }) => comparison.showsParts);
}

/** Retries may get every interrupted write acknowledged. If one is not whole, another check fails. */
function checkRetried(writes: readonly TracedWrite[], names: string): CheckResult {
  const retried = writes.filter(({ attempts }) => attempts.length > 1);
  const isWhole = ({ fate, readings }: TracedWrite): boolean =>
    fate === "acknowledged" && isCompared(readings);
  if (retried.length === 0 || !retried.every(isWhole))
    return notJudged(name, "every write that arrived was acknowledged");
  const why = `${counted(retried.length, "retried write")}, none half done in ${names}`;
  return { name, verdict: "pass", why };
}

/** Names the line that would allow the check. */
function adviceOn(comparisons: readonly Comparison[]): string {
  const reads = comparisons.map(({ read }) => read);
  const goal = "half-done writes need a reply with several parts, or two reads";
  const byReply = reads.filter(({ by }) => by === "reply");
  const add = 'add a "# @name read-…" for another table or store';
  if (!reads.some(keepsEachWrite)) return "no read follows a single write";
  if (byReply.length === 0) return `${goal}: after ${reads[0]?.at}, ${add}`;
  const lines = byReply.map(({ at }) => at).join(" and ");
  const change = `half-done writes need reads that work without the write's reply: read by {{id}} at ${lines}`;
  return reads.length > 1 ? change : `${change}, and ${add}`;
}

/**
 * Tells the story of each check of a request file that failed: one write with its requests, its
 * time against the fault, what each read returned, and the usual remedy.
 */
import type { ReadDescription } from "../../record/request-details.ts";
import type { QuotedExchange, Story, StoryRead } from "../../record/story.ts";
import type { CheckResult, RunEvent } from "../../record/types.ts";
import { describeParts } from "../durability/atomicity.ts";
import { type Case, casesOf } from "../durability/cases.ts";
import { breaksInvariant } from "../durability/consistency.ts";
import { traceWrites } from "../durability/fates.ts";
import { endedAtOf } from "../durability/loss-age.ts";
import { checkWrites } from "../durability/read-back.ts";
import { aimedValueOf, aimOf, describeAim } from "../native/aimed-crash.ts";
import { filesFindingOf } from "../native/lost-files.ts";
import { finalReadsIn, isMiss, isThere, type Reading } from "../requests/readings.ts";
import { isDeletion, unmetBy } from "../requests/showing.ts";
import type { Operation } from "../shared/operations.ts";
import { counted, grouped } from "../shared/wording.ts";
import { logAround } from "./fault-logs.ts";
import { allowFor, INVARIANT_REMEDY, remedyFor } from "./remedies.ts";
import { survivorFindingOf } from "./survivors.ts";

/** The page lists this many of the other writes. The history has them all. */
const OTHERS_MAX = 20;

/** One for each of these checks that failed. Empty for any other workload. */
export function storiesOf(
  operations: readonly Operation[],
  events: readonly RunEvent[],
  checks: readonly CheckResult[],
): readonly Story[] {
  const reads = finalReadsIn(operations)?.reads;
  const failed = checks.filter(({ verdict }) => verdict === "fail").map(({ name }) => name);
  if (reads === undefined || failed.length === 0) return [];
  const cases = casesOf(traceWrites(operations), operations, events).filter((it) => !it.isAllowed);
  const quoted = new Map(
    operations.flatMap(({ details }) => Object.entries(details?.exchanges ?? {})),
  );
  const files = filesFindingOf(events, checkWrites(operations));
  const ofWrites = (["durability", "atomicity", "duplicates"] as const).flatMap((check) => {
    const own = failed.includes(check) ? cases.filter((it) => it.check === check) : [];
    const told = own.filter(({ write }) => quoted.has(write.id));
    const example = told.find((it) => isAimedAt(it, events)) ?? told[0] ?? own[0];
    if (example === undefined) return [];
    const { write, hit } = example;
    const { sent = [], reads: asked = [] } = quoted.get(write.id) ?? {};
    const others = own.filter((it) => it !== example);
    const allow = allowFor(example, cases, reads, files);
    const wrong = write.readings.find(check === "duplicates" ? isSurplus : isMiss);
    const story: Story = {
      check,
      title: `Write ${write.id} ${stateOf(example)}`,
      at: sent.at(-1)?.at ?? wrong?.read.at ?? "",
      sent,
      timing: timingOf(example) + aimSentenceOf(example, events),
      reads: write.readings.map((reading) => readOf(reading, asked)),
      remedy: remedyFor(example, files, survivorFindingOf(events, hit?.span.from)),
      ...(allow && { allow }),
      otherCount: others.length,
      others: others.slice(0, OTHERS_MAX).map((it) => ({
        id: it.write.id,
        state: stateOf(it),
        timing: timingOf(it),
      })),
      log: hit === undefined ? [] : logAround(hit.span, events),
    };
    return story;
  });
  const broken = reads.find(breaksInvariant);
  return broken && failed.includes("consistency") ? [...ofWrites, ofInvariant(broken)] : ofWrites;
}

function isSurplus({ showing }: Reading): boolean {
  return showing === "more";
}

function stateOf({ check, write }: Case): string {
  if (check === "duplicates") return "is stored more than once";
  if (check === "atomicity") return `is half done: it is ${describeParts(write)}`;
  if (write.readings.some((it) => isThere(it) || it.showing === "part"))
    return `was acknowledged, but is incomplete: it is ${describeParts(write)}`;
  const isUndone = write.readings.some(({ read }) => isDeletion(read));
  return `was acknowledged, and is ${isUndone ? "undone" : "lost"}`;
}

function spanOf(micros: number): string {
  const ms = micros / 1_000;
  return ms < 10_000 ? `${grouped(Math.round(ms))} ms` : `${(ms / 1_000).toFixed(1)} s`;
}

function timingOf({ write: { attempts }, hit }: Case): string {
  const [first] = attempts;
  if (first === undefined || hit === undefined) return "No fault came after it was sent.";
  const { from, fault } = hit.span;
  const which = `fault ${hit.number}, ${fault.fault} of ${fault.target}`;
  if (first.end.kind === "ok" && first.end.at < from)
    return `It was acknowledged ${spanOf(from - first.end.at)} before ${which}.`;
  const sent = `It was sent ${spanOf(Math.max(0, from - first.invokedAt))} before ${which}`;
  const last = attempts.at(-1) ?? first;
  if (last.end.kind !== "ok") return `${sent}.`;
  const what = last === first ? "acknowledged" : "its retry was acknowledged";
  return last.end.at < from
    ? `${sent}.`
    : `${sent}, and ${what} ${spanOf(endedAtOf(last) - from)} after it.`;
}

function isAimedAt({ write, hit }: Case, events: readonly RunEvent[]): boolean {
  return hit !== undefined && aimedValueOf(hit.span.fault, events) === write.id;
}

/** A crash that was aimed at a lone write says nothing about the flushes of any other. */
function aimSentenceOf(example: Case, events: readonly RunEvent[]): string {
  const aim = example.hit && aimOf(example.hit.span.fault, events);
  if (aim === undefined || (aim.isAlone && !isAimedAt(example, events))) return "";
  return ` The crash came ${describeAim(aim)}.`;
}

function findingOf({ showing, read, answer, copies }: Reading): string {
  if (showing === "more") return counted(copies ?? 2, "copy", "copies");
  if (showing === "absent") return isDeletion(read) ? "undone" : "absent";
  if (showing !== "part") return showing === "whole" ? "whole" : "no answer";
  const unmet = answer === undefined ? [] : unmetBy(answer, read);
  return unmet.length === 0 ? "only a part" : `breaks @expect ${unmet.join(" and ")}`;
}

function readOf(reading: Reading, asked: readonly QuotedExchange[]): StoryRead {
  const { read, answer, showing } = reading;
  const { name, at, proof } = read;
  const { request = "", reply = answer?.error ?? `${answer?.status}` } =
    asked.find((exchange) => exchange.name === name) ?? {};
  const usual = proof?.example && { usualReply: proof.example.reply };
  return {
    name,
    at,
    request,
    reply,
    finding: findingOf(reading),
    isWhole: showing === "whole",
    ...usual,
  };
}

function ofInvariant(read: ReadDescription): Story {
  const { atRest, exchange } = read.controls ?? {};
  const reading: Reading = { read, showing: "part", ...(atRest && { answer: atRest }) };
  return {
    check: "consistency",
    title: `The invariant of "${read.name}" held before the faults, and no longer does`,
    at: read.at,
    sent: [],
    reads: [readOf(reading, exchange === undefined ? [] : [exchange])],
    remedy: INVARIANT_REMEDY,
    otherCount: 0,
    others: [],
    log: [],
  };
}

/**
 * Tells the story of each check of a request file that failed: one write with its requests, its
 * time against the fault, what each read returned, and the usual remedy.
 */
import type { QuotedExchange, Story, StoryRead } from "../../record/story.ts";
import type { CheckResult, RunEvent } from "../../record/types.ts";
import { type Case, casesOf } from "../durability/cases.ts";
import { breaksInvariant } from "../durability/consistency.ts";
import { copiesIn } from "../durability/duplicates.ts";
import { endedAtOf } from "../durability/loss-age.ts";
import { checkWrites } from "../durability/read-back.ts";
import { runTotalsOf } from "../durability/run-totals.ts";
import { aimedValueOf, aimOf, describeAim } from "../native/aimed-crash.ts";
import { filesFindingOf, suspectFilesOf } from "../native/lost-files.ts";
import { checkMirror } from "../native/mirror.ts";
import { unmetBy } from "../requests/answers.ts";
import type { Comparison } from "../requests/comparison.ts";
import { errorOf, hasTrace, isDoubled, isMiss, type Reading } from "../requests/readings.ts";
import { describeParts } from "../requests/wording.ts";
import type { Operation } from "../shared/operations.ts";
import { grouped } from "../shared/wording.ts";
import { tableOf } from "../writes/writes.ts";
import { logAround } from "./fault-logs.ts";
import { linesFor } from "./lines.ts";
import { isExplainedBy, REMEDIES, remedyFor } from "./remedies.ts";
import { survivorFindingOf } from "./survivors.ts";
import { storiesOfTotals } from "./totals.ts";

/** A story gives this many differences of each read. */
const DIFFERENCES_MAX = 3;
const TABLES_MAX = 6;
/** The page lists this many of the other writes. The history has them all. */
const OTHERS_MAX = 20;

/** One for each of these checks that failed. Empty for any other workload. */
export function storiesOf(
  operations: readonly Operation[],
  events: readonly RunEvent[],
  checks: readonly CheckResult[],
): readonly Story[] {
  const table = tableOf(operations);
  const failed = checks.filter(({ verdict }) => verdict === "fail").map(({ name }) => name);
  if (table === undefined || failed.length === 0) return [];
  const cases = casesOf(table, events).filter((it) => !it.isAllowed);
  const quoted = new Map(Object.entries(table.exchanges));
  const acknowledged = checkWrites(operations);
  const files = filesFindingOf(events, acknowledged);
  const [unmirrored] = checkMirror(events, acknowledged).warnings;
  const ofWrites = (["durability", "atomicity", "duplicates", "retries"] as const).flatMap(
    (check) => {
      const own = failed.includes(check) ? cases.filter((it) => it.check === check) : [];
      const told = own.filter(({ write }) => quoted.has(write.id));
      const example = told.find((it) => isAimedAt(it, events)) ?? told[0] ?? own[0];
      if (example === undefined) return [];
      const { write, hit } = example;
      const { sent = [], reads: asked = [] } = quoted.get(write.id) ?? {};
      const others = own.filter((it) => it !== example);
      const ofFiles = files && isExplainedBy(files, example) ? files : undefined;
      const wrong = write.readings.find(check === "duplicates" ? isDoubled : isMiss);
      const story: Story = {
        check,
        title: `Write ${write.id} ${stateOf(example)}`,
        at: sent.at(-1)?.at ?? wrong?.read.at ?? "",
        sent,
        timing: timingOf(example) + aimSentenceOf(example, events) + spreadOf(own),
        reads: shownOf(write.readings).map((reading) => readOf(reading, asked)),
        remedy: remedyFor(
          example,
          files,
          survivorFindingOf(events, hit?.span.from ?? write.attempts[0]?.invokedAt),
          unmirrored,
        ),
        ...(ofFiles && { cause: ofFiles.advice }),
        ...linesFor([example, ...others], ofFiles),
        otherCount: others.length,
        others: others.slice(0, OTHERS_MAX).map((it) => ({
          id: it.write.id,
          state: stateOf(it),
          timing: timingOf(it),
        })),
        log: hit === undefined ? [] : logAround(hit.span, events),
      };
      return story;
    },
  );
  const broken = table.comparisons.filter(({ read }) => breaksInvariant(read)).slice(0, 1);
  const totals = runTotalsOf(table, events);
  const suspected = totals?.missing ? suspectFilesOf(events, acknowledged) : undefined;
  const ofTotals = totals === undefined ? [] : storiesOfTotals(totals, table, files ?? suspected);
  return [
    ...ofWrites,
    ...ofTotals.filter(({ check }) => failed.includes(check)),
    ...(failed.includes("consistency") ? broken.flatMap(ofInvariant) : []),
  ];
}

function stateOf({ check, write }: Case): string {
  if (check === "duplicates")
    return write.readings.some((it) => copiesIn(it) > 1)
      ? "is stored more than once"
      : "has further rows";
  if (check === "retries") return "is not stored whole, and every retry of it fails";
  if (check === "atomicity") return `is half done: it is ${describeParts(write.readings)}`;
  if (!write.isAcknowledged) return "has lost a request that was acknowledged";
  if (write.readings.some(hasTrace))
    return `was acknowledged, but is incomplete: it is ${describeParts(write.readings)}`;
  const isUndone = write.readings.some(
    ({ comparison, answer, fate }) => fate === "absent" && !comparison.isAbsent(answer),
  );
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

/** How old the acknowledged writes among these were, so that the user can tell a crash from a cleanup. */
function spreadOf(cases: readonly Case[]): string {
  const ages = cases.map(({ ageMs }) => ageMs ?? Number.POSITIVE_INFINITY);
  if (cases.length < 2 || cases[0]?.check !== "durability") return "";
  const after = ages.filter((ageMs) => !Number.isFinite(ageMs)).length;
  if (after > 0) return ` Of all ${grouped(cases.length)}, no fault came after ${grouped(after)}.`;
  const oldestMs = ages.reduce((oldest, ageMs) => Math.max(oldest, ageMs));
  return ` All ${grouped(cases.length)} were at most ${spanOf(1_000 * oldestMs)} old at a fault.`;
}

/** A store may have hundreds of tables. Those that differ come first. */
function shownOf(readings: readonly Reading[]): readonly Reading[] {
  const tables = readings.filter(({ read, isSilent }) => read.by === "rows" && isSilent !== true);
  const ranked = tables.toSorted(
    (left, right) => Number(left.fate === "whole") - Number(right.fate === "whole"),
  );
  return [...readings.filter(({ read }) => read.by !== "rows"), ...ranked.slice(0, TABLES_MAX)];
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

function findingOf(reading: Reading): string {
  const { fate, read, comparison, answer, isDestroyed } = reading;
  if (fate === "doubled")
    return copiesIn(reading) > 1 ? `${copiesIn(reading)} copies` : "further rows";
  if (fate === "absent") return comparison.isAbsent(answer) ? "absent" : "undone";
  if (fate !== "half-done") return fate === "whole" ? "whole" : "no answer";
  const unmet = unmetBy(answer, read);
  if (unmet.length > 0) return `breaks @expect ${unmet.join(" and ")}`;
  if (isDestroyed) return "unreadable";
  return reading.damage.every(({ kind }) => kind === "changed") ? "different" : "only a part";
}

function sentenceOf(clause: string): string {
  return `${clause.charAt(0).toUpperCase()}${clause.slice(1)}.`;
}

function readOf(reading: Reading, asked: readonly QuotedExchange[]): StoryRead {
  const { name, at } = reading.read;
  const unquoted = reading.fate === "unread" ? errorOf(reading) : "";
  const { request = "", reply = unquoted } = asked.find((it) => it.name === name) ?? {};
  const differences = reading.damage
    .slice(0, DIFFERENCES_MAX)
    .map(({ found, usual }) => `${sentenceOf(found)} ${sentenceOf(usual)}`);
  return {
    name,
    at,
    request,
    reply,
    finding: findingOf(reading),
    isWhole: reading.fate === "whole",
    ...(differences.length > 0 && { differences }),
  };
}

function ofInvariant(comparison: Comparison): readonly Story[] {
  const { read } = comparison;
  const asked = read.notes.exchange === undefined ? [] : [read.notes.exchange];
  return read.controls.atRest.map((answer) => ({
    check: "consistency",
    title: `The invariant of "${read.name}" held before the faults, and no longer does`,
    at: read.at,
    sent: [],
    reads: [readOf({ read, comparison, answer, fate: "half-done", stages: [], damage: [] }, asked)],
    remedy: REMEDIES.invariant,
    otherCount: 0,
    others: [],
    log: [],
  }));
}

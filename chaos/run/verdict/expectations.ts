/**
 * Checks a scenario's `expect` section against the run's record: the number of boots, the alerts,
 * the kind of resync and so on. `sumUpExpectations` combines them into one check.
 */

import type { RawResult } from "../../../harness/check/checker.ts";
import { byTime } from "../../../harness/check/recovery/gaps.ts";
import { firstReturnAfter } from "../../../harness/check/recovery/redundancy-reports.ts";
import { isAnnouncement, resetsIn } from "../../../harness/check/shared/events.ts";
import { COPY_STALE, staleAt } from "../../../harness/record/dr-lag.ts";
import { eventsNamed, type StoredEvent } from "../../../harness/record/events.ts";
import { CONCERNS } from "../../../harness/record/excuse.ts";
import {
  type CheckResult,
  GATE_NAMES,
  type Micros,
  type Recovery,
  type RunEvent,
  type VerdictDocument,
} from "../../../harness/record/types.ts";
import type { BedName } from "../../plan/choices.ts";
import { type Expectations, limitFor } from "../../plan/expectations-schema.ts";
import { isFaultStep } from "../../plan/steps.ts";
import type { Evidence } from "./evidence.ts";
import { compareTime } from "./gates.ts";

/** A fault of the run, in the order of the steps. */
export interface SeenFault {
  readonly target: string;
  readonly at: Micros;
}

export interface ExpectationInput {
  readonly bed: BedName;
  readonly expect: Expectations;
  readonly events: readonly RunEvent[];
  readonly faults: readonly SeenFault[];
  readonly recovery: readonly Recovery[];
  /** Client operations by outcome. */
  readonly operations: VerdictDocument["operations"];
}

/** Fields of `expect` that other checks cover. */
const GATE_FIELDS: readonly string[] = [...GATE_NAMES, "intendedOutage", "violations"];

type Found = Omit<RawResult, "name">;

/** One result for each expectation, so that an excuse for one does not hide another. */
export function checkExpectations(input: ExpectationInput): readonly RawResult[] {
  const { expect, faults } = input;
  if (Object.keys(expect).every((field) => GATE_FIELDS.includes(field))) return [];
  const name = "expectations";
  const [first] = faults;
  if (first === undefined) return [{ name, verdict: "unknown", why: "no fault was injected" }];
  const events = beforeTeardown(input.events);
  const later = events.filter(({ at }) => at >= first.at);
  const { boots, alone, resync, resets } = expect;
  const limitMs = limitFor(expect.interruptionMaxMs, input.bed);
  const { mustNotBoot = [], inResync = [], inJoin = [], mismatches } = expect;
  const instants = [
    ...inResync.map((step) => judgeInstant(faults[step - 1], step, events, RESYNC)),
    ...inJoin.map((step) => judgeInstant(faults[step - 1], step, events, JOIN)),
  ];
  const idle = mustNotBoot.map((step) => judgeIdle(faults[step - 1], step, events));
  const missed = instants.find(isDoubtful);
  // A forbidden boot is a failure even if a fault missed its intended moment.
  if (missed !== undefined) return [{ name, ...(idle.find(isFailed) ?? missed) }];
  const found: readonly Found[] = [
    ...count("boots", boots, () => bootsIn(events, first.at)),
    ...count("standalone hosts", alone, () => aloneIn(later)),
    ...(limitMs === undefined ? [] : [judgeInterruption(input, limitMs)]),
    ...count("sessions reset", resets, () => resetsIn(later)),
    ...judgeUnserved(input),
    ...judgeMismatches(mismatches, later),
    ...(resync === undefined ? [] : [judgeResync(later, resync)]),
    ...(expect.alerts ?? []).map((code) => checkAlert(events, code, first.at)),
    ...idle,
    ...instants,
  ];
  if (found.length === 0) return [{ name, verdict: "pass", why: "" }];
  return found.map((one) => ({ name, ...(isFailed(one) && { concern: "outcome" }), ...one }));
}

/** In a series, the expectations apply from each fault to the next step, but for three. */
export function checkEachFailover(
  input: Omit<ExpectationInput, "faults"> & { readonly faults: Evidence["injected"] },
): readonly RawResult[] {
  const { interruptionMaxMs, alerts, unserved, ...each } = input.expect;
  const during = byTime(beforeTeardown(input.events), ({ at }) => at);
  const announcements = input.events.filter(isAnnouncement);
  const rounds = input.faults.flatMap((fault, index) => {
    if (!isFaultStep(fault.step)) return [];
    const own = during(fault.at, (input.faults[index + 1]?.at ?? Infinity) - 1);
    // A boot that was announced before is not a new one.
    const events = [...announcements.filter(({ at }) => at < fault.at).slice(-1), ...own];
    return [checkExpectations({ ...input, expect: each, faults: [fault], events })];
  });
  const missed = rounds.flatMap((found, index) =>
    found.filter(isDoubtful).map((one) => ({ ...one, why: `failover ${index + 1}: ${one.why}` })),
  );
  const { min = 0, max = 0 } =
    typeof unserved === "object" ? unserved : { min: unserved, max: unserved };
  const total = { min: min * rounds.length, max: max * rounds.length };
  const ofRun = { interruptionMaxMs, alerts, unserved: unserved === undefined ? unserved : total };
  const expect = Object.fromEntries(Object.entries(ofRun).filter(([, it]) => it !== undefined));
  const shown = missed.length > 0 ? missed : (rounds.at(-1) ?? []);
  return [...shown, ...checkExpectations({ ...input, expect })];
}

/** The failure that is hardest to excuse stands for all. */
export function sumUpExpectations(parts: readonly CheckResult[]): readonly CheckResult[] {
  const ranked = CONCERNS.flatMap((wanted) => parts.filter(({ concern }) => concern === wanted));
  const worst = ranked.find(isFailed) ?? [...ranked, ...parts].find(isDoubtful);
  if (worst !== undefined) return [worst];
  const why = parts.map((part) => part.why).join("; ");
  return parts
    .slice(0, 1)
    .map((first) => (first.isSkipped ? first : { name: first.name, verdict: "pass", why }));
}

/** Excludes the teardown, in which the host that is killed last may go standalone. */
function beforeTeardown(events: readonly RunEvent[]): readonly RunEvent[] {
  const end = events.find(({ source, what }) => source === "harness" && what === "teardown");
  return end === undefined ? events : events.filter(({ at }) => at < end.at);
}

function isFailed({ verdict }: Found): boolean {
  return verdict === "fail";
}

function isDoubtful({ verdict }: Found): boolean {
  return verdict !== "pass";
}

function count(what: string, expected: Expectations["boots"], measure: () => number): Found[] {
  if (expected === undefined) return [];
  const found = measure();
  const { min, max } = typeof expected === "number" ? { min: expected, max: expected } : expected;
  const wanted = min === max ? `${min}` : `${min} to ${max}`;
  const why = `${found} ${what}, expected ${wanted}`;
  return [{ verdict: found >= min && found <= max ? "pass" : "fail", why }];
}

/**
 * Boots that a host first announced to the switches, as ready for clients, after the first fault.
 */
function bootsIn(events: readonly RunEvent[], since: Micros): number {
  const boots = (isMeant: (at: Micros) => boolean): ReadonlySet<unknown> =>
    new Set(
      events.filter((event) => isAnnouncement(event) && isMeant(event.at)).map(({ boot }) => boot),
    );
  const before = boots((at) => at < since);
  return [...boots((at) => at >= since)].filter((boot) => !before.has(boot)).length;
}

/** Counts the hosts that persisted (event `page`) permission to run standalone (`sole`). */
function aloneIn(events: readonly RunEvent[]): number {
  const alone = events.filter((event) => event.what === "page" && event.right === "sole");
  return new Set(alone.map(({ source }) => source)).size;
}

function judgeUnserved({ expect: { unserved }, operations }: ExpectationInput): Found[] {
  const failed = operations.fail + operations.info;
  const excess = failed - (typeof unserved === "object" ? unserved.max : (unserved ?? 0));
  const found = count("failed or indeterminate operations", unserved, () => failed);
  return found.map((one) => ({ ...one, part: "unserved", excess }));
}

function checkAlert(events: readonly RunEvent[], code: string, from: Micros): Found {
  const isRaised =
    code === COPY_STALE
      ? staleAt(events, from, events.at(-1)?.at ?? from) !== null
      : eventsNamed(events, "alert").some((alert) => alert.at >= from && alert.code === code);
  return isRaised
    ? { verdict: "pass", why: `alert ${code} was raised` }
    : { verdict: "fail", why: `no alert ${code} was raised` };
}

/** Too few mismatches mean that a fault had no effect. Too many mean that the VMs' data differs. */
function judgeMismatches(expected: Expectations["boots"], events: readonly RunEvent[]): Found[] {
  const seen = eventsNamed(events, "alert").filter(({ code }) => code === "machines-differ").length;
  const most = typeof expected === "object" ? expected.max : (expected ?? 0);
  const concern = seen > most ? "data" : "outcome";
  return count("lockstep mismatches", expected, () => seen).map((found) => ({ ...found, concern }));
}

function judgeInterruption({ recovery }: ExpectationInput, limitMs: number): Found {
  const { verdict, value, why } = compareTime("maxDowntimeMs", recovery, limitMs);
  if (verdict !== "fail") return { verdict, why };
  return { verdict, why, concern: "time", part: "interruption", excess: (value ?? 0) - limitMs };
}

function judgeResync(events: readonly RunEvent[], kind: "delta" | "full"): Found {
  const done = eventsNamed(events, "resync").filter(({ state }) => state === "done");
  if (done.length === 0) return { verdict: "fail", why: `no ${kind} resync completed` };
  const others = done.filter((event) => isFullAtFirst(event, events) !== (kind === "full"));
  const why = `${done.length} resyncs completed, ${done.length - others.length} of them ${kind}`;
  return { verdict: others.length === 0 ? "pass" : "fail", why };
}

/** An interrupted full resync continues as a delta. */
function isFullAtFirst(end: StoredEvent<"resync">, events: readonly RunEvent[]): boolean {
  if (end.isFull === true) return true;
  const before = eventsNamed(events, "resync").filter((event) => event.source === end.source);
  const earlier = before.slice(0, before.indexOf(end)).toReversed();
  const last = earlier.find(({ state }) => state === "done" || state === "interrupted");
  return last?.state === "interrupted" && isFullAtFirst(last, events);
}

/** Checks that a step's target boots no VM between the fault and the return of redundancy. */
function judgeIdle(fault: SeenFault | undefined, step: number, events: readonly RunEvent[]): Found {
  if (fault === undefined) return { verdict: "unknown", why: `step ${step} did not run` };
  const { target, at } = fault;
  const until = firstReturnAfter(at, events);
  const boot = events.find((event) => {
    const isInside = event.at >= at && event.at <= until && event.source === `host ${target}`;
    return isInside && event.what === "vm" && BOOTING.includes(String(event.state));
  });
  if (boot === undefined)
    return { verdict: "pass", why: `${target} did not boot the VM after step ${step}` };
  const when = (boot.at / 1_000).toFixed(3);
  const why = `${target} started the VM at ${when} ms, which is forbidden after step ${step}`;
  return { verdict: "fail", concern: "data", why };
}

export const TO_HIT_A_RESYNC =
  "A resync of few blocks lasts only milliseconds: keep the host away for longer, or slow the copy with `policy: { resyncKBps: 100 }` in the topology";

const RESYNC = { what: "resync", inside: ["started", "progress"] } as const;
const JOIN = { what: "lockstep", inside: ["joining"] } as const;

/**
 * Checks that a fault hit during a resync or a lockstep join. One that missed proves nothing, so
 * the result is `unknown` and its effects are not a failure.
 */
function judgeInstant(
  fault: SeenFault | undefined,
  step: number,
  events: readonly RunEvent[],
  { what, inside }: typeof RESYNC | typeof JOIN,
): Found {
  if (fault === undefined) return { verdict: "unknown", why: `step ${step} did not run` };
  const words = eventsNamed(events, what).filter((event) => event.at <= fault.at);
  const last = words.toSorted((left, right) => left.at - right.at).at(-1);
  const state = last === undefined ? "not started" : String(last.state);
  const isInside = inside.some((word) => word === state);
  const advice = !isInside && what === "resync" && last !== undefined ? `. ${TO_HIT_A_RESYNC}` : "";
  return {
    verdict: isInside ? "pass" : "unknown",
    why: `the ${what} was ${state} at step ${step}${advice}`,
  };
}

const BOOTING = ["booting", "ready", "announced"];

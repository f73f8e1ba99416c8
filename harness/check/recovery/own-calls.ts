/**
 * Computes the figures of a suite's own calls. Unlike the probe, they follow no timetable, so a time
 * in which the client wanted nothing is no gap.
 */
import type { CallPeriod, OwnCalls } from "../../record/own-calls.ts";
import type { Micros, RunEvent } from "../../record/types.ts";
import { faultsOf, healedAt } from "../shared/events.ts";
import { commonestFirst, percentile, summarize } from "../shared/stats.ts";
import { type Gap, lengthOf } from "./gaps.ts";
import { PROBE_DEADLINE_US } from "./latency.ts";
import { lengthOutside, pausesIn } from "./pauses.ts";

/** On the run clock. An unanswered call lasts to the end of the measurement. */
export interface TimedCall extends Gap {
  readonly end: "ok" | "failed" | "unanswered";
  readonly error?: string;
}

const ERRORS_MAX = 5;
/** Bounds the number of periods, however many calls there are. */
const SLOTS = 200;

export function ownCallFigures(calls: readonly TimedCall[], events: readonly RunEvent[]): OwnCalls {
  const pauses = pausesIn(events);
  const msOf = (span: Gap): number => lengthOutside(span, pauses) / 1_000;
  const faults = faultsOf(events).map((fault) => ({ from: fault.at, to: healedAt(fault, events) }));
  const affected = calls.filter(({ to }) => to >= (faults[0]?.from ?? 0));
  const served = affected.filter(
    (call) => call.end === "ok" && msOf(call) <= PROBE_DEADLINE_US / 1_000,
  );
  const tails = faults.flatMap((fault) => {
    // A call that fails at once would hide the slow ones.
    const during = calls.filter(
      ({ from, to, end }) => end !== "failed" && to >= fault.from && from <= fault.to,
    );
    return percentile(during.map(msOf), 0.99) ?? [];
  });
  const count = (wanted: TimedCall["end"]): number =>
    calls.filter(({ end }) => end === wanted).length;
  const unmeasured = faultsOf(events).find(({ at }) => !reaches(calls, at));
  const errors = commonestFirst(calls.flatMap(({ error }) => error ?? [])).slice(0, ERRORS_MAX);
  return {
    ok: count("ok"),
    failed: count("failed"),
    unanswered: count("unanswered"),
    errors: errors.map(([message, times]) => ({ message, count: times })),
    latencyMs: summarize(calls.map(msOf)),
    longestGapMs: affected.length === 0 ? null : longestGap(affected, msOf),
    faultP99Ms: percentile(tails, 1),
    availability: affected.length === 0 ? null : served.length / affected.length,
    ...(unmeasured && { stoppedBefore: `${unmeasured.fault} of ${unmeasured.target}` }),
  };
}

/**
 * Whether any call shows what a fault at this time did to the client. A call that was in flight
 * and succeeded as quickly as those before may have been served before the fault took effect.
 */
function reaches(calls: readonly TimedCall[], at: Micros): boolean {
  if (calls.some(({ from }) => from >= at)) return true;
  const earlier = calls.filter(({ to, end }) => to < at && end === "ok");
  const usualUs = percentile(earlier.map(lengthOf), 0.99) ?? 0;
  return calls.some((call) => call.to >= at && (call.end !== "ok" || call.to - at > usualUs));
}

/**
 * A gap runs from a call to the next success of any call. The service may have been back during the
 * client's longest pause in it. As for the probe, one call's wait counts even while others succeed.
 */
function longestGap(
  calls: readonly TimedCall[],
  msOf: (span: Gap) => number,
): OwnCalls["longestGapMs"] {
  const moments = calls
    .flatMap(({ from, to, end }) => [
      { at: from, kind: "start" },
      { at: to, kind: end },
    ])
    .sort((left, right) => left.at - right.at);
  let atLeast = percentile(calls.map(msOf), 1) ?? 0;
  let atMost = atLeast;
  let inFlight = 0;
  let waitingSince: number | null = null;
  let lastEnd = 0;
  let pauseMs = 0;
  for (const { at, kind } of moments) {
    if (kind === "start") {
      if (waitingSince !== null && inFlight === 0)
        pauseMs = Math.max(pauseMs, msOf({ from: lastEnd, to: at }));
      waitingSince ??= at;
      inFlight += 1;
      continue;
    }
    inFlight -= 1;
    lastEnd = at;
    const gapMs = msOf({ from: waitingSince ?? at, to: at });
    atLeast = Math.max(atLeast, gapMs - pauseMs);
    atMost = Math.max(atMost, gapMs);
    if (kind !== "ok") continue;
    waitingSince = inFlight > 0 ? at : null;
    pauseMs = 0;
  }
  return { atLeast, atMost: waitingSince === null ? atMost : null };
}

/** For the timeline. A time without calls has no period. */
export function callPeriods(calls: readonly TimedCall[]): readonly CallPeriod[] {
  const start = calls.reduce((first, { from }) => Math.min(first, from), Infinity);
  const end = calls.reduce((last, { to }) => Math.max(last, to), start);
  const slotUs = Math.floor((end - start) / SLOTS) + 1;
  const slotOf = (at: number): number => Math.floor((at - start) / slotUs);
  const states = new Array<CallPeriod["state"] | null>(SLOTS).fill(null);
  for (const { from, to } of calls) states.fill("waiting", slotOf(from), slotOf(to) + 1);
  for (const outcome of ["ok", "failed"] as const) {
    for (const { from, to } of calls.filter((call) => call.end === outcome)) {
      // A quick call that straddles two slots has not waited.
      states.fill(outcome, slotOf(to - from < slotUs ? from : to), slotOf(to) + 1);
    }
  }
  const periods: CallPeriod[] = [];
  for (const [slot, state] of states.entries()) {
    if (state === null) continue;
    const from = start + slot * slotUs;
    const continued = states[slot - 1] === state ? periods.pop() : undefined;
    periods.push({ from: continued?.from ?? from, to: from + slotUs, state });
  }
  return periods;
}

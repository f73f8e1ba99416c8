/** Places a failure in time, so that excuses.ts can hold a cause's spans against it. */

import { withSkippedSlots } from "../../../harness/check/clients/held-slots.ts";
import { isAboutOutage } from "../../../harness/check/concerns.ts";
import { type Gap, lengthOf, longestOf } from "../../../harness/check/recovery/gaps.ts";
import { PROBE_DEADLINE_US } from "../../../harness/check/recovery/latency.ts";
import { lengthOutside, pausesIn } from "../../../harness/check/recovery/pauses.ts";
import { faultsOf } from "../../../harness/check/shared/events.ts";
import type { Span, Timeline } from "../../../harness/check/timeline/timeline.ts";
import { eventsNamed } from "../../../harness/record/events.ts";
import type { Concern } from "../../../harness/record/excuse.ts";
import type { CheckResult, GateResult, Micros } from "../../../harness/record/types.ts";
import { groupBy } from "../../../reports/model/lists.ts";
import { limitFor } from "../../plan/expectations-schema.ts";
import type { Evidence } from "./evidence.ts";
import type { Facts } from "./facts.ts";
import { compareTime } from "./gates.ts";

/** The facts are absent for the checks that cover several VMs at once. */
export interface Measured extends Evidence, Partial<Pick<Facts, "figures" | "all" | "operations">> {
  readonly timeline: Timeline;
}

/** The period in which a failure arose, and how much of it a disturbance must account for. */
export interface Miss extends Gap {
  readonly excessUs: Micros;
  /** In place of that: the requests that missed, and how many of them were too many. */
  readonly requests?: { readonly missed: readonly Miss[]; readonly excess: number };
}

export interface MissedLimit extends Pick<GateResult, "gate" | "value" | "limit"> {
  /** The value is a median, which only a disturbance of most of the time can move. */
  readonly isMedian?: boolean;
}

/** Whether the spans take up as much of the miss's period as was missed by, or all of it. */
export function accountsFor(
  spans: readonly Span[],
  { from, to, excessUs, requests }: Miss,
): boolean {
  if (requests !== undefined)
    return requests.missed.filter((miss) => accountsFor(spans, miss)).length >= requests.excess;
  const inside = spans
    .filter((span) => span.from < to && span.to > from)
    .sort((left, right) => left.from - right.from);
  let coveredUs = 0;
  let reached = from;
  for (const span of inside) {
    const end = Math.min(span.to, to);
    if (end <= reached) continue;
    coveredUs += (span.share ?? 1) * (end - Math.max(span.from, reached));
    reached = end;
  }
  return inside.length > 0 && coveredUs >= Math.min(excessUs, to - from);
}

/** Never empty. */
export function missesOf(
  result: CheckResult | MissedLimit,
  concern: Concern,
  run: Measured,
): readonly Miss[] {
  if ("gate" in result) return missesOfGate(result, run);
  const { plan, events, figures } = run;
  if (result.name === "convergence") {
    const lateMs = eventsNamed(events, "converged")[0]?.lateAfterMs;
    const wait = finalWait(run);
    return [
      lateMs === undefined
        ? mostOf(wait)
        : { ...wait, excessUs: 1_000 * (lateMs - plan.deadlineMs) },
    ];
  }
  const exits = concern === "exits" ? exitsBehind(result, run) : [];
  if (exits.length > 0) return exits;
  // One failover more, at any time, changes the roles and the counts.
  if (concern !== "time") return [{ from: 0, to: faultPhase(run).to, excessUs: 0 }];
  const limit = limitFor(plan.expect.interruptionMaxMs, plan.bed);
  if (result.name === "expectations" && limit !== undefined) {
    const { value } = compareTime("maxDowntimeMs", figures?.recovery ?? [], limit);
    return missesOfGate({ gate: "maxDowntimeMs", value, limit }, run);
  }
  const wait = finalWait(run);
  const outage = (isAboutOutage(result) ? longestOf(silencesIn(run)) : null) ?? wait;
  // The plan's own faults account for the part of an outage before their end.
  return [
    mostOf(outage.to === wait.to ? { ...wait, from: Math.max(outage.from, wait.from) } : outage),
  ];
}

function missesOfGate(
  { gate, value, limit, isMedian }: MissedLimit,
  run: Measured,
): readonly Miss[] {
  if (value === null) return [mostOf(finalWait(run))];
  const phase = faultPhase(run);
  if (isMedian) return [mostOf(phase)];
  if (gate === "minAvailability") return [unservedIn(phase, limit - value, run)];
  if (gate === "maxDivergenceBlocks") {
    // The curve begins before the first fault, and grows with the time that the copies are apart.
    const apartUs = 1_000 * (run.figures?.divergence.durationMs ?? 0);
    return [{ from: 0, to: phase.to, excessUs: (1 - limit / value) * apartUs }];
  }
  const excessUs = 1_000 * (value - limit);
  if (gate === "maxRedundancyMs") {
    const to = Math.min(phase.to, (run.injected.at(-1)?.at ?? 0) + 1_000 * value);
    return [{ ...phase, to, excessUs }];
  }
  const pauses = pausesIn(run.events);
  // Writes that are refused during a silence have no latency, so it may exceed the value.
  const longestUs = gate === "maxWriteLatencyMs" ? 1_000 * value : Number.POSITIVE_INFINITY;
  const tooLong = silencesIn(run)
    .map((gap) => ({
      ...gap,
      excessUs: Math.min(lengthOutside(gap, pauses), longestUs) - 1_000 * limit,
    }))
    .filter((miss) => miss.excessUs > 0);
  const slow = gate === "maxWriteLatencyMs" ? fastestOver(longestUs, phase, run) : undefined;
  return [{ ...(slow ?? phase), excessUs }, ...tooLong];
}

/** The waits of the probe's operations that were sent in this period, in order. */
function waitsIn(
  period: Gap,
  { operations = [], plan }: Measured,
): (Gap & { readonly isOk: boolean })[] {
  return withSkippedSlots(operations, 1_000 * plan.workload.probePeriodMs)
    .filter(
      ({ role, invokedAt }) =>
        role === "probe" && invokedAt >= period.from && invokedAt <= period.to,
    )
    .map(({ invokedAt: from, end, abandonedAt = from }) => {
      return { from, to: end.kind === "info" ? abandonedAt : end.at, isOk: end.kind === "ok" };
    });
}

/** A late request missed by its lateness. One that failed promptly stands for the time until the next. */
function unservedIn(phase: Gap, shortfall: number, run: Measured): Miss {
  const waits = waitsIn(phase, run);
  const missed = waits.flatMap((wait, index): Miss | [] => {
    const excessUs = lengthOf(wait) - PROBE_DEADLINE_US;
    if (wait.isOk) return excessUs > 0 ? { ...wait, excessUs } : [];
    return mostOf({ ...wait, to: Math.max(wait.to + 1, waits[index + 1]?.from ?? 0) });
  });
  const excess = Math.min(missed.length, shortfall * waits.length);
  const miss = { ...phase, excessUs: shortfall * lengthOf(phase) };
  return missed.length === 0 ? miss : { ...miss, requests: { missed, excess } };
}

/** The wait that sets a percentile of this latency. */
function fastestOver(latencyUs: Micros, phase: Gap, run: Measured): Gap | undefined {
  const slow = waitsIn(phase, run).filter((wait) => lengthOf(wait) >= Math.round(latencyUs));
  return slow.sort((left, right) => lengthOf(left) - lengthOf(right))[0];
}

/** The moment before each unexpected exit, or before the last crash of each crash loop. */
function exitsBehind({ name }: CheckResult, { events }: Evidence): readonly Miss[] {
  const all = eventsNamed(events, "exit");
  const lastCrashes = eventsNamed(events, "stability")
    .flatMap(({ crashing = [] }) => crashing)
    .flatMap(({ service }) => all.findLast(({ process }) => process === service) ?? []);
  const exits = name === "stability" ? lastCrashes : all.filter(({ expected }) => !expected);
  return exits.map(({ at }) => ({ from: at - 1, to: at, excessUs: 0 }));
}

/** A wait that never ended has no excess. The disturbance must then outweigh the undisturbed time. */
function mostOf(wait: Gap): Miss {
  return { ...wait, excessUs: lengthOf(wait) / 2 };
}

function faultPhase({ events, watchedTo }: Evidence): Gap {
  return { from: faultsOf(events)[0]?.at ?? 0, to: watchedTo ?? Number.POSITIVE_INFINITY };
}

/** From the last injection or heal to the end of the measurement. */
function finalWait(run: Evidence): Gap {
  const { to } = faultPhase(run);
  return { from: eventsNamed(run.events, "fault").findLast(({ at }) => at < to)?.at ?? 0, to };
}

/** The times between the replies to each site's probe, in the fault phase. */
function silencesIn(run: Measured): readonly Gap[] {
  const { from, to } = faultPhase(run);
  const probes = (run.operations ?? []).filter(({ role }) => role === "probe");
  return [...groupBy(probes, ({ site }) => site ?? "").values()].flatMap((sent) => {
    const replies = sent
      .flatMap(({ end }) => (end.kind === "ok" && end.at > from && end.at < to ? end.at : []))
      .sort((left, right) => left - right);
    return [from, ...replies].map((at, index) => ({ from: at, to: replies[index] ?? to }));
  });
}

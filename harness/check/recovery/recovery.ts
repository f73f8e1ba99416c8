/**
 * Measures downtime as clients saw it: the longest gap between acknowledged probe operations, or one
 * client's longest wait. A write that was acknowledged and later lost still counts as served, since
 * the loss says nothing about when the service was down. The durability check reports it.
 *
 * Each site has a probe, and a slot is one of its scheduled writes. The baseline (`calm`) is the
 * load before the first fault. The resolution is the measurement uncertainty of a downtime.
 */

import { eventsNamed } from "../../record/events.ts";
import type { CheckResult, HistoryLine, Micros, Recovery, RunEvent } from "../../record/types.ts";
import { withSkippedSlots } from "../clients/held-slots.ts";
import { type AcknowledgedWrite, checkWrites } from "../durability/read-back.ts";
import { type FaultInstant, faultsOf, healedAt } from "../shared/events.ts";
import { type Operation, phaseStart } from "../shared/operations.ts";
import { type Summary, summarize as summaryOf } from "../shared/stats.ts";
import { applicationMeter } from "./application.ts";
import { hasServicesInFront, rebootsIn, ruleBrokenByReply } from "./boots.ts";
import { downtimeOf, tallyOf } from "./downtime.ts";
import { byTime, type During, type Gap, lengthOf } from "./gaps.ts";
import { latencyMeter, PROBE_DEADLINE_US } from "./latency.ts";
import { allowForPauses, lengthOutside, stopsIn } from "./pauses.ts";
import { type FaultEffect, type RedundancyFigures, redundancyMeter } from "./redundancy.ts";
import { type Lag, spacingIn, worstLag } from "./resolution.ts";
import {
  baselineOf,
  GAP_FACTOR,
  observerOf,
  type Probed,
  probesOf,
  type SiteProbe,
} from "./site-probes.ts";
import { NO_STAGES, recoveryEvents, ruleBrokenByStages, stagesOf } from "./stages.ts";

type Shares = Pick<Recovery, "pairMs" | "emulatorMs">;

export interface RecoveryOptions {
  /** End of the measurement. If null, it ends with the last probe. */
  readonly convergedAt: Micros | null;
  /** Period of the probe's timetable. Unit: microseconds. Default 2,000. */
  readonly probePeriodUs?: number;
  /** How long the probe waited for a reply. Default 2,000. */
  readonly timeoutMs?: number | undefined;
  /** The plan's faults are inside the budget, so the service must come back. Default true. */
  readonly isServiceRequired?: boolean;
  /** Availability includes the requests that the first fault cut off. Default false. */
  readonly countsCutOff?: boolean;
  /** The probe sends the user's requests. Unless the record says where, that may be any service. */
  readonly hasOwnRequests?: boolean;
  /** Each fault was injected after the recovery from the one before, so they share no gap. */
  readonly areSeparate?: boolean;
  /** Divides a downtime among its owners, given the period from its fault to its end. */
  readonly sharesOf?: ((period: Gap, downtimeUs: Micros) => Shares) | undefined;
  /** Default: each fault is one failure, which lasts until it is healed. */
  readonly effectOf?: (fault: FaultInstant) => FaultEffect;
}

export interface RecoveryFigures {
  readonly check: CheckResult;
  /** One entry per injected fault and site with a probe, in the order of the faults' instants. */
  readonly recovery: readonly Recovery[];
  /** Share of probes served within their deadline, from the first fault to the end of its phase. */
  readonly availability: number | null;
  /** The period that `availability` covers, less the probe's stops; null without a fault. */
  readonly availabilityOverMs: number | null;
  /** The longest baseline gap between acknowledgements; at least the probe period. */
  readonly calmGapMs: number;
  /** Latency of acknowledged probe writes in the baseline. */
  readonly calmWriteMs: Summary;
}

/** Downtime is unknown if its resolution is worse than this and than a share of the downtime. */
export const RESOLUTION_MAX_MS = 25;
const RESOLUTION_MAX_SHARE = 0.1;

export function checkRecovery(
  record: {
    readonly lines: readonly HistoryLine[];
    readonly operations: readonly Operation[];
    readonly events: readonly RunEvent[];
    /** Outcomes of the acknowledged writes. Default: computed from the operations. */
    readonly writes?: readonly AcknowledgedWrite[];
  },
  options: RecoveryOptions,
): RecoveryFigures {
  const { lines, operations, events } = record;
  const faults = faultsOf(events);
  const probing = operations.filter(({ role }) => role === "probe");
  const period = options.probePeriodUs ?? 2_000;
  const isIndirect = hasServicesInFront(events, options.hasOwnRequests === true);
  const probes = probesOf(lines, operations, events, period, isIndirect ? [] : rebootsIn(events));
  const faultPhaseEnd =
    options.convergedAt ?? phaseStart(lines, "final-reads") ?? lastInstant(lines);
  const periods = {
    baselineAt: baselineOf(lines).from,
    faultsAt: faults.map(({ at }) => at),
    until: faultPhaseEnd,
    ...(options.timeoutMs === undefined ? {} : { timeoutUs: options.timeoutMs * 1_000 }),
  };
  const shared = {
    period,
    sharesOf: options.sharesOf,
    events: byTime(recoveryEvents(events), ({ at }) => at),
    lags: byTime(
      lines.filter((line) => line.type === "lag"),
      ({ at }) => at,
    ),
  };
  const injections = eventsNamed(events, "fault");
  const redundancyOf = redundancyMeter(events, options.convergedAt ?? Infinity, options.effectOf);
  const ofApplication = applicationMeter(lines, events);
  const meters = probes.map((probe) => ({
    probe,
    observe: observerOf(probe, faults[0]?.at ?? 0, options),
    latencyAround: latencyMeter({ sent: probe.sent, givenUp: probe.givenUp, ...periods }),
  }));
  const recovery = faults.flatMap((fault, index) => {
    const next = faults[index + 1]?.at ?? Number.POSITIVE_INFINITY;
    const span = { at: fault.at, healedAt: healedAt(fault, injections) };
    const redundancy = redundancyOf(fault, next);
    return meters.map(({ probe, observe, latencyAround }): Recovery => {
      const { site } = probe;
      const entry = recoverFrom(fault, { ...observe(fault.at, next), ...shared, redundancy });
      const writeLatencyMs = latencyAround(span);
      const bounded = allowForPauses(entry, { from: fault.at, to: next }, probe.pauses);
      const more = { writeLatencyMs, ...ofApplication(bounded, fault.at, next) };
      return Object.assign(bounded, more, site === null ? {} : { site });
    });
  });
  const firstAt = faults[0]?.at;
  const acks = probing.filter(({ end }) => end.kind === "ok").length;
  const writes = record.writes ?? checkWrites(operations);
  return {
    check: summarize({
      recovery,
      probes,
      acks,
      forgotten: forgottenAfter(faults, writes),
      options,
    }),
    recovery,
    availability: availabilityOf(probes, firstAt, faultPhaseEnd, options),
    availabilityOverMs:
      firstAt === undefined
        ? null
        : lengthOutside({ from: firstAt, to: faultPhaseEnd }, stopsIn(events)) / 1_000,
    calmGapMs: Math.max(...probes.map((probe) => probe.baselineLongest)) / 1_000,
    calmWriteMs: baselineLatency(probing, baselineOf(lines)),
  };
}

function baselineLatency(probing: readonly Operation[], { from, to }: Gap): Summary {
  return summaryOf(
    probing.flatMap(({ invokedAt, end, details: { readUs = 0 } = {} }) =>
      end.kind === "ok" && invokedAt >= from && invokedAt < to
        ? (end.at - invokedAt - readUs) / 1_000
        : [],
    ),
  );
}

interface Observed extends Probed, Pick<RecoveryOptions, "sharesOf"> {
  readonly period: number;
  readonly lags: During<Lag>;
  readonly events: During<RunEvent>;
  readonly redundancy: RedundancyFigures;
}

function recoverFrom(fault: FaultInstant, observed: Observed): Recovery {
  const named = { fault: fault.fault, target: fault.target };
  const { open, window, redundancy } = observed;
  const openUs = open?.to === window.until ? lengthOf(open) : 0;
  const isOverdue = !observed.isInPace && openUs > GAP_FACTOR * observed.baselineLongest;
  const isDown = isOverdue || (openUs > 0 && observed.keepsFailing);
  const isStalled =
    observed.openWaitUs > GAP_FACTOR * Math.max(observed.baselineLongest, observed.baselineWait);
  const silentUs = Math.max(isDown ? openUs : 0, isStalled ? observed.openWaitUs : 0);
  const silence = silentUs === 0 ? {} : { silentMs: silentUs / 1_000 };
  const gaps = open === null ? observed.gaps : [...observed.gaps, open];
  const paced = gaps.map(({ from, to }) => ({ from, to, pauseUs: observed.period }));
  const downtime = downtimeOf(tallyOf(paced), observed.waits, observed.baselineWait);
  const isOpenLongest = open !== null && downtime?.gap === paced.at(-1);
  const unknown = { interruptionMs: null, measuredMs: null, resolutionMs: null, ...silence };
  const unmeasured = {
    ...named,
    ...unknown,
    stages: NO_STAGES,
    ...redundancy,
    otherGaps: [],
    writeLatencyMs: null,
  };
  if (downtime === null || (isOpenLongest && (isDown || observed.gaps.length === 0)))
    return unmeasured;
  const longest = downtime.span;
  const measuredMs = lengthOf(longest) / 1_000;
  const from = Math.min(longest.from, fault.at);
  const stages = stagesOf(longest, fault, observed.events(from, longest.to));
  const brokenRule =
    ruleBrokenIn({ from, to: Math.max(longest.to, window.next) }, observed) ??
    ruleBrokenByStages(stages, measuredMs);
  if (brokenRule !== null) return { ...unmeasured, brokenRule };
  const lagMs = worstLag(longest, observed.lags) / 1_000;
  const spacingMs = Math.max(observed.period, spacingIn(longest, observed.sent)) / 1_000;
  const resolutionMs = Math.max(spacingMs, lagMs);
  // The spacing of a slow probe is a known error. Late timers may have caused the gap itself.
  const isCoarse =
    lagMs > Math.max(RESOLUTION_MAX_MS, RESOLUTION_MAX_SHARE * measuredMs, spacingMs);
  return {
    ...named,
    interruptionMs: isCoarse || silentUs > 0 ? null : measuredMs,
    measuredMs,
    resolutionMs,
    ...silence,
    ...observed.sharesOf?.({ from: fault.at, to: longest.to }, lengthOf(longest)),
    stages,
    ...redundancy,
    writeLatencyMs: null,
    otherGaps: observed.gaps
      .filter((gap) => gap.to <= longest.from || gap.from >= longest.to)
      .filter((gap) => lengthOf(gap) > GAP_FACTOR * observed.baselineLongest)
      .map((gap) => ({ atMs: gap.from / 1_000, gapMs: lengthOf(gap) / 1_000 })),
  };
}

function ruleBrokenIn(period: Gap, { duringBoots, linkDelayUs, lags }: Observed): string | null {
  for (const { at, boot } of duringBoots) {
    if (at < period.from || at > period.to) continue;
    const lagUs = worstLag({ from: boot.silentFrom, to: at }, lags);
    const rule = ruleBrokenByReply(at, boot, linkDelayUs + lagUs);
    if (rule !== null) return rule;
  }
  return null;
}

function availabilityOf(
  probes: readonly SiteProbe[],
  from: Micros | undefined,
  to: Micros,
  { countsCutOff = false, probePeriodUs = 0 }: RecoveryOptions,
): number | null {
  if (from === undefined) return null;
  const slots = probes.flatMap(({ sent, givenUp }) =>
    withSkippedSlots(sent, probePeriodUs).filter(({ op, invokedAt, end }) => {
      const endedAt = end.kind === "info" ? (givenUp.get(op) ?? 0) : end.at;
      return invokedAt >= from
        ? invokedAt <= to
        : countsCutOff && end.kind !== "ok" && endedAt >= from;
    }),
  );
  const served = slots.filter(
    ({ invokedAt, end }) => end.kind === "ok" && end.at - invokedAt <= PROBE_DEADLINE_US,
  );
  return slots.length === 0 ? null : served.length / slots.length;
}

/** Counts the probe writes lost after the last fault, unless one survived. */
function forgottenAfter(
  faults: readonly FaultInstant[],
  writes: readonly AcknowledgedWrite[],
): number {
  const lastAt = faults.at(-1)?.at ?? Number.POSITIVE_INFINITY;
  const outcomes = writes.flatMap(({ operation, outcome }) =>
    operation.role === "probe" && operation.invokedAt > lastAt ? outcome.kind : [],
  );
  const isAllLost = outcomes.every((kind) => kind === "lost");
  return isAllLost ? outcomes.length : 0;
}

function summarize(found: {
  readonly recovery: readonly Recovery[];
  readonly probes: readonly SiteProbe[];
  readonly acks: number;
  readonly forgotten: number;
  readonly options: RecoveryOptions;
}): CheckResult {
  const name = "recovery";
  const { recovery, probes, forgotten } = found;
  const { acks } = found;
  if (acks === 0) return { name, verdict: "unknown", why: "no probe was acknowledged" };
  if (recovery.length === 0) return { name, verdict: "unknown", why: "no fault was injected" };
  const noun = probes[0]?.sent[0]?.f === "write" ? "acknowledged probe writes" : "requests served";
  const why = `${acks} ${noun}: ${describeAll(recovery)}`;
  const isWithheld = recovery.some(({ brokenRule }) => brokenRule !== undefined);
  if (found.options.isServiceRequired === false)
    return { name, verdict: isWithheld ? "unknown" : "pass", why };
  const isServed = recovery.every((entry) => entry.measuredMs !== null || "brokenRule" in entry);
  const isSilent = recovery.some(({ silentMs }) => silentMs !== undefined);
  if (!isServed) return { name, verdict: "fail", why };
  // A service that acknowledges writes and keeps none of them has not recovered.
  if (forgotten > 0) {
    const loss = `all ${forgotten} writes acknowledged after the last fault were lost`;
    return { name, verdict: "fail", concern: "data", why: `${why}; ${loss}` };
  }
  return { name, verdict: isSilent || isWithheld ? "unknown" : "pass", why };
}

const DESCRIBED_MAX = 4;

/** Of many faults, names those without a recovery and those with the longest downtime. */
function describeAll(recovery: readonly Recovery[]): string {
  if (recovery.length <= DESCRIBED_MAX) return recovery.map(describe).join("; ");
  const severity = ({ measuredMs, silentMs }: Recovery): number =>
    measuredMs === null || silentMs !== undefined ? Number.MAX_VALUE : measuredMs;
  const worst = recovery.toSorted((left, right) => severity(right) - severity(left));
  return `${describeAll(worst.slice(0, DESCRIBED_MAX))}; and ${worst.length - DESCRIBED_MAX} more`;
}

function describe(entry: Recovery): string {
  const where = entry.site === undefined ? "" : `, clients of ${entry.site}`;
  const what = `${entry.fault} of ${entry.target}${where}`;
  const { silentMs } = entry;
  const silence =
    silentMs === undefined
      ? ""
      : `, probe writes failed or hung for the last ${silentMs.toFixed(1)} ms`;
  if (entry.brokenRule !== undefined)
    return `${what}: the downtime is withheld, by a fault of Faultline (${entry.brokenRule})${silence}`;
  if (entry.measuredMs === null) return `${what}: the service did not recover${silence}`;
  const figure = `${entry.measuredMs.toFixed(1)} ± ${(entry.resolutionMs ?? 0).toFixed(1)} ms`;
  if (silentMs !== undefined) {
    return `${what}: down for ${figure}, then${silence.slice(1)} (until the measurement ended)`;
  }
  const doubt = entry.interruptionMs === null ? " (imprecise: the machine was overloaded)" : "";
  return `${what}: down for ${figure}${doubt}`;
}

function lastInstant(lines: readonly HistoryLine[]): Micros {
  return lines.reduce((last, line) => (line.type === "header" ? last : Math.max(last, line.at)), 0);
}

/**
 * Measures downtime from durable acknowledgements: probe writes that were still present when read
 * back. Downtime is the longest gap between them, or one client's longest wait. Counting plain
 * acknowledgements would reward a system that loses writes.
 */
import { eventsNamed } from "../../record/events.ts";
import type { CheckResult, HistoryLine, Micros, Recovery, RunEvent } from "../../record/types.ts";
import { type AcknowledgedWrite, judgeWrites } from "../durability/read-back.ts";
import { type FaultInstant, faultsOf, healedAt } from "../events.ts";
import { type Operation, phaseStart } from "../operations.ts";
import { type Summary, summarize as summaryOf } from "../stats.ts";
import { type LatencyRecord, latencyMeter, PROBE_DEADLINE_US } from "./latency.ts";
import { givenUpAt, openWait, type Waits, waitsOf } from "./probe-waits.ts";
import { type Gap, redundantAfter, stagesOf, toldOfRecovery, UNSEEN_STAGES } from "./stages.ts";

export interface RecoveryOptions {
  /** End of the measurement. If null, it ends with the last probe. */
  readonly convergedAt: Micros | null;
  /** Period of the probe's timetable. Unit: microseconds. Default 2,000. */
  readonly probePeriodUs?: number;
  /** How long the probe waited for a reply. Default 2,000. */
  readonly timeoutMs?: number | undefined;
  /** The plan's faults are inside the budget, so the service must come back. Default true. */
  readonly isServiceOwed?: boolean;
}

export interface RecoveryFigures {
  readonly check: CheckResult;
  /** One entry per injected fault and site with a probe, in the order of the faults' instants. */
  readonly recovery: readonly Recovery[];
  /** Share of probes served within their deadline, from the first fault to the end of its phase. */
  readonly availability: number | null;
  /** The period that `availability` covers; null without a fault. */
  readonly availabilityOverMs: number | null;
  readonly durableAcks: number;
  /** The longest baseline gap between durable acknowledgements; at least the probe period. */
  readonly calmGapMs: number;
  /** Latency of durable probe writes in the baseline. */
  readonly calmWriteMs: Summary;
}

/** Downtime is unknown if its resolution is worse than this and than a share of the downtime. */
export const RESOLUTION_MAX_MS = 25;
const RESOLUTION_MAX_SHARE = 0.1;
/** A gap counts as an outage above this multiple of the longest baseline gap. */
const GAP_FACTOR = 5;
/** The guest's error when the workload has filled its memory. */
const MEMORY_FULL = "OOM command not allowed";
/** A lag line reports the worst gap of the last 100 ms before it. Unit: microseconds. */
const LAG_REPORTED_WITHIN = 100_000;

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
  const writes = record.writes ?? judgeWrites(operations);
  const probes = probesOf(lines, operations, writes);
  const period = options.probePeriodUs ?? 2_000;
  const faultPhaseEnd =
    options.convergedAt ?? phaseStart(lines, "final-reads") ?? lastInstant(lines);
  const periods = {
    baselineAt: calmPhase(lines).from,
    faultsAt: faults.map(({ at }) => at),
    until: faultPhaseEnd,
    ...(options.timeoutMs === undefined ? {} : { timeoutUs: options.timeoutMs * 1_000 }),
  };
  const told = toldOfRecovery(events);
  const calmLongest = probes.map(({ acks }) => Math.max(longestCalmGap(acks, lines), period));
  const lags = lines.filter((line) => line.type === "lag");
  const injections = eventsNamed(events, "fault");

  const meters = probes.map((probe) => ({
    probe,
    gaps: between(probe.acks),
    latencyAround: latencyMeter({ sent: probe.sent, givenUp: probe.givenUp, ...periods }),
  }));
  const recovery = faults.flatMap((fault, index) => {
    const next = faults[index + 1]?.at ?? Number.POSITIVE_INFINITY;
    const span = { at: fault.at, healedAt: healedAt(fault, injections) };
    return meters.map(({ probe, gaps, latencyAround }, place): Recovery => {
      const { site, acks, waits, lastAt } = probe;
      const usual = Math.max(calmLongest[place] ?? period, waits.calmLongest);
      const before = lastBegin(fault.at, next, usual);
      const until = Math.min(options.convergedAt ?? Number.POSITIVE_INFINITY, lastAt);
      const window = { after: fault.at, before, until };
      const entry = recoverFrom(fault, {
        gaps: gapsIn(gaps, window),
        openUs: openGap(acks, window),
        waits: gapsIn(waits.spans, window),
        openWaitUs: openWait(waits, window, GAP_FACTOR * usual),
        calmLongest: calmLongest[place] ?? period,
        calmWait: waits.calmLongest,
        period,
        lags,
        events: told,
      });
      const writeLatencyMs = latencyAround(span);
      return Object.assign(entry, { writeLatencyMs }, site === null ? {} : { site });
    });
  });
  const availability = availabilityOf(operations, faults[0]?.at ?? null, faultPhaseEnd);
  const firstAt = faults[0]?.at;
  const availabilityOverMs = firstAt === undefined ? null : (faultPhaseEnd - firstAt) / 1_000;
  const durableAcks = probes.reduce((sum, { acks }) => sum + acks.length, 0);
  const doubt = doubtOf(probes);
  const check = summarize({ recovery, doubt, acks: durableAcks, options });
  const calmGapMs = Math.max(period, ...calmLongest) / 1_000;
  const calmWriteMs = calmWrites(writes, calmPhase(lines));
  return {
    check,
    recovery,
    availability,
    availabilityOverMs,
    durableAcks,
    calmGapMs,
    calmWriteMs,
  };
}

function calmWrites(writes: readonly AcknowledgedWrite[], { from, to }: Gap): Summary {
  const calm = writes.filter(({ operation, judgement }) => {
    const { role, invokedAt } = operation;
    return role === "probe" && judgement.kind === "kept" && invokedAt >= from && invokedAt < to;
  });
  return summaryOf(calm.map(({ operation, ackedAt }) => (ackedAt - operation.invokedAt) / 1_000));
}

/** The probe of one site. */
interface SiteProbe extends Pick<LatencyRecord, "sent" | "givenUp"> {
  /** Null where there is only one. */
  readonly site: string | null;
  /** Durable ones, in order. */
  readonly acks: readonly Micros[];
  readonly waits: Waits;
  /** When its timetable ended. */
  readonly lastAt: Micros;
  /** Acknowledged after the last durable ack, and not read back. */
  readonly unread: number;
  /** Refused after the last durable ack, for the guest's memory was full. */
  readonly full: number;
}

/** At least one, in the order of their sites. */
function probesOf(
  lines: readonly HistoryLine[],
  operations: readonly Operation[],
  writes: readonly AcknowledgedWrite[],
): readonly SiteProbe[] {
  const probing = operations.filter(({ role }) => role === "probe");
  const sites = [...new Set(probing.map(({ site }) => site))].sort((left, right) =>
    (left ?? "") < (right ?? "") ? -1 : 1,
  );
  const kept = writes.filter(
    ({ operation, judgement }) => operation.role === "probe" && judgement.kind === "kept",
  );
  const record = { calm: calmPhase(lines), givenUp: givenUpAt(lines) };
  return (sites.length === 0 ? [null] : sites).map((site) => {
    const own = kept.filter(({ operation }) => operation.site === site);
    const sent = probing.filter((operation) => operation.site === site);
    const acks = own.map(({ ackedAt }) => ackedAt).sort((left, right) => left - right);
    const lastAck = acks.at(-1) ?? 0;
    const isUnread = ({ operation, ackedAt, judgement }: AcknowledgedWrite): boolean =>
      operation.site === site && ackedAt > lastAck && judgement.kind !== "lost";
    return {
      site,
      sent,
      givenUp: record.givenUp,
      acks,
      unread: writes.filter((write) => write.operation.role === "probe" && isUnread(write)).length,
      full: sent.filter(({ end }) => {
        return end.kind === "fail" && end.at > lastAck && end.error.startsWith(MEMORY_FULL);
      }).length,
      waits: waitsOf({ kept: own, sent }, record),
      lastAt: lastProbe(sent),
    };
  });
}

function between(acks: readonly Micros[]): readonly Gap[] {
  return acks.slice(1).map((to, index) => ({ from: acks[index] ?? to, to }));
}

/**
 * A gap starts at the last acknowledgement, slightly before its fault. One that starts just before
 * the next fault belongs only to that fault, if service had clearly resumed after this one.
 */
function lastBegin(fault: Micros, next: Micros, usual: number): Micros {
  return Math.max(next - usual, Math.min(next, fault + GAP_FACTOR * usual));
}

interface FaultWindow {
  readonly after: Micros;
  /** Gaps that start from here on belong to the next fault. */
  readonly before: Micros;
  readonly until: Micros;
}

/** A gap belongs to every fault whose window it overlaps. */
function gapsIn(gaps: readonly Gap[], { after, before, until }: FaultWindow): readonly Gap[] {
  return gaps.filter(({ from, to }) => to > after && to <= until && from < before);
}

/**
 * Microseconds from the last durable acknowledgement to the end of the window, which reveals a
 * service that never returned. 0 if that acknowledgement follows the next fault.
 */
function openGap(acks: readonly Micros[], window: FaultWindow): number {
  const last = acks.findLast((ack) => ack <= window.until);
  return last === undefined || last >= window.before ? 0 : window.until - last;
}

function longestOf(gaps: readonly Gap[]): Gap | null {
  return gaps.reduce<Gap | null>(
    (best, gap) => (best === null || lengthOf(gap) > lengthOf(best) ? gap : best),
    null,
  );
}

function calmPhase(lines: readonly HistoryLine[]): Gap {
  const from = phaseStart(lines, "calm") ?? 0;
  return { from, to: phaseStart(lines, "fault") ?? from };
}

function longestCalmGap(acks: readonly Micros[], lines: readonly HistoryLine[]): number {
  const { from, to } = calmPhase(lines);
  const calm = acks.filter((ack) => ack >= from && ack < to);
  return calm.reduce((longest, ack, index) => Math.max(longest, ack - (calm[index - 1] ?? ack)), 0);
}

interface Seen {
  readonly gaps: readonly Gap[];
  readonly openUs: number;
  readonly waits: readonly Gap[];
  readonly openWaitUs: number;
  readonly calmLongest: number;
  readonly calmWait: number;
  readonly period: number;
  readonly lags: readonly Lag[];
  readonly events: readonly RunEvent[];
}

type Lag = Extract<HistoryLine, { readonly type: "lag" }>;

function recoverFrom(fault: FaultInstant, seen: Seen): Recovery {
  const named = { fault: fault.fault, target: fault.target };
  const redundantMs = redundantAfter(fault, seen.events);
  const silentUs = silenceAtEnd(seen);
  const silence = silentUs === 0 ? {} : { silentMs: silentUs / 1_000 };
  const served = longestOf(seen.gaps);
  if (served === null || (silentUs > 0 && seen.openUs > lengthOf(served))) {
    const unknown = { interruptionMs: null, measuredMs: null, resolutionMs: null, ...silence };
    return { ...named, ...unknown, stages: UNSEEN_STAGES, redundantMs, otherGaps: [] };
  }
  const wait = longestOf(seen.waits);
  // A wait caused by the same gap differs from it by at most a probe period or a baseline wait.
  const usual = Math.max(seen.period, seen.calmWait);
  const isStill = wait !== null && lengthOf(wait) > lengthOf(served) + usual;
  const longest = isStill ? wait : served;
  const measuredMs = lengthOf(longest) / 1_000;
  const resolutionMs = Math.max(seen.period, worstLag(longest, seen.lags)) / 1_000;
  const isCoarse = resolutionMs > Math.max(RESOLUTION_MAX_MS, RESOLUTION_MAX_SHARE * measuredMs);
  return {
    ...named,
    interruptionMs: isCoarse || silentUs > 0 ? null : measuredMs,
    measuredMs,
    resolutionMs,
    ...silence,
    stages: stagesOf(longest, fault, seen.events),
    redundantMs,
    otherGaps: seen.gaps
      .filter((gap) => gap.to <= longest.from || gap.from >= longest.to)
      .filter((gap) => lengthOf(gap) > GAP_FACTOR * seen.calmLongest)
      .map((gap) => ({ atMs: gap.from / 1_000, gapMs: lengthOf(gap) / 1_000 })),
  };
}

/** Microseconds that the service or a session has been silent at the end; 0 if within noise. */
function silenceAtEnd({ openUs, openWaitUs, calmLongest, calmWait }: Seen): number {
  const isServed = openUs <= GAP_FACTOR * calmLongest;
  const isAnswered = openWaitUs <= GAP_FACTOR * Math.max(calmLongest, calmWait);
  return Math.max(isServed ? 0 : openUs, isAnswered ? 0 : openWaitUs);
}

function worstLag(gap: Gap, lags: readonly Lag[]): number {
  let worst = 0;
  for (const { at, lagUs } of lags) {
    if (at >= gap.from && at <= gap.to + LAG_REPORTED_WITHIN) worst = Math.max(worst, lagUs);
  }
  return worst;
}

function availabilityOf(
  operations: readonly Operation[],
  from: Micros | null,
  to: Micros,
): number | null {
  if (from === null) return null;
  let slots = 0;
  let served = 0;
  for (const { role, invokedAt, end } of operations) {
    if (role !== "probe" || invokedAt < from || invokedAt > to) continue;
    slots += 1;
    if (end.kind === "ok" && end.at - invokedAt <= PROBE_DEADLINE_US) served += 1;
  }
  return slots === 0 ? null : served / slots;
}

function summarize(found: {
  readonly recovery: readonly Recovery[];
  readonly doubt: string | null;
  readonly acks: number;
  readonly options: RecoveryOptions;
}): CheckResult {
  const name = "recovery";
  if (found.acks === 0) {
    return { name, verdict: "unknown", why: "no probe write was acknowledged and read back" };
  }
  if (found.recovery.length === 0) {
    return { name, verdict: "unknown", why: "no fault was injected" };
  }
  const described = describeAll(found.recovery);
  const why = `${found.acks} durable probe writes: ${described}`;
  const isOwed = found.options.isServiceOwed ?? true;
  const isServed = found.recovery.every(({ measuredMs }) => measuredMs !== null);
  const isSilent = found.recovery.some(({ silentMs }) => silentMs !== undefined);
  if (isOwed && (!isServed || isSilent) && found.doubt !== null) {
    return { name, verdict: "unknown", why: `${why}; ${found.doubt}` };
  }
  if (isOwed && !isServed) return { name, verdict: "fail", why };
  return { name, verdict: isOwed && isSilent ? "unknown" : "pass", why };
}

/** An explanation for final silence other than an outage, or null. */
function doubtOf(probes: readonly SiteProbe[]): string | null {
  const [unread, full] = probes.reduce(
    ([reads, writes], probe) => [reads + probe.unread, writes + probe.full],
    [0, 0],
  );
  if (unread > 0) return `${unread} later acknowledged writes were not read back`;
  return full > 0 ? `${full} later writes were refused because the guest's memory was full` : null;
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
  if (entry.measuredMs === null) return `${what}: the service did not recover${silence}`;
  const figure = `${entry.measuredMs.toFixed(1)} ± ${(entry.resolutionMs ?? 0).toFixed(1)} ms`;
  if (silentMs !== undefined) {
    return `${what}: down for ${figure}, then${silence.slice(1)} (until the measurement ended)`;
  }
  const doubt = entry.interruptionMs === null ? " (imprecise: the machine was overloaded)" : "";
  return `${what}: down for ${figure}${doubt}`;
}

/** When the probe's timetable ended. */
function lastProbe(operations: readonly Operation[]): Micros {
  return operations.reduce((last, { invokedAt }) => Math.max(last, invokedAt), 0);
}

function lengthOf(gap: Gap): number {
  return gap.to - gap.from;
}

function lastInstant(lines: readonly HistoryLine[]): Micros {
  return lines.reduce((last, line) => (line.type === "header" ? last : Math.max(last, line.at)), 0);
}

/**
 * Finds the incidents of one VM, from the guest's replies, the application's writes, the divergence
 * samples and regular observations of the cluster. It has no clock and does no I/O.
 *
 * A cause, a loss of redundancy or a silence opens an incident. A cause that comes before the VM
 * has recovered joins that incident, and a later one opens the next.
 */

import { hasMissedReply } from "../../../../harness/check/recovery/downtime.ts";
import type { Failure } from "../../../../harness/check/recovery/redundancy.ts";
import type { RedundancyChange } from "../../../../harness/check/recovery/redundancy-reports.ts";
import type { CurvePoint } from "../../../../harness/record/divergence.ts";
import type { StoredIncident } from "../../../../harness/record/incidents.ts";
import type { Micros, Stages } from "../../../../harness/record/types.ts";
import type { ProbeAnswer } from "../control/control.ts";
import { figuresOf, headlineOf } from "./figures.ts";
import { GapLog } from "./gap-log.ts";
import { type Gap, SILENT_US, type Stall } from "./gaps.ts";
import { LossTally } from "./loss-tally.ts";
import { WriteLog } from "./write-log.ts";

/** Something that was done to the cluster, or a process that ended. */
export interface Cause {
  readonly label: string;
  readonly at: Micros;
  readonly isActive: boolean;
  /** A command that moves the VM to another host. */
  readonly isMove?: boolean;
  /** It stops nothing, so redundancy lasts until the hosts report its loss. */
  readonly onlySlows?: boolean;
}

export interface Observation {
  readonly now: Micros;
  readonly causes: readonly Cause[];
  readonly isRedundant: boolean;
  /** The operator wants only one copy, so `isRedundant` only means that the VM runs. */
  readonly isUnprotected?: boolean;
  /** The replies do not show that the guest serves. */
  readonly isUnchecked?: boolean;
  /** When the cluster last reported a change. It is more exact than the time of an observation. */
  readonly changedAt: Micros;
  /** The hosts' reports since the last observation, which may have missed a short loss. */
  readonly changes?: readonly RedundancyChange[];
}

export interface TrackerOptions {
  readonly vm: string;
  readonly now: Micros;
  /** Where replies are expected from. */
  readonly sites: readonly string[];
  /** The site of the application, if there is one. */
  readonly site?: string | undefined;
  /** The finest that a gap between replies can be known. */
  readonly resolutionMs: number;
  /** When the first replies are due. Default: `resolutionMs`. */
  readonly firstReplyMs?: number;
  readonly wallTimeOf: (at: Micros) => string;
  /** Undefined for an outage without a takeover. */
  readonly stagesOf?: (outage: Gap) => Stages | undefined;
  /** The rule that an outage breaks, if any. */
  readonly ruleBrokenBy?: (outage: Gap, stages: Stages | undefined) => string | null;
}

/** A cause is noticed after its effects, a paused container only after a second. */
const LOOK_BACK_US = 3_000_000;
const POINTS_MAX = 400;
const CAUSES_MAX = 8;

interface Open {
  readonly from: Micros;
  readonly startedAt: string;
  /** Names the incident until a cause is known. */
  readonly symptom: string;
  readonly causes: Cause[];
  /** Null unless the application had acknowledged a write before the incident. */
  readonly writes: GapLog | null;
  isUnprotected: boolean;
  isUnchecked: boolean;
  takeover: { readonly outage: Gap; readonly stages: Stages | undefined } | null;
  brokenRule: string | null;
  curve: CurvePoint[];
  troubledAt: Micros;
  readonly losses: LossTally;
}

const keyOf = ({ label, at }: Cause): string => `${at} ${label}`;

export class IncidentTracker {
  readonly writeLog = new WriteLog();
  readonly #options: TrackerOptions;
  readonly #pings: GapLog;
  /** Null until the application has acknowledged a write. */
  #writes: GapLog | null = null;
  #areWritesSilent = false;
  #silentSites: readonly string[] = [];
  #excusedUntil: Micros = 0;
  #points: CurvePoint[] = [];
  #knownCauses = new Set<string>();
  #open: Open | null = null;
  #observedAt: Micros;
  #unwatchedUntil: Micros;
  #wasHealthy = false;
  /** The VM has been redundant and has replied. Until then it is still starting. */
  #hasStarted = false;

  constructor(options: TrackerOptions) {
    this.#options = options;
    const { sites, now, resolutionMs, firstReplyMs = resolutionMs } = options;
    this.#pings = new GapLog(sites, now, firstReplyMs);
    this.#observedAt = options.now;
    this.#unwatchedUntil = options.now;
  }

  /** `periodMs` is that of the next `Gap`, and `lateMs` that of the one that ends. */
  replied(site: string, at: Micros, periodMs: number, lateMs = 0): void {
    this.#pings.sites.get(site)?.replied(at, periodMs, lateMs);
  }

  /** As `replied`, for a write of the application. */
  acknowledged(at: Micros, periodMs: number, lateMs = 0): void {
    const { site = "a" } = this.#options;
    if (this.#writes === null) this.#writes = new GapLog([site], at, periodMs, this.writeLog);
    else this.#writes.sites.get(site)?.replied(at, periodMs, lateMs);
  }

  writeFailed(): void {
    for (const site of this.#writes?.sites.values() ?? []) site.failed();
  }

  /** Clients may have failed since before the last reply. */
  doubtLastReply(site: string): void {
    this.#pings.sites.get(site)?.doubtLastReply();
  }

  /** A reply during the stall does not count. Call it before each `observe` while the stall lasts. */
  stalled(stall: Stall, sites: readonly string[] = this.#options.sites): void {
    const from = Math.max(stall.from, this.#excusedUntil);
    if (from < stall.to)
      for (const site of sites) this.#pings.sites.get(site)?.stalled({ ...stall, from });
  }

  /** The `startedAt` of the open incident. */
  openedAt(): string | undefined {
    return this.#open?.startedAt;
  }

  sampled(point: CurvePoint): void {
    this.#points.push(point);
    const open = this.#open;
    if (open === null) return;
    open.curve.push(point);
    if (open.curve.length > POINTS_MAX) open.curve = thinned(open.curve);
  }

  /** The harness kept the probe from its replies. That is no outage, unless the VM was down. */
  excuse(from: Micros, to: Micros): void {
    if (this.#silentSites.length < this.#pings.sites.size) this.#excusedUntil = to;
    for (const { sites } of this.#logs()) for (const site of sites.values()) site.excuse(from, to);
    this.writeLog.excuse(from, to);
  }

  /** The harness itself was stalled, and only now learns what happened meanwhile. */
  wasUnwatched(until: Micros): void {
    this.#unwatchedUntil = until + SILENT_US;
  }

  /** As of the last observation. */
  silentSites(): readonly string[] {
    return this.#silentSites;
  }

  /** Whether the application serves, as of the last observation. */
  writes(): ProbeAnswer {
    if (this.#writes === null) return "not-checked";
    return this.#areWritesSilent ? "not-serving" : "serving";
  }

  /** Returns the incident that has just ended, if one has. */
  observe(observation: Observation): StoredIncident | null {
    const { now, causes, isRedundant, changedAt } = observation;
    const changeAt = changedAt > this.#observedAt ? changedAt : now;
    const fresh = causes.filter((cause) => !this.#knownCauses.has(keyOf(cause)));
    this.#knownCauses = new Set(causes.map(keyOf));
    const isNext =
      this.#wasHealthy && fresh.some(({ at }) => at > (this.#open?.from ?? 0) + SILENT_US);
    const replaced = isNext ? this.#close() : null;
    this.#observedAt = now;
    const silent = this.#pings.observe(now);
    this.#silentSites = silent;
    this.#areWritesSilent = (this.#writes?.observe(now) ?? []).length > 0;
    const isAnswered = silent.length === 0 || silent.length < this.#pings.sites.size;
    const isHung = this.writeLog.hasHungWrite();
    this.#wasHealthy = isRedundant && isAnswered && !this.#areWritesSilent && !isHung;
    const isTroubled = !isRedundant || silent.length > 0 || this.#areWritesSilent || isHung;
    this.#hasStarted ||= !isTroubled;
    if (this.#open === null && (fresh.length > 0 || (isTroubled && this.#hasStarted)))
      this.#open = this.#begin(fresh, isRedundant ? null : changeAt);
    const open = this.#open;
    if (open !== null) {
      open.causes.push(...fresh.slice(0, CAUSES_MAX - open.causes.length));
      tallyLosses(open, observation, changeAt);
      const own = open.causes.map(keyOf);
      const isCaused = causes.some((cause) => cause.isActive && own.includes(keyOf(cause)));
      const isWaiting = this.#openGaps().some(hasMissedReply);
      if (isTroubled || isCaused || isWaiting) open.troubledAt = now;
      open.isUnprotected = observation.isUnprotected === true;
      open.isUnchecked ||= observation.isUnchecked === true;
      this.#findStages(open);
    }
    this.#forgetBefore(now - LOOK_BACK_US);
    return open !== null && this.#hasRecovered(open) ? this.#close() : replaced;
  }

  /** A slow probe may not have missed a reply yet, so it takes a reply at each site. */
  #hasRecovered({ troubledAt, writes }: Open): boolean {
    const hasReplied = this.#openGaps().every(({ from }) => from > troubledAt);
    const mayHang = writes !== null && !this.writeLog.haveEnded(troubledAt + SILENT_US);
    return hasReplied && !mayHang && this.#observedAt - troubledAt > SILENT_US;
  }

  /** The open incident, with its figures so far. */
  current(): StoredIncident | null {
    if (this.#open === null) return null;
    const { from, startedAt, symptom, causes, writes, curve, losses } = this.#open;
    const { isUnprotected, isUnchecked, takeover, brokenRule } = this.#open;
    const { vm, site } = this.#options;
    const pings = figuresOf(this.#pings.downtimes(from, this.#observedAt), this.#options);
    const gaps =
      writes === null
        ? pings
        : { ...figuresOf(writes.downtimes(from, this.#observedAt), { resolutionMs: 0 }), pings };
    const end = curve.slice(-1).map((last) => heldUntil(last, this.#observedAt));
    return {
      vm,
      startedAt,
      causes: causes.length === 0 ? [symptom] : causes.map(({ label }) => label),
      state: "open",
      isPartial: from < this.#unwatchedUntil,
      ...(brokenRule === null ? gaps : { ...figuresOf([], this.#options), brokenRule }),
      ...(site !== undefined && { site }),
      ...(isUnchecked && { isUnchecked }),
      ...(brokenRule === null && takeover?.stages && { stages: takeover.stages }),
      peakBlocks:
        curve.length === 0 ? null : Math.max(...curve.map(({ peakBlocks }) => peakBlocks)),
      ...(isUnprotected
        ? { isUnprotected, redundantMs: null, redundancyLosses: null }
        : losses.figures()),
      curve: [...curve, ...end].map((point) => ({ ...point, at: point.at - from })),
    };
  }

  /** The hosts' events may arrive after the first reply, so a recent outage is split again. */
  #findStages(open: Open): void {
    const now = this.#observedAt;
    const tallies = (open.writes ?? this.#pings).downtimes(open.from, now);
    const outage = headlineOf(tallies, this.#options.site)?.longest;
    if (outage === undefined || !hasMissedReply(outage) || outage.to >= now) open.takeover = null;
    else if (outage.to !== open.takeover?.outage.to || now - outage.to < SILENT_US) {
      open.takeover = { outage, stages: this.#options.stagesOf?.(outage) };
      this.#checkRules(open);
    }
  }

  #checkRules(open: Open): void {
    if (open.takeover === null || open.isUnchecked) return;
    const { outage, stages } = open.takeover;
    open.brokenRule = this.#options.ruleBrokenBy?.(outage, stages) ?? null;
  }

  #begin(causes: readonly Cause[], exposedAt: Micros | null): Open {
    const noticedAt = Math.min(exposedAt ?? this.#observedAt, ...causes.map(({ at }) => at));
    // A hang is noticed late. It began when the replies stopped.
    const stops = [...this.#endedGaps(), ...this.#openGaps()]
      .filter(({ from, to }) => to >= noticedAt && from > noticedAt - LOOK_BACK_US)
      .map(({ from, periodMs }) => from + 1_000 * periodMs);
    const from = Math.min(noticedAt, ...stops);
    const before = this.#points.filter(({ at }) => at <= from).slice(-1);
    const silence = this.#silentSites.length > 0 ? "loss of replies" : "failure of writes";
    for (const log of this.#logs()) log.beginIncident();
    this.writeLog.beginIncident(from);
    return {
      from,
      startedAt: this.#options.wallTimeOf(from),
      symptom: exposedAt === null ? silence : "loss of redundancy",
      causes: [],
      writes: this.#writes,
      isUnprotected: false,
      isUnchecked: false,
      takeover: null,
      brokenRule: null,
      curve: [
        ...before.map((point) => heldUntil(point, from)),
        ...this.#points.filter(({ at }) => at > from),
      ],
      troubledAt: this.#observedAt,
      losses: new LossTally(from),
    };
  }

  #close(): StoredIncident | null {
    // The boot can have ended long after the longest gap.
    if (this.#open !== null) this.#checkRules(this.#open);
    const incident = this.current();
    if (this.#open !== null) this.writeLog.endIncident(this.#open.troubledAt);
    this.#open = null;
    return incident && { ...incident, state: "over" };
  }

  #logs(): readonly GapLog[] {
    return this.#writes === null ? [this.#pings] : [this.#pings, this.#writes];
  }

  #openGaps(): readonly Gap[] {
    return this.#logs().flatMap((log) => log.waiting(this.#observedAt));
  }

  #endedGaps(): readonly Gap[] {
    return this.#logs().flatMap((log) => log.ended());
  }

  #forgetBefore(time: Micros): void {
    for (const log of this.#logs()) log.forgetBefore(time, this.#open?.from);
    this.#points.splice(
      0,
      this.#points.findLastIndex(({ at }) => at < time),
    );
  }
}

/** The observation has the last word, since it also knows the client network and a recovery site. */
function tallyLosses(open: Open, observation: Observation, changeAt: Micros): void {
  const { changes = [], isRedundant } = observation;
  const failures = failuresOf(open, observation);
  for (const change of changes) {
    const isRestored = change.state === "redundant";
    const isOverruled = isRestored && !isRedundant && change === changes.at(-1);
    if (!isOverruled) open.losses.take(change.at, isRestored, failures);
  }
  open.losses.take(changeAt, isRedundant, failures);
}

/** The first cause dates from the incident's start, because a freeze is noticed late. */
function failuresOf(
  { from, causes }: Open,
  { now, causes: present }: Observation,
): readonly Failure[] {
  if (causes.length === 0) return [{ at: from, dueBy: from + LOOK_BACK_US, possibleUntil: from }];
  const active = present.filter(({ isActive }) => isActive).map(keyOf);
  return causes.flatMap((cause, index) => {
    if (cause.onlySlows === true) return [];
    const at = index === 0 ? from : cause.at;
    const possibleUntil = active.includes(keyOf(cause)) ? now : at;
    return { at, dueBy: cause.at + LOOK_BACK_US, possibleUntil };
  });
}

function heldUntil(point: CurvePoint, at: Micros): CurvePoint {
  return { ...point, at: Math.max(at, point.at), peakBlocks: point.blocks };
}

/** Halves a curve by merging the points of equal spans of time. It keeps each span's peak. */
function thinned(curve: readonly CurvePoint[]): CurvePoint[] {
  const first = curve[0]?.at ?? 0;
  const span = ((curve.at(-1)?.at ?? 0) - first) / (POINTS_MAX / 2);
  const merged = new Map<number, CurvePoint>();
  for (const point of curve) {
    const slot = Math.ceil((point.at - first) / span);
    const peakBlocks = Math.max(point.peakBlocks, merged.get(slot)?.peakBlocks ?? 0);
    merged.set(slot, { ...point, peakBlocks });
  }
  return [...merged.values()];
}

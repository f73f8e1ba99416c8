/**
 * Watches a live cluster for as long as it runs, with or without a console. It runs the probes,
 * feeds a tracker for each VM, and stores the incidents that they find.
 */

import { connect } from "node:net";
import { STATE } from "../../../../harness/bed/compose/layout.ts";
import { pause, poll } from "../../../../harness/bed/process/deadline.ts";
import { RedundancyReports } from "../../../../harness/check/recovery/redundancy-reports.ts";
import { usesContainers } from "../../../../harness/record/beds.ts";
import { concerns } from "../../../../harness/record/by-vm.ts";
import type { CurvePoint } from "../../../../harness/record/divergence.ts";
import { eventFold, eventsAfter } from "../../../../harness/record/event-fold.ts";
import type { Incident, StoredIncident } from "../../../../harness/record/incidents.ts";
import type { Micros, RunEvent } from "../../../../harness/record/types.ts";
import type { GuestPing } from "../../../../harness/rig/client.ts";
import type { RealRig } from "../../../../harness/rig/rig.ts";
import { CHART_SECONDS } from "../../../../reports/console/view.ts";
import type { LiveApplication } from "../application.ts";
import { hasClientNetwork, isProtected } from "../availability.ts";
import type { ApplicationStatus, ClusterStatus, VmStatus } from "../control/control.ts";
import { ApplicationWatch } from "./application-watch.ts";
import { causesOf, frozenIn, reportFreezes, reportUnreachable } from "./causes.ts";
import { DiskStalls } from "./disk-stalls.ts";
import { paceOf } from "./pace.ts";
import { PingProbe } from "./ping-probe.ts";
import { IncidentStore } from "./store.ts";
import { ruleBrokenBy, takeoverIn } from "./takeover.ts";
import { type Cause, IncidentTracker, type TrackerOptions } from "./tracker.ts";
import { Waits } from "./waits.ts";

export interface WatchOptions {
  readonly rig: RealRig;
  readonly application?: LiveApplication | undefined;
  readonly status: () => ClusterStatus;
  readonly distance?: () => Incident["distance"];
  /** The folder of `--data`. It keeps the incidents from one start to the next. */
  readonly keptIn?: string | undefined;
  /** A request, such as a fault, is under way, and the status may not list it yet. */
  readonly isChanging: () => boolean;
  readonly onError: (message: string) => void;
}

const OBSERVE_EVERY_MS = 100;
const SAVE_EVERY_MS = 1_000;
/** How long a command waits for the first quick ping. */
const QUICKEN_WITHIN_MS = 400;
const CHECK_POLL_MS = 20;
const SITES = ["a", "b"];
/** After this long without a turn, this process was stalled or paused itself. */
const STALLED_US = 700_000;

const changedAtOf = eventFold(
  () => 0,
  (at, event) => (["state", "redundancy", "health"].includes(event.what) ? event.at : at),
);

/** Receives what the watch sees, for the metrics and the console. */
export interface WatchListener {
  replied?(vm: string, site: string, latencyMs: number): void;
  /** The application has acknowledged a write. */
  acknowledged?(latencyMs: number): void;
  /** Another host serves the VM. `isPlanned`: a command moved it. */
  moved?(vm: string, isPlanned: boolean): void;
}

export class IncidentWatch {
  readonly listeners = new Set<WatchListener>();
  readonly #probes = new Map<string, readonly PingProbe[]>();
  /** By VM, the host that last served it. */
  readonly #placements = new Map<string, { readonly host: string; readonly since: Micros }>();
  readonly #options: WatchOptions;
  readonly #ping: GuestPing | undefined;
  readonly #stalls = new Map<string, DiskStalls>();
  readonly #store: IncidentStore;
  readonly #trackers = new Map<string, IncidentTracker>();
  readonly #reports = new Map<string, RedundancyReports>();
  readonly #curves = new Map<string, CurvePoint[]>();
  readonly #stops: (() => void)[] = [];
  /** The VM that the application uses. */
  readonly #firstVm: string;
  readonly #waits = new Map<string, Waits>();
  readonly #application: ApplicationWatch | undefined;
  #lastTurnAt: Micros;
  #lastEvent: RunEvent | undefined;
  #isAuditing = false;
  #frozen: readonly string[] = [];

  constructor(options: WatchOptions) {
    const { rig, onError, keptIn } = options;
    const { name, vm: system, vms = [], runDir } = options.status();
    this.#options = options;
    this.#firstVm = vms[0]?.vm ?? system;
    this.#lastTurnAt = rig.now();
    // The controller's run folder is temporary, and its volume outlasts a restart.
    const lasting = usesContainers(rig.bed) ? STATE : keptIn;
    this.#store = new IncidentStore(name, [...(lasting ? [lasting] : []), runDir], onError);
    this.#ping = rig.ping?.();
    if (this.#ping === undefined)
      this.#track(system, { sites: [], resolutionMs: OBSERVE_EVERY_MS });
    else for (const vm of vms) this.#probe(vm, vms.length, this.#ping);
    for (const vm of vms) this.#notePlacement(vm, undefined);
    this.#application = this.#startWrites();
    rig.followDivergence?.((vm, sample) => this.#takePoint(vm, { ...sample, at: rig.now() }));
    const observing = setInterval(() => this.#observe(), OBSERVE_EVERY_MS);
    const saving = setInterval(() => this.#save(), SAVE_EVERY_MS);
    this.#stops.push(
      () => clearInterval(observing),
      () => clearInterval(saving),
    );
    this.#save();
  }

  /** Oldest first. */
  list(): readonly Incident[] {
    return this.#store.list(this.#open()).map(({ curve: _curve, ...incident }) => incident);
  }

  /** Takes one that had ended before the watch began. */
  add(incident: StoredIncident): void {
    this.#store.add({ ...incident, ...this.#distance() });
    this.#save();
  }

  /** The sites at which the probe gets no reply from this VM. All of them while its disk stalls. */
  silentSites(vm: string): readonly string[] {
    return this.#trackers.get(vm)?.silentSites() ?? [];
  }

  /** Why the probe cannot tell whether this VM serves. */
  whyUnchecked(vm: string): VmStatus["unchecked"] {
    const probes = this.#probes.get(vm) ?? [];
    if (probes.some(({ needsLogin }) => needsLogin)) return "no-login";
    const isAnswered = probes.some(({ answersPings }) => answersPings);
    return this.#ping?.isBare === true && !isAnswered ? "no-ping" : undefined;
  }

  /** Gives the guests the time to show that they answer pings. */
  async untilChecked(isStopped: () => boolean): Promise<void> {
    const { patienceMs } = paceOf("connection", 1, this.#ping?.isEmulated === true);
    const isAwaited = (vm: string): boolean => this.whyUnchecked(vm) === "no-ping";
    const isDone = (): boolean => isStopped() || ![...this.#probes.keys()].some(isAwaited);
    await poll(isDone, patienceMs, CHECK_POLL_MS);
  }

  application(): ApplicationStatus | undefined {
    const site = this.#options.application?.site;
    if (site === undefined) return undefined;
    const measured = this.#application?.status();
    const isSilent = this.silentSites(this.#firstVm).includes(site);
    return { site, ...measured, isDown: measured?.writes === "not-serving" || isSilent };
  }

  /** Why the last save has failed, or null. */
  saveFailure(): string | null {
    return this.#store.failure;
  }

  /** The divergence samples that the console's chart needs. */
  recentCurve(vm: string): readonly CurvePoint[] {
    return this.#curves.get(vm) ?? [];
  }

  /** Call before changing the cluster, so that its effect is measured at the finest resolution. */
  async quicken(): Promise<void> {
    const probes = [...this.#probes.values(), this.#application ?? []].flat();
    const replies = probes.map((probe) => probe.quicken());
    await Promise.race([Promise.all(replies), pause(QUICKEN_WITHIN_MS)]);
  }

  /** Runs an audit, whose pause of the hosts is no outage. */
  async duringAudit<Result>(audit: () => Promise<Result>): Promise<Result> {
    this.#now();
    this.#isAuditing = true;
    try {
      return await audit();
    } finally {
      this.#now();
      this.#isAuditing = false;
    }
  }

  close(): void {
    for (const stop of this.#stops) stop();
    for (const incident of this.#open()) this.#store.add(incident);
    this.#store.endReading();
    this.#trackers.clear();
    this.#save();
  }

  #track(vm: string, replies: Omit<TrackerOptions, "vm" | "now" | "wallTimeOf">): IncidentTracker {
    const { rig } = this.#options;
    const wallTimeOf = (at: Micros): string =>
      new Date(Date.now() - (rig.now() - at) / 1_000).toISOString();
    const tracker = new IncidentTracker({
      ...replies,
      vm,
      site: this.#options.application?.site,
      wallTimeOf,
      stagesOf: (outage) => takeoverIn(outage, eventsOf(vm, rig)),
      ruleBrokenBy: (outage, stages) =>
        ruleBrokenBy(outage, stages, eventsOf(vm, rig), this.#options.application !== undefined),
      now: rig.now(),
    });
    this.#trackers.set(vm, tracker);
    this.#reports.set(vm, new RedundancyReports());
    this.#waits.set(vm, new Waits());
    return tracker;
  }

  #probe({ vm, clients }: VmStatus, vmCount: number, ping: GuestPing): void {
    const { rig } = this.#options;
    const { quickMs, patienceMs } = paceOf("message", vmCount, ping.isEmulated);
    const tracker = this.#track(vm, {
      sites: SITES.slice(0, clients.length),
      resolutionMs: Math.max(quickMs, ping.unseenWaitMs),
      firstReplyMs: ping.isEmulated ? patienceMs / 2 : quickMs,
    });
    const probes = clients.map(({ site: switchName, address: host, port }, index) => {
      const site = SITES[index] ?? switchName;
      return new PingProbe({
        open: ping.open,
        dial: () => connect({ host, port, noDelay: true }),
        paceOf: (cost) => paceOf(cost, vmCount, ping.isEmulated),
        isSwitchUp: () => rig.alive(switchName),
        onLateFailure: () => tracker.doubtLastReply(site),
        onReply: ({ periodMs, lateMs, latencyMs }) => {
          tracker.replied(site, this.#now(), periodMs, lateMs);
          if (this.whyUnchecked(vm) === "no-login") tracker.doubtLastReply(site);
          for (const listener of this.listeners) listener.replied?.(vm, site, latencyMs);
        },
      });
    });
    if (ping.unseenWaitMs > 0) this.#stalls.set(vm, new DiskStalls());
    this.#probes.set(vm, probes);
    for (const probe of probes) this.#stops.push(() => probe.stop());
  }

  #startWrites(): ApplicationWatch | undefined {
    const requests = this.#options.application?.requests;
    const vm = this.#firstVm;
    const tracker = this.#trackers.get(vm);
    if (requests === undefined || tracker === undefined) return undefined;
    const application = new ApplicationWatch({
      requests: { ...requests, isEmulated: this.#ping?.isEmulated === true },
      tracker,
      now: () => this.#now(),
      onFigures: (startedAt, writes) => this.#store.note({ vm, startedAt }, { writes }),
      onAcknowledged: (latencyMs) => {
        for (const listener of this.listeners) listener.acknowledged?.(latencyMs);
      },
    });
    this.#stops.push(() => application.stop());
    return application;
  }

  /** Reads the clock, after telling the trackers of any time that the harness itself has cost. */
  #now(): Micros {
    const now = this.#options.rig.now();
    const isStalled = now - this.#lastTurnAt > STALLED_US;
    if (this.#isAuditing || isStalled) {
      for (const tracker of this.#trackers.values()) {
        tracker.excuse(this.#lastTurnAt, now);
        if (!this.#isAuditing) tracker.wasUnwatched(now);
      }
    } else this.#application?.excuseSlowRead(this.#lastTurnAt, now);
    this.#lastTurnAt = now;
    return now;
  }

  #observe(): void {
    const { rig } = this.#options;
    const status = this.#options.status();
    this.#noteFreezes(status);
    reportUnreachable(status, rig);
    const now = this.#now();
    const fresh = eventsAfter(rig.events(), this.#lastEvent);
    this.#lastEvent = rig.events().at(-1);
    for (const [name, tracker] of this.#trackers) {
      const own = fresh.filter((event) => concerns(event, name));
      const vm = status.vms?.find((other) => other.vm === name);
      if (vm !== undefined) this.#takeHostReports(vm, tracker, now);
      this.#waits.get(name)?.follow(own);
      const causes = causesOf(name, status, rig);
      const earlier = tracker.openedAt();
      const ended = tracker.observe({
        now,
        causes,
        isUnprotected: vm?.level === null,
        isUnchecked: this.whyUnchecked(name) !== undefined,
        isRedundant: vm === undefined ? rig.isRedundant() : isProtected(vm, status, rig),
        changedAt: changedAtOf(rig),
        // Only the status shows whether a pool has room for another failure.
        changes: (status.pool ? undefined : this.#reports.get(name)?.take(own)) ?? [],
      });
      const startedAt = tracker.openedAt();
      if (ended !== null) this.#store.add(ended);
      if (startedAt !== undefined) this.#noteOpen({ vm: name, startedAt }, vm, earlier);
      if (vm !== undefined) this.#notePlacement(vm, startedAt ? causes.at(-1) : undefined);
      if (name === this.#firstVm)
        this.#application?.observe(causes, vm?.active, this.#options.isChanging());
      if (ended !== null) this.#save();
    }
  }

  /** @param earlier the start of the incident that was open at the last observation */
  #noteOpen(key: Pick<Incident, "vm" | "startedAt">, vm?: VmStatus, earlier?: string): void {
    const { rig, application } = this.#options;
    for (const probe of this.#probes.get(key.vm) ?? []) probe.quickenIfCheap();
    if (key.startedAt !== earlier) this.#store.note(key, this.#distance());
    if (vm === undefined) return;
    const silentSites = this.silentSites(key.vm);
    const site = application?.site;
    const switchName = vm.clients.find((_client, index) => SITES[index] === site)?.site;
    const situation = { now: rig.now(), vm, silentSites, site, switchName };
    this.#store.note(key, this.#waits.get(key.vm)?.take(key.startedAt, situation) ?? {});
  }

  #distance(): Pick<Incident, "distance"> {
    const distance = this.#options.distance?.();
    return distance === undefined ? {} : { distance };
  }

  /** Adds what no ping shows: a wait for the disk, and the service of a guest that ignores pings. */
  #takeHostReports(vm: VmStatus, tracker: IncidentTracker, now: Micros): void {
    const { rig } = this.#options;
    const hasNoPing = this.whyUnchecked(vm.vm) === "no-ping";
    for (const [index, site] of SITES.entries()) {
      const isIgnored = hasNoPing && this.#probes.get(vm.vm)?.[index]?.isIgnored();
      if (!isIgnored || vm.active === null || vm.power !== undefined) continue;
      // The peer of a pair carries the clients of a host without a client network.
      const peers = vm.level === 1 ? [] : (vm.health ?? []).map(({ host }) => host);
      if (![vm.active, ...peers].some((host) => hasClientNetwork(host, vm, rig))) continue;
      tracker.replied(site, now, OBSERVE_EVERY_MS, OBSERVE_EVERY_MS);
      tracker.doubtLastReply(site);
    }
    for (const stall of this.#stalls.get(vm.vm)?.take(rig.events(), vm, now) ?? []) {
      const index = vm.clients.findIndex(({ site }) => site === stall.switchName);
      tracker.stalled(stall, index === -1 ? SITES : SITES.slice(index, index + 1));
    }
  }

  #notePlacement({ vm, active, hosts }: VmStatus, cause: Cause | undefined): void {
    const last = this.#placements.get(vm);
    if (active === null || active === last?.host) return;
    // A host that returns still claims the VM for a moment.
    if (hosts.some(({ host, runs, suspended }) => host === last?.host && runs && !suspended))
      return;
    this.#placements.set(vm, { host: active, since: this.#options.rig.now() });
    if (last === undefined) return;
    const isPlanned = cause?.isMove === true && cause.at > last.since;
    for (const listener of this.listeners) listener.moved?.(vm, isPlanned);
  }

  /** It takes two observations, because every container looks paused just after a stall here. */
  #noteFreezes(status: ClusterStatus): void {
    if (this.#options.isChanging()) return;
    const frozen = frozenIn(status);
    reportFreezes(
      frozen.filter((name) => this.#frozen.includes(name)),
      this.#options.rig,
    );
    this.#frozen = frozen;
  }

  #takePoint(vm: string, point: CurvePoint): void {
    this.#trackers.get(vm)?.sampled(point);
    const curve = this.#curves.get(vm) ?? [];
    curve.push(point);
    // The last point before the chart's left edge gives its first value.
    while ((curve[1]?.at ?? point.at) < point.at - CHART_SECONDS * 1e6) curve.shift();
    this.#curves.set(vm, curve);
  }

  #save(): void {
    this.#store.save(this.#open(), this.#options.rig.now());
  }

  #open(): readonly StoredIncident[] {
    return [...this.#trackers.values()].flatMap((tracker) => tracker.current() ?? []);
  }
}

function eventsOf(vm: string, rig: RealRig): readonly RunEvent[] {
  return rig.events().filter((event) => concerns(event, vm));
}

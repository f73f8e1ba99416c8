/**
 * Checks the pair's invariants (rules.ts) in the simulator, whose hosts and disks report each
 * change to `RuleWatch`. The first violation ends the run. The ledger records all guest writes. A
 * page is a host's metadata, and its right is what the host may do alone (rights.ts).
 */

import type { DiskOp } from "../../../../node/core/disk/ops.ts";
import type { VmBoot } from "../../../../node/core/identity.ts";
import type { HostEffect } from "../../../../node/core/pair/contract/contract.ts";
import type { ToSwitch } from "../../../../node/core/switch/frames.ts";
import { bootHoldsAcknowledged, diskHoldsAcknowledged, newestBootRuns } from "./acknowledged.ts";
import {
  appliedTrue,
  clearedWhenEqual,
  dirtyBeforeAck,
  epochKept,
  epochOrder,
  epochSubmitted,
  intentFirst,
  isBootable,
  learnTorn,
  mapsJoined,
  noSilentDivergence,
  peerCurrent,
} from "./copies.ts";
import { checkDamagedHost } from "./damaged-host.ts";
import { type BlockKey, DiskImage } from "./disk-image.ts";
import { intakeHasRight, promiseCoversLease } from "./intake.ts";
import { Ledger } from "./ledger.ts";
import { LockstepWatch, outputRule } from "./lockstep.ts";
import { closedLog, LogWatch } from "./log-watch.ts";
import { MachineChecksums } from "./machine-checksums.ts";
import type { RuleWatchOptions } from "./options.ts";
import { counterMonotone, lineage, singleArbiter, staleNeverBoots } from "./pages.ts";
import { watchProgram } from "./program-watch.ts";
import { OrphanWatch, oneGrant, oneRight, oneRunner } from "./rights.ts";
import { type RuleName, SPLIT_RULES } from "./rules.ts";
import { type StaleViews, sessionTruth } from "./session-truth.ts";
import { StandbyWatch } from "./silent-standby.ts";
import { type Finding, type PairView, peerIn, rightIn } from "./view.ts";
import type { SilentDamage, Watch } from "./watch.ts";
import {
  adoptEqualCopies,
  blocksOf,
  compareCopies,
  LiveView,
  noteRepairs,
  retentionOf,
  takeCompleted,
  type Watched,
  wasForced,
  watch,
} from "./watched.ts";

/**
 * Steps between full checks, which back up the incremental ones. The interval grows with the number
 * of blocks. A death, handshake or grant also triggers one.
 */
const FULL_CHECK_EVERY = 1_000;
/** How many guest writes pass before the ledger is trimmed again. */
const FORGET_EVERY = 4_096;

export class RuleWatch implements Watch {
  readonly #options: RuleWatchOptions;
  readonly #ledger = new Ledger();
  readonly #lockstep = new LockstepWatch(this.#ledger);
  readonly #log = new LogWatch();
  readonly #standby = new StandbyWatch();
  readonly #sums = new MachineChecksums();
  readonly #staleViews: StaleViews = new Map();
  readonly #orphans = new OrphanWatch();
  readonly #completed = new Map<BlockKey, number>();
  /** For each host, a machine that has started but executed nothing yet. */
  readonly #started = new Map<string, HostEffect & { readonly kind: "machine-start" }>();
  readonly #differing = new Set<BlockKey>();
  #watched: readonly Watched[] = [];
  #view: PairView | null = null;
  /** Both hosts are standalone, and the policy or a forced boot permits that. */
  #isSplit = false;
  #stepsLeft = FULL_CHECK_EVERY;
  #executed = 0;

  constructor(options: RuleWatchOptions) {
    this.#options = options;
  }

  effect(name: string, effect: HostEffect): void {
    const actor = this.#find(name);
    if (actor?.wasDamaged === true) checkDamagedHost(actor, effect, this.#ledger, this.#check);
    if (effect.kind === "commit") this.#commit(name, effect.ops);
    // A reload drops the cache and the VM, as a crash does.
    else if (effect.kind === "reload-disk") this.died(name);
    else if (effect.kind === "machine-start") {
      this.#lockstep.registerAhead();
      this.#ledger.begin(effect.vmBoot);
      this.#started.set(name, effect);
    } else if (effect.kind === "machine-run") {
      this.#checkBootBlocks(name, effect.vmBoot);
      this.#refresh(name);
      this.#check("intake-has-right", intakeHasRight(this.#currentView(), name, effect));
      const { order, time } = this.#log.execute(name, effect.vmBoot.id, effect.entries);
      this.#check("log-order", order);
      this.#check("time", time);
    } else if (effect.kind === "machine-restore") {
      this.#sums.forget(name);
      this.#log.forget(name);
    } else if (effect.kind === "send-switch") {
      const { frame } = effect;
      if (frame.kind === "data") this.#release(name, frame);
      else if (frame.kind === "rack") {
        const host = this.#refresh(name);
        if (host === null) return;
        this.#check("silent-standby", this.#standby.sentToClients(host));
        this.#check("input-kept", this.#log.free(this.#currentView(), host, frame));
      }
    } else if (effect.kind === "note") {
      const { note } = effect;
      if (note.what === "alert" && note.code === "machines-differ" && !this.#options.mayFlip())
        this.#check("equal-state", `${name} reports that the machines differ: ${note.detail}`);
    } else if (effect.kind === "mark") {
      const isUntrusted = this.#watched.some((host) => host.isUntrusted);
      if (effect.mark === "reconnect-D17" && !isUntrusted)
        this.#check("lineage", `${name} and its peer have incompatible metadata pages (D17)`);
    } else if (effect.kind === "send-peer") {
      const { kind } = effect.frame.body;
      if (kind === "hello") this.#checkAll();
      else if (kind === "pass") this.#standby.passed(name);
      else if (kind === "logged") {
        const host = this.#refresh(name);
        if (host !== null) this.#check("closed-log", closedLog(host));
      }
    }
  }

  /** Checks a VM's boot disk at its first input: a paused host may start a VM it never runs. */
  #checkBootBlocks(name: string, { id }: VmBoot): void {
    const started = this.#started.get(name);
    if (started === undefined) return;
    this.#started.delete(name);
    if (started.vmBoot.id !== id) return;
    const reader = this.#options.readsDisk === true ? this.#find(name) : null;
    if (reader !== null) this.#check("no-lost-ack", diskHoldsAcknowledged(reader, this.#ledger));
    else this.#check("no-lost-ack", bootHoldsAcknowledged(name, this.#ledger, started.blocks));
  }

  programStarted(name: string, vmBoot: VmBoot): ReturnType<Watch["programStarted"]> {
    const check = this.#check;
    return watchProgram(name, vmBoot, { view: this.#currentView(), ledger: this.#ledger, check });
  }

  readonly #idOf = (host: string, boot: string): string => this.#lockstep.forkOf(host, boot);

  #release(name: string, frame: ToSwitch & { readonly kind: "data" }): void {
    const host = this.#refresh(name);
    const id = this.#lockstep.forkOf(name, frame.vmBoot.id);
    const output = this.#ledger.release({ id }, frame);
    if (host === null) return;
    const view = this.#currentView();
    this.#check("silent-standby", this.#standby.sentToClients(host));
    this.#check("output-rule", outputRule(view, host, output));
    this.#check("later-holder", this.#lockstep.replacedHostOutput(view, host, output));
    if (this.#options.isCompared)
      this.#check("output-rule", this.#sums.releaseRule(view, host, output));
  }

  stepped(name: string): void {
    const view = this.#currentView();
    const host = this.#refresh(name);
    if (host !== null) this.#standby.stepped(host);
    if (host?.wasDamaged === true && host.peek !== null) host.unexplained.stepped(host.peek);
    this.#check("one-runner", oneRunner(view));
    if (host !== null) this.#check("stale-never-boots", staleNeverBoots(host));
    this.#check("no-orphan-vm", this.#orphans.check(view, this.#options.stepUs));
    this.#check("promise-covers-lease", promiseCoversLease(view));
    const { stepUs, silenceUs = 0 } = this.#options;
    this.#check("session-truth", sessionTruth(view, this.#staleViews, stepUs + 2 * silenceUs));
    this.#check("no-lost-ack", newestBootRuns(view, this.#ledger, this.#idOf));
    if (host !== null) this.#complete(host, view);
    this.#stepsLeft -= 1;
    if (this.#stepsLeft <= 0) this.#checkAll();
  }

  result(...[name, vmBoot, result]: Parameters<Watch["result"]>): void {
    const host = this.#find(name);
    if (host?.peek?.lockstep != null) this.#compareMachines(name, vmBoot, result);
    if (host !== null && this.#lockstep.follow(host, vmBoot, result)) return;
    this.#ledger.execute({ id: this.#lockstep.forkOf(name, vmBoot.id) }, result);
    this.#executed += result.writes.length;
    if (this.#executed < FORGET_EVERY) return;
    this.#executed = 0;
    this.#ledger.forget(retentionOf(this.#watched));
  }

  #compareMachines(...[name, vmBoot, result]: Parameters<Watch["result"]>): void {
    this.#sums.note(name, vmBoot, result);
    if (this.#options.mayFlip()) return;
    this.#check("equal-state", this.#sums.equalRule(this.#currentView(), name, result));
  }

  given(name: string, offset: number, length: number): void {
    const host = this.#find(name);
    if (host === null) return;
    host.damage.overwritten(offset, length);
    const blocks = host.image.blocksIn(offset, length).filter((key) => !host.repairs.delete(key));
    if (blocks.length === 0) return;
    this.#check("intent-first", intentFirst(host, this.#watched, blocks));
  }

  landed(name: string, ranges: Parameters<Watch["landed"]>[1]): void {
    const host = this.#find(name);
    if (host === null) return;
    host.disk.landed(ranges);
    const wasStandalone = rightIn(host) === "sole";
    const before = host.image.page();
    const wasTarget = before?.copy === "inconsistent";
    const wasBootable = isBootable(host);
    const landing = host.image.land(ranges);
    const { isPage, isCleared, blocks } = landing;
    host.writes.land(host.image, blocks, landing.before);
    if (host.image.page() !== before) host.writes.compared();
    const view = this.#currentView();
    if (!wasTarget && host.image.page()?.copy === "inconsistent")
      this.#check("maps-joined", mapsJoined(host, view.hosts, landing.cold));
    const isAdopted = host.isUntrusted && wasTarget && host.image.page()?.copy === "in-sync";
    if (isAdopted) host.isUntrusted = false;
    if (wasStandalone && rightIn(host) === "elected")
      for (const paired of this.#watched) paired.isOutdated = false;
    if (isPage) this.#followSplit(view);
    compareCopies(this.#watched, blocks, this.#differing);
    if (isPage) {
      this.#check("one-right", oneRight(view));
      this.#check("one-grant", oneGrant(view));
      this.#check("lineage", lineage(view));
      this.#check("single-arbiter", singleArbiter(view));
      this.#check("counter-monotone", counterMonotone(name, before, host.image.page()));
    }
    const isEverything = isAdopted || (isPage && wasStandalone && rightIn(host) !== "sole");
    const current = isEverything ? this.#completed.keys() : blocks;
    this.#check("peer-current", peerCurrent(view.hosts, this.#ledger, this.#completed, current));
    const differing =
      isPage || isCleared ? this.#differing : blocks.filter((key) => this.#differing.has(key));
    this.#check("no-silent-divergence", noSilentDivergence(view.hosts, differing));
    const checked = wasBootable ? blocks : host.image.blocks();
    this.#check("epoch-order", epochOrder(host, this.#ledger, host.reach, checked));
    if (this.#lockstep.wasFollowed(host.image.applied()?.boot)) return;
    if (landing.cold.length > 0 && isBootable(host)) {
      const cleared = { cold: landing.cold, differing: this.#differing };
      const finding = clearedWhenEqual(host, view.hosts, this.#ledger, cleared);
      this.#check("cleared-when-equal", finding);
    }
    this.#check("epoch-order", epochKept(host, this.#ledger, landing));
    this.#check("applied-true", appliedTrue(host, this.#ledger, host.reach, landing));
  }

  died(name: string): void {
    const host = this.#find(name);
    if (host !== null) host.peek = null;
    this.#started.delete(name);
    this.#lockstep.hostDied(name);
    if (host !== null) learnTorn(host, this.#ledger, host.image.blocks());
    host?.damage.reset();
    host?.unexplained.died();
    const damaged = host?.disk.unmask() ?? null;
    if (damaged !== null) this.replaced(name, damaged);
    this.#checkAll();
  }

  replaced(name: string, ranges: Parameters<Watch["replaced"]>[1]): void {
    const host = this.#find(name);
    if (host === null) return;
    if (rightIn(host) === "sole") for (const peer of this.#watched) peer.isOutdated = peer !== host;
    const before = host.image;
    host.image = new DiskImage(host.disk.source());
    host.reach.clear();
    host.writes.clear();
    host.isUntrusted = true;
    host.wasDamaged = true;
    const { blocks } = host.image.land(ranges);
    host.unexplained.replaced(before, host.image);
    compareCopies(this.#watched, [...this.#completed.keys(), ...blocks], this.#differing);
  }

  damaged(name: string, damage: SilentDamage): void {
    const host = this.#find(name);
    if (host === null) return;
    host.wasDamaged = true;
    const isRunning = host.host.core() !== null;
    if (isRunning) host.damage.damaged(damage, host.image.countBlocks());
    const isInData = damage.sectors.some(({ offset }) => host.image.blocksIn(offset, 1).length > 0);
    if (isRunning && !isInData) host.disk.mask(damage);
    else this.replaced(name, damage.contents());
  }

  scrubbed(name: string, blocks: number): void {
    this.#find(name)?.damage.scrubbed(blocks);
  }

  recorded(): void {
    this.#checkAll();
  }

  /** Checks all invariants that depend only on disks and quorum records. */
  #checkAll(): void {
    this.#stepsLeft = Math.max(FULL_CHECK_EVERY, this.#completed.size);
    const view = this.#currentView();
    const { hosts } = view;
    if (this.#differing.size === 0) adoptEqualCopies(this.#watched);
    const keys = this.#completed.keys();
    this.#check("one-right", oneRight(view));
    this.#check("one-grant", oneGrant(view));
    this.#check("peer-current", peerCurrent(hosts, this.#ledger, this.#completed, keys));
    this.#check("no-silent-divergence", noSilentDivergence(hosts, this.#differing));
  }

  #commit(name: string, ops: readonly DiskOp[]): void {
    const host = this.#find(name);
    if (host === null) return;
    const blocks = blocksOf(host, ops, (boot) => this.#lockstep.forkWrittenBy(host, boot));
    if (blocks.length === 0) return;
    host.writes.submit(blocks);
    noteRepairs(host, this.#watched, blocks);
    this.#check("epoch-order", epochSubmitted(host, this.#ledger, host.reach, blocks));
  }

  /** Checks the writes that the active host completed in this step. */
  #complete(host: Watched, view: PairView): void {
    const { peek } = host;
    const id = peek?.running === true ? (peek.vmBoot?.id ?? null) : null;
    if (peek === null || id === null) return;
    const boot = this.#lockstep.forkOf(host.name, id);
    const to = peek.completed;
    if (host.boot === boot && to <= host.completed) return;
    const writes = takeCompleted(host, this.#ledger, boot, to);
    for (const { key, index } of writes)
      this.#completed.set(key, Math.max(this.#completed.get(key) ?? 0, index));
    if (writes.length === 0) return;
    const peer = peerIn(view, host.name);
    if (rightIn(host) === "sole" && peer !== null) {
      for (const write of writes) {
        this.#check("dirty-before-ack", dirtyBeforeAck(host, peer, this.#ledger, write));
      }
      return;
    }
    const keys = writes.map(({ key }) => key);
    this.#check("peer-current", peerCurrent(view.hosts, this.#ledger, this.#completed, keys));
  }

  readonly #check = (name: RuleName, finding: Finding): void => {
    if (finding === null || (this.#isSplit && SPLIT_RULES.has(name))) return;
    this.#options.violated(name, finding);
  };

  /** Tracks a permitted or forced split. Its end discards one side, so the bookkeeping restarts. */
  #followSplit({ hosts }: PairView): void {
    const areStandalone = hosts.length === 2 && hosts.every((host) => rightIn(host) === "sole");
    const isForced = hosts.some(wasForced);
    const wasSplit = this.#isSplit;
    this.#isSplit = areStandalone && (this.#options.maySplit || isForced);
    if (!wasSplit || this.#isSplit) return;
    this.#completed.clear();
    this.#ledger.resetAcknowledged();
  }

  #find(name: string): Watched | null {
    if (this.#watched.length === 0) this.#currentView();
    return this.#watched.find((host) => host.name === name) ?? null;
  }

  #refresh(name: string): Watched | null {
    const host = this.#find(name);
    if (host === null) return null;
    host.peek = host.host.core()?.peek() ?? null;
    this.#check("later-holder", this.#lockstep.takenOver(host, this.#options.now()));
    return host;
  }

  /** Built on first use, because the hosts are created after this watch. */
  #currentView(): PairView {
    if (this.#view === null) {
      const { now, record, hosts } = this.#options;
      this.#watched = hosts().map(watch);
      this.#view = new LiveView(this.#watched, now, record);
    }
    return this.#view;
  }
}

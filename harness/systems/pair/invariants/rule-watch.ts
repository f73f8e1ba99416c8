/** Checks each invariant when its inputs change. The first violation ends the run. */
import type { DiskOp } from "../../../../node/core/disk/ops.ts";
import type { VmBoot } from "../../../../node/core/identity.ts";
import type { HostEffect } from "../../../../node/core/pair/contract/contract.ts";
import type { QuorumRecord } from "../../../../node/core/quorum/messages.ts";
import type { ToSwitch } from "../../../../node/core/switch/frames.ts";
import type { Micros } from "../../../record/types.ts";
import { bootHoldsAcknowledged, newestBootRuns } from "./acknowledged.ts";
import {
  appliedTrue,
  clearedWhenEqual,
  dirtyBeforeAck,
  epochGiven,
  epochKept,
  epochOrder,
  intentFirst,
  isBootable,
  learnTorn,
  mapsJoined,
  noSilentDivergence,
  peerCurrent,
} from "./copies.ts";
import { type BlockKey, createDiskImage } from "./disk-image.ts";
import { adoptEqualCopies, compareCopies } from "./equal-copies.ts";
import { intakeHasRight, promiseCoversLease } from "./intake.ts";
import { createLedger, type GuestVersion, type Ledger } from "./ledger.ts";
import { LockstepWatch, outputRule } from "./lockstep.ts";
import { closedLog, LogWatch, silentStandby } from "./log-watch.ts";
import { type Finding, type PairLook, peerIn, rightIn } from "./look.ts";
import { counterMonotone, lineage, singleArbiter, staleNeverBoots } from "./pages.ts";
import { OrphanWatch, oneGrant, oneRight, oneRunner } from "./rights.ts";
import { type RuleName, SPLIT_RULES } from "./rules.ts";
import { type Doubts, sessionTruth } from "./session-truth.ts";
import { SumBook } from "./sum-book.ts";
import type { Watch } from "./watch.ts";
import type { ObservedHost } from "./watched.ts";
import { blocksOf, lookAt, noteRepairs, type Watched, wasForced, watch } from "./watched.ts";

export interface RuleWatchOptions {
  readonly now: () => Micros;
  /** In host order. */
  readonly hosts: () => readonly ObservedHost[];
  readonly record: (service: string) => QuorumRecord | null;
  /** The longest that a step of the protocol may take. Unit: microseconds. */
  readonly stepUs: Micros;
  /** The failure timeout, if the plan sets one. */
  readonly silenceUs?: Micros;
  /** Memory was flipped on purpose. */
  readonly mayFlip: () => boolean;
  /** The policy allows a split brain, which another check measures. */
  readonly maySplit: boolean;
  /** Lockstep output needs matching results from both machines. */
  readonly isCompared: boolean;
  readonly violated: (name: RuleName, detail: string) => void;
}

/**
 * Steps between full checks, which back up the incremental ones. The interval grows with the number
 * of blocks. A death, handshake or grant also triggers one.
 */
const EVERYTHING_EVERY = 1_000;
/** Writes executed between two looks at what the ledger may forget. */
const FORGET_EVERY = 4_096;

export function createRuleWatch(options: RuleWatchOptions): Watch {
  return new RuleWatch(options);
}

class RuleWatch implements Watch {
  readonly #options: RuleWatchOptions;
  readonly #ledger: Ledger = createLedger();
  readonly #lockstep = new LockstepWatch(this.#ledger);
  readonly #log = new LogWatch();
  readonly #sums = new SumBook();
  readonly #doubts: Doubts = new Map();
  readonly #orphans = new OrphanWatch();
  readonly #completed = new Map<BlockKey, number>();
  /** By host: a machine that has run nothing yet. */
  readonly #started = new Map<string, HostEffect & { readonly kind: "machine-start" }>();
  readonly #differing = new Set<BlockKey>();
  #watched: readonly Watched[] = [];
  #look: PairLook | null = null;
  /** Both are `sole`, and may be. */
  #isSplit = false;
  #stepsLeft = EVERYTHING_EVERY;
  #executed = 0;

  constructor(options: RuleWatchOptions) {
    this.#options = options;
  }

  effect(name: string, effect: HostEffect): void {
    if (effect.kind === "commit") this.#commit(name, effect.ops);
    // A reload drops the cache and the VM, as a crash does.
    else if (effect.kind === "reload-disk") this.died(name);
    else if (effect.kind === "machine-start") {
      this.#lockstep.recall();
      this.#ledger.begin(effect.vmBoot);
      this.#started.set(name, effect);
    } else if (effect.kind === "machine-run") {
      this.#begins(name, effect.vmBoot);
      this.#refresh(name);
      this.#judge("intake-has-right", intakeHasRight(this.#lookNow(), name, effect));
      const { order, time } = this.#log.execute(name, effect.vmBoot.id, effect.entries);
      this.#judge("log-order", order);
      this.#judge("time", time);
    } else if (effect.kind === "machine-restore") {
      this.#sums.forget(name);
      this.#log.forget(name);
    } else if (effect.kind === "send-switch") {
      const { frame } = effect;
      if (frame.kind === "data") this.#release(name, frame);
      else if (frame.kind === "rack") {
        const host = this.#refresh(name);
        if (host === null) return;
        this.#judge("silent-standby", silentStandby(host));
        this.#judge("input-kept", this.#log.free(this.#lookNow(), host, frame));
      }
    } else if (effect.kind === "note") {
      const { note } = effect;
      if (note.what === "alert" && note.code === "machines-differ" && !this.#options.mayFlip())
        this.#judge("equal-state", `${name} finds: ${note.detail}`);
    } else if (effect.kind === "mark") {
      const isForeign = this.#watched.some((host) => host.isForeign);
      if (effect.mark === "reconnect-D17" && !isForeign)
        this.#judge("lineage", `${name} and its peer have incompatible metadata pages (D17)`);
    } else if (effect.kind === "send-peer") {
      const { kind } = effect.frame.body;
      if (kind === "hello") this.#everything();
      else if (kind === "logged") {
        const host = this.#refresh(name);
        if (host !== null) this.#judge("closed-log", closedLog(host));
      }
    }
  }

  /**
   * Checks a machine's boot blocks at its first input. A paused host may start one it never runs.
   */
  #begins(name: string, { id }: VmBoot): void {
    const started = this.#started.get(name);
    if (started === undefined) return;
    this.#started.delete(name);
    if (started.vmBoot.id !== id) return;
    this.#judge("no-lost-ack", bootHoldsAcknowledged(name, this.#ledger, started.blocks));
  }

  readonly #idOf = (host: string, boot: string): string => this.#lockstep.lineOf(host, boot);

  #release(name: string, frame: ToSwitch & { readonly kind: "data" }): void {
    const host = this.#refresh(name);
    const id = this.#lockstep.lineOf(name, frame.vmBoot.id);
    const output = this.#ledger.release({ id }, frame);
    if (host === null) return;
    const look = this.#lookNow();
    this.#judge("silent-standby", silentStandby(host));
    this.#judge("output-rule", outputRule(look, host, output));
    this.#judge("later-holder", this.#lockstep.leftBehind(look, host, output));
    if (this.#options.isCompared)
      this.#judge("output-rule", this.#sums.releaseRule(look, host, output));
  }

  stepped(name: string): void {
    const look = this.#lookNow();
    const host = this.#refresh(name);
    this.#judge("one-runner", oneRunner(look));
    if (host !== null) this.#judge("stale-never-boots", staleNeverBoots(host));
    this.#judge("no-orphan-vm", this.#orphans.judge(look, this.#options.stepUs));
    this.#judge("promise-covers-lease", promiseCoversLease(look));
    const { stepUs, silenceUs = 0 } = this.#options;
    this.#judge("session-truth", sessionTruth(look, this.#doubts, stepUs + 2 * silenceUs));
    this.#judge("no-lost-ack", newestBootRuns(look, this.#ledger, this.#idOf));
    if (host !== null) this.#complete(host, look);
    this.#stepsLeft -= 1;
    if (this.#stepsLeft <= 0) this.#everything();
  }

  result(...[name, vmBoot, result]: Parameters<Watch["result"]>): void {
    const host = this.#find(name);
    if (host?.peek?.lockstep != null) this.#compareMachines(name, vmBoot, result);
    if (host !== null && this.#lockstep.follow(host, vmBoot, result)) return;
    this.#ledger.execute({ id: this.#lockstep.lineOf(name, vmBoot.id) }, result);
    this.#executed += result.writes.length;
    if (this.#executed < FORGET_EVERY) return;
    this.#executed = 0;
    this.#forget();
  }

  #compareMachines(...[name, vmBoot, result]: Parameters<Watch["result"]>): void {
    this.#sums.note(name, vmBoot, result);
    if (this.#options.mayFlip()) return;
    this.#judge("equal-state", this.#sums.equalRule(this.#lookNow(), name, result));
  }

  given(name: string, offset: number, length: number): void {
    const host = this.#find(name);
    if (host === null) return;
    const blocks = host.image.blocksIn(offset, length).filter((key) => !host.repairs.delete(key));
    if (blocks.length === 0) return;
    this.#judge("intent-first", intentFirst(host, this.#watched, blocks));
  }

  landed(name: string, ranges: Parameters<Watch["landed"]>[1]): void {
    const host = this.#find(name);
    if (host === null) return;
    const wasSole = rightIn(host) === "sole";
    const before = host.image.page();
    const wasTarget = before?.copy === "inconsistent";
    const wasBootable = isBootable(host);
    const landing = host.image.land(ranges);
    const { isPage, isCleared, blocks } = landing;
    const look = this.#lookNow();
    if (!wasTarget && host.image.page()?.copy === "inconsistent")
      this.#judge("maps-joined", mapsJoined(host, look.hosts, landing.cold));
    const isAdopted = host.isForeign && wasTarget && host.image.page()?.copy === "in-sync";
    if (isAdopted) host.isForeign = false;
    if (isPage) this.#followSplit(look);
    compareCopies(this.#watched, blocks, this.#differing);
    if (isPage) {
      this.#judge("one-right", oneRight(look));
      this.#judge("one-grant", oneGrant(look));
      this.#judge("lineage", lineage(look));
      this.#judge("single-arbiter", singleArbiter(look));
      this.#judge("counter-monotone", counterMonotone(name, before, host.image.page()));
    }
    const isEverything = isAdopted || (isPage && wasSole && rightIn(host) !== "sole");
    const current = isEverything ? this.#completed.keys() : blocks;
    this.#judge("peer-current", peerCurrent(look.hosts, this.#ledger, this.#completed, current));
    const differing =
      isPage || isCleared ? this.#differing : blocks.filter((key) => this.#differing.has(key));
    this.#judge("no-silent-divergence", noSilentDivergence(look.hosts, differing));
    const judged = wasBootable ? blocks : host.image.blocks();
    this.#judge("epoch-order", epochOrder(host, this.#ledger, host.reach, judged));
    if (this.#lockstep.wasFollowed(host.image.applied()?.boot)) return;
    if (landing.cold.length > 0 && isBootable(host)) {
      const cleared = { cold: landing.cold, differing: this.#differing };
      const finding = clearedWhenEqual(host, look.hosts, this.#ledger, cleared);
      this.#judge("cleared-when-equal", finding);
    }
    this.#judge("epoch-order", epochKept(host, this.#ledger, landing));
    this.#judge("applied-true", appliedTrue(host, this.#ledger, host.reach, landing));
  }

  died(name: string): void {
    const host = this.#find(name);
    if (host !== null) host.peek = null;
    this.#started.delete(name);
    this.#lockstep.lose(name);
    if (host !== null) learnTorn(host, this.#ledger, host.image.blocks());
    this.#everything();
  }

  replaced(name: string, ranges: Parameters<Watch["replaced"]>[1]): void {
    const host = this.#find(name);
    if (host === null) return;
    host.image = createDiskImage(host.host.disk());
    host.reach.clear();
    host.isForeign = true;
    host.wasDamaged = true;
    const { blocks } = host.image.land(ranges);
    compareCopies(this.#watched, [...this.#completed.keys(), ...blocks], this.#differing);
  }

  recorded(): void {
    this.#everything();
  }

  /** Checks all invariants that depend only on disks and quorum records. */
  #everything(): void {
    this.#stepsLeft = Math.max(EVERYTHING_EVERY, this.#completed.size);
    const look = this.#lookNow();
    const { hosts } = look;
    if (this.#differing.size === 0) adoptEqualCopies(this.#watched);
    const keys = this.#completed.keys();
    this.#judge("one-right", oneRight(look));
    this.#judge("one-grant", oneGrant(look));
    this.#judge("peer-current", peerCurrent(hosts, this.#ledger, this.#completed, keys));
    this.#judge("no-silent-divergence", noSilentDivergence(hosts, this.#differing));
  }

  #commit(name: string, ops: readonly DiskOp[]): void {
    const host = this.#find(name);
    const blocks = blocksOf(ops);
    if (host === null || blocks.length === 0) return;
    noteRepairs(host, this.#watched, blocks);
    this.#judge("epoch-order", epochGiven(host, this.#ledger, host.reach, blocks));
  }

  /** Checks the writes that the active host completed in this step. */
  #complete(host: Watched, look: PairLook): void {
    const { peek } = host;
    const id = peek?.running === true ? (peek.vmBoot?.id ?? null) : null;
    if (peek === null || id === null) return;
    const boot = this.#lockstep.lineOf(host.name, id);
    const to = peek.completed;
    if (host.boot === boot && to <= host.completed) return;
    const writes = this.#newlyComplete(host, boot, to);
    if (writes.length === 0) return;
    const peer = peerIn(look, host.name);
    if (rightIn(host) === "sole" && peer !== null) {
      for (const write of writes) {
        this.#judge("dirty-before-ack", dirtyBeforeAck(host, peer, this.#ledger, write));
      }
      return;
    }
    const keys = writes.map(({ key }) => key);
    this.#judge("peer-current", peerCurrent(look.hosts, this.#ledger, this.#completed, keys));
  }

  #newlyComplete(host: Watched, boot: string, to: number): readonly GuestVersion[] {
    const ledger = this.#ledger.boot(boot);
    if (ledger === null) return [];
    if (host.boot !== boot) host.completed = 0;
    host.boot = boot;
    const writes: GuestVersion[] = [];
    for (let number = host.completed + 1; number <= to; number += 1) {
      const write = ledger.write(number);
      if (write === undefined) continue;
      writes.push(write);
      const { key, index } = write;
      this.#completed.set(key, Math.max(this.#completed.get(key) ?? 0, index));
    }
    host.completed = Math.max(host.completed, to);
    return writes;
  }

  #forget(): void {
    const hosts = this.#watched;
    this.#ledger.forget({
      writesAbove: (boot) => {
        const completed = hosts.map((host) => (host.boot === boot ? host.completed : 0));
        const reached = hosts.map(({ reach }) => reach.get(boot) ?? Number.MAX_SAFE_INTEGER);
        return Math.min(Math.max(...completed), ...reached);
      },
      isHeld: (key, sum) => hosts.some(({ image }) => image.sum(key) === sum),
    });
  }

  #judge(name: RuleName, finding: Finding): void {
    if (finding === null || (this.#isSplit && SPLIT_RULES.has(name))) return;
    this.#options.violated(name, finding);
  }

  /** Tracks a permitted or forced split. Its end discards one side, so the bookkeeping restarts. */
  #followSplit({ hosts }: PairLook): void {
    const areSole = hosts.length === 2 && hosts.every((host) => rightIn(host) === "sole");
    const isForced = hosts.some(wasForced);
    const wasSplit = this.#isSplit;
    this.#isSplit = areSole && (this.#options.maySplit || isForced);
    if (!wasSplit || this.#isSplit) return;
    this.#completed.clear();
    this.#ledger.forgive();
  }

  #find(name: string): Watched | null {
    if (this.#watched.length === 0) this.#lookNow();
    for (const host of this.#watched) if (host.name === name) return host;
    return null;
  }

  #refresh(name: string): Watched | null {
    const host = this.#find(name);
    if (host === null) return null;
    host.peek = host.host.core()?.peek() ?? null;
    this.#judge("later-holder", this.#lockstep.takenOver(host, this.#options.now()));
    return host;
  }

  /** The hosts are known only when all are made. */
  #lookNow(): PairLook {
    if (this.#look === null) {
      const { now, record, hosts } = this.#options;
      this.#watched = hosts().map(watch);
      this.#look = lookAt(this.#watched, now, record);
    }
    return this.#look;
  }
}

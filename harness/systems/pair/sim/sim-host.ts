/**
 * One VM's part of a simulated host process. It drives the core, the protocol's state machine, with
 * simulated links, a disk and a machine (the host's instance of the VM). In each step the core
 * takes one event and returns effects, which start in order and at once. cluster.ts creates it.
 */

import { crc32 } from "node:zlib";
import type { DiskContents } from "../../../../node/core/disk/ops.ts";
import { createStore } from "../../../../node/core/disk/store.ts";
import { invariant, unreachable } from "../../../../node/core/invariant.ts";
import type {
  HostConfig,
  HostEffect,
  OperatorCommand,
} from "../../../../node/core/pair/contract/contract.ts";
import type { PeerFrame } from "../../../../node/core/pair/contract/frames.ts";
import type {
  QuorumAnswer,
  QuorumFrame,
  QuorumRequest,
} from "../../../../node/core/quorum/messages.ts";
import type { FromSwitch, ToSwitch } from "../../../../node/core/switch/frames.ts";
import type { MachineFactory } from "../../../../node/ports/machine.ts";
import { EXIT } from "../../../../node/wire/control.ts";
import { SimDisk } from "../../../bed/sim/disk.ts";
import type { Draws } from "../../../bed/sim/draws.ts";
import { createStandstill, type Standing, type Standstill } from "../../../bed/sim/gate.ts";
import { drawHostClock, type FaultyHostClock } from "../../../bed/sim/host-clock.ts";
import type { LinkEnd } from "../../../bed/sim/link.ts";
import { logNote } from "../../../bed/sim/run-log.ts";
import type { SparseBytes } from "../../../bed/sim/sparse-bytes.ts";
import {
  drawsOf,
  millis,
  reportStart,
  type SimProcess,
  type World,
} from "../../../bed/sim/world.ts";
import { RECOVERY_SOURCE } from "../../../record/dr.ts";
import type { ClusterSpec, DiskSource } from "../../../rig/rig.ts";
import type { Outlet } from "../../../vm/sim/links.ts";
import type { SitesWatch } from "../invariants/sites.ts";
import type { Watch } from "../invariants/watch.ts";
import { type Core, drawIds, type HostInput, type MakeCore, stepAt } from "./core.ts";
import { createHostDisk, type HostDisk } from "./host-disk.ts";
import {
  isClientInput,
  type LinkOwner,
  pathEnd,
  SimWan,
  serviceEnd,
  switchEnd,
} from "./host-ends.ts";
import { HostMachine } from "./host-machine.ts";
import { HostOutlets } from "./host-outlets.ts";
import { usedDisk } from "./used-disk.ts";

export interface SimHostOptions {
  readonly config: HostConfig;
  /** Null for a simulated native program. */
  readonly factory: MachineFactory | null;
  readonly machines: Pick<ClusterSpec, "memoryPages" | "stallMs">;
  readonly makeCore: MakeCore;
  readonly isErratic: boolean;
  readonly watch: Watch;
  readonly sites: SitesWatch;
  /** Called when the host starts to accept and dial connections. */
  readonly ready: () => void;
  /** Called when the process ends by itself. */
  readonly exited: (status: number) => void;
}

const START_MAX_US = 30_000;
const TICK_JITTER_US = 800;

export class SimHost implements SimProcess {
  readonly name: string;
  readonly source: string;
  readonly clock: FaultyHostClock;
  readonly #world: World;
  readonly #options: SimHostOptions;
  readonly #draws: Draws;
  readonly #ids: Draws;
  readonly #disk: SimDisk;
  readonly #outlets: HostOutlets;
  #core: Core | null = null;
  #driver: HostDisk | null = null;
  readonly #standstill: Standstill;
  readonly #machine: HostMachine;
  #isAlive = true;
  /** The incarnation, from 0. Timers of older ones are ignored. */
  #incarnation = 0;
  #armed: (() => boolean) | null = null;
  #areIdsWanted = false;

  constructor(world: World, options: SimHostOptions) {
    const { config, watch } = options;
    this.name = config.host;
    this.source = config.dr?.site === "recovery" ? RECOVERY_SOURCE : `host ${config.host}`;
    this.#world = world;
    this.#options = options;
    this.#draws = drawsOf(world, this.source);
    this.#ids = drawsOf(world, `${this.source}/ids`);
    this.#standstill = createStandstill(drawsOf(world, `${this.source}/still`));
    this.clock = drawHostClock((of) => drawsOf(world, `${this.source}/${of}`), config.timing);
    this.#outlets = new HostOutlets(config.vm, this.clock);
    this.#disk = new SimDisk({
      clock: world.clock,
      draws: drawsOf(world, `${this.source}/disk`),
      given: (offset, length) => watch.given(this.name, offset, length),
      landed: (ranges) => watch.landed(this.name, ranges),
      replaced: (ranges) => watch.replaced(this.name, ranges),
      damaged: (damage) => watch.damaged(this.name, damage),
    });
    this.#machine = new HostMachine(world, {
      ...options,
      draws: this.#draws,
      stalls: drawsOf(world, `${this.source}/machine`),
      source: this.source,
      hostClock: this.clock,
      standstill: this.#standstill,
      peek: () => this.#core?.peek(),
      sums: () => this.#driver?.sumsOf,
      deliver: (event) => this.#deliver(event),
    });
  }

  /** Null while the process is down or still starting. */
  core(): Core | null {
    return this.#isAlive ? this.#core : null;
  }

  isAlive(): boolean {
    return this.#isAlive;
  }

  start(): void {
    this.#isAlive = true;
    const incarnation = this.#incarnation;
    this.#world.clock.after(this.#draws.below(START_MAX_US), () => {
      if (this.#isIncarnation(incarnation)) this.#world.guarded(this.name, () => this.#boot());
    });
  }

  kill(): void {
    if (!this.#isAlive) return;
    this.#isAlive = false;
    this.#incarnation += 1;
    this.#armed = null;
    this.#core = null;
    this.#driver = null;
    this.#areIdsWanted = false;
    this.#standstill.reset();
    this.#machine.kill();
    this.#disk.powerOff();
    this.#options.watch.died(this.name);
  }

  /** Kills the host between two effects of its next step for which the condition holds. */
  armKill(condition: () => boolean): void {
    this.#armed = condition;
  }

  /** Stalls the host for the given reason until `end`. Has no effect on a dead host. */
  hold(as: Standing): void {
    if (this.#isAlive) this.#standstill.hold(as);
  }

  end(as: Standing): void {
    this.#standstill.end(as);
  }

  is(as: Standing): boolean {
    return this.#standstill.is(as);
  }

  quiesce(): void {
    this.hold("quiesced");
  }

  isQuiet(): boolean {
    if (!this.#isAlive || this.#standstill.all.isClosed()) return true;
    const hasPendingWrites = this.core()?.peek().hasPendingWrites === true;
    return !hasPendingWrites && (this.#driver?.isIdle() ?? true) && this.#machine.isIdle;
  }

  operate(command: OperatorCommand): void {
    this.#deliver({ kind: "operator", command });
  }

  /** For machine faults. */
  machine(): HostMachine["client"] {
    return this.#machine.client;
  }

  disk(): DiskSource {
    return this.#disk.source(this.name);
  }

  /** For disk faults. */
  rawDisk(): SimDisk {
    return this.#disk;
  }

  /** Replaces a dead host's disk; null gives a blank one. Returns how many blocks differ. */
  replaceDisk(by: SparseBytes | null): number {
    invariant(!this.#isAlive, "the disk of a living host is not exchanged");
    const before = this.#disk.save();
    this.#disk.replace(by);
    return before.countDifferent(this.#disk.save());
  }

  giveUsedDisk(blocks: number): number {
    return this.replaceDisk(usedDisk(this.#options.config, blocks));
  }

  attachPath(id: string, outlet: Outlet<PeerFrame>): LinkEnd<PeerFrame> {
    this.#outlets.paths.set(id, outlet);
    return pathEnd(this.#owner, id);
  }

  attachService(
    id: string,
    outlet: Outlet<QuorumFrame<QuorumRequest>>,
  ): LinkEnd<QuorumFrame<QuorumAnswer>> {
    this.#outlets.services.set(id, outlet);
    return serviceEnd(this.#owner, id);
  }

  attachSwitch(id: string, outlet: Outlet<ToSwitch>): LinkEnd<FromSwitch> {
    this.#outlets.switches.set(id, outlet);
    return switchEnd(this.#owner, id);
  }

  readonly #owner: LinkOwner = {
    state: { isAlive: () => this.core() !== null, isPaused: () => this.#standstill.all.isClosed() },
    deliver: (event) => {
      if (isClientInput(event)) this.#standstill.clients.pass(() => this.#deliver(event));
      else this.#deliver(event);
    },
  };

  readonly wan = new SimWan(this.#owner);

  #boot(): void {
    const { config, makeCore } = this.#options;
    const { cluster, vm, volumes, host } = config;
    const store = createStore(this.#disk, crc32, { cluster, host, vm, volumes });
    const incarnation = this.#incarnation;
    this.#driver = createHostDisk(this.#world, {
      host,
      scrubbed: (blocks) => this.#options.watch.scrubbed(this.name, blocks),
      saved: (blocks) => this.#options.sites.saved(config.dr?.site ?? "primary", blocks),
      reopen: () => this.#disk.reopen(),
      disk: { flush: this.#flush },
      store,
      draws: this.#draws,
      isAlive: () => this.#isIncarnation(incarnation),
      dispatch: (event) => this.#deliver(event),
    });
    this.#driver.load(
      (contents) => this.#begin(makeCore(config), contents, incarnation),
      (code, why) => this.#failDisk(code, why),
    );
  }

  #begin(core: Core, disk: DiskContents, incarnation: number): void {
    this.#core = core;
    this.#deliver({ kind: "start", disk, ids: drawIds(this.#ids) });
    this.#startTicks();
    if (incarnation > 0) reportStart(this.#world, this.name, incarnation);
    this.#options.ready();
  }

  #failDisk(code: string, why: string): void {
    this.#world.log.report(this.source, "failed", { code, why });
    this.#options.exited(EXIT.diskFailed);
  }

  /** A paused process sees the completion only when it resumes. */
  readonly #flush: SimDisk["flush"] = (done) => {
    this.#disk.flush((error) => this.#standstill.all.pass(() => done(error)));
  };

  #isIncarnation(incarnation: number): boolean {
    return this.#isAlive && incarnation === this.#incarnation;
  }

  #startTicks(): void {
    const periodUs = millis(this.#options.config.timing.tick);
    const incarnation = this.#incarnation;
    const next = (): void =>
      this.#world.clock.after(periodUs + this.#draws.below(TICK_JITTER_US), due);
    const fire = (): void => {
      this.#deliver({ kind: "tick" });
      if (this.#isIncarnation(incarnation)) next();
    };
    const due = (): void => {
      if (this.#isIncarnation(incarnation)) this.#standstill.all.passTimer(fire);
    };
    next();
  }

  #deliver(event: HostInput): void {
    if (this.#standstill.all.isClosed()) this.#standstill.all.pass(() => this.#step(event));
    else this.#step(event);
  }

  #step(event: HostInput): void {
    const core = this.#core;
    if (core === null || !this.#isAlive) return;
    const at = this.#world.clock.now();
    try {
      const effects = stepAt(core, event, this.clock, at);
      this.#machine.client.observe?.(core.peek(), this.clock.read(at));
      this.#perform(effects);
      if (!this.isAlive()) return;
      this.#options.watch.stepped(this.name);
      // Refill the ids ahead of any queued event: the core needs them within its next steps.
      if (!this.#areIdsWanted) return;
      this.#areIdsWanted = false;
      this.#step({ kind: "ids", ids: drawIds(this.#ids) });
    } catch (error: unknown) {
      this.#world.threw(this.name, error);
    }
  }

  #perform(effects: readonly HostEffect[]): void {
    const { config, sites } = this.#options;
    const isCut = effects.length > 1 && this.#armed?.() === true;
    const whole = isCut ? 1 + this.#draws.below(effects.length - 1) : effects.length;
    for (const effect of isCut ? effects.slice(0, whole) : effects) {
      this.#options.watch.effect(this.name, effect);
      if (config.dr !== undefined) sites.effect(config.dr.site, effect);
      this.#start(effect);
    }
    if (isCut) this.kill();
  }

  #start(effect: HostEffect): void {
    switch (effect.kind) {
      case "send-wan":
        this.wan.send(effect);
        return;
      case "send-peer":
      case "close-path":
      case "send-service":
      case "send-switch":
        this.#outlets.perform(effect);
        return;
      case "commit":
      case "read-volumes":
      case "read-blocks":
      case "read-range":
      case "save-blocks":
      case "save-part":
      case "check-disk":
      case "probe-disk":
      case "reload-disk":
        this.#driver?.perform(effect);
        return;
      case "machine-start":
      case "machine-run":
      case "machine-freeze":
      case "machine-read":
      case "machine-restore":
      case "machine-stop":
      case "guest-data":
        this.#machine.perform(effect);
        return;
      case "need-ids":
        this.#areIdsWanted = true;
        return;
      case "note":
        logNote(this.#world.log, this.source, effect.note);
        return;
      case "mark":
        this.#world.log.mark(effect.mark);
        return;
      default:
        unreachable(effect);
    }
  }
}

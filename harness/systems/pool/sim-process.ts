/**
 * One process of a simulated pool: a host, or the shared storage. It feeds events to the protocol's
 * state machine (the core), and performs the resulting effects on simulated links, disks and VMs.
 * sim-pool.ts creates one for each node.
 */

import { crc32 } from "node:zlib";
import type { DiskContents } from "../../../node/core/disk/ops.ts";
import { createStore } from "../../../node/core/disk/store.ts";
import { invariant } from "../../../node/core/invariant.ts";
import {
  type PoolConfig,
  type PoolCore,
  type PoolEffect,
  type PoolEvent,
  STORAGE,
} from "../../../node/core/pool/contract.ts";
import { PoolHost } from "../../../node/core/pool/host.ts";
import type { PoolMessage } from "../../../node/core/pool/messages.ts";
import { Storage } from "../../../node/core/pool/storage.ts";
import { POOL_TICK, poolTiming, RATE_BOUND } from "../../../node/core/pool/timing.ts";
import type { FromSwitch, ToSwitch } from "../../../node/core/switch/frames.ts";
import { PoolVm } from "../../../node/native/pool-vm.ts";
import type { MachineClient } from "../../../node/ports/machine-client.ts";
import { SimDisk } from "../../bed/sim/disk.ts";
import type { Draws } from "../../bed/sim/draws.ts";
import { createStandstill, type Standstill } from "../../bed/sim/gate.ts";
import { drawHostClock, type HostClock, onRunClock } from "../../bed/sim/host-clock.ts";
import type { LinkEnd } from "../../bed/sim/link.ts";
import { logNote } from "../../bed/sim/run-log.ts";
import { drawsOf, millis, reportStart, type SimProcess, type World } from "../../bed/sim/world.ts";
import { isErratic, simulatedTraitsOf } from "../../guests/guest.ts";
import { guestOf } from "../../guests/registry.ts";
import type { ClusterSpec } from "../../rig/rig.ts";
import { type CommitQueue, createCommitQueue } from "../../vm/sim/commit-queue.ts";
import { EventLoop } from "../../vm/sim/event-loop.ts";
import { moduleFactoryOf } from "../../vm/sim/guest.ts";
import type { Outlet } from "../../vm/sim/links.ts";
import { createSimulatedMachine, type MachineWiring } from "../../vm/sim/machines.ts";

interface Options {
  readonly name: string;
  readonly source: string;
  readonly spec: ClusterSpec;
  readonly config: PoolConfig;
  readonly watchProgram: MachineWiring["watchProgram"];
  /** Called when the process accepts and makes connections. */
  readonly ready: () => void;
}

const START_MAX_US = 30_000;

/** It needs no quiescing before an audit, because a pool has no second copy to compare. */
export class SimPoolProcess implements SimProcess {
  readonly name: string;
  readonly source: string;
  readonly #world: World;
  readonly #options: Options;
  readonly #draws: Draws;
  readonly #clock: HostClock;
  readonly #pause: Standstill;
  readonly #peers = new Map<string, (message: PoolMessage) => void>();
  readonly #switches = new Map<string, Outlet<ToSwitch>>();
  readonly #disks = new Map<string, SimDisk>();
  readonly #queues = new Map<string, CommitQueue>();
  readonly #vms = new Map<string, PoolVm>();
  readonly #loop: EventLoop;
  #core: PoolCore | null = null;
  #isAlive = true;
  /** Timers and disk operations of an earlier incarnation are ignored. */
  #incarnation = 0;

  constructor(world: World, options: Options) {
    const stream = (purpose: string): Draws => drawsOf(world, `${options.source}/${purpose}`);
    this.name = options.name;
    this.source = options.source;
    this.#world = world;
    this.#options = options;
    this.#draws = stream("process");
    this.#clock = drawHostClock(stream, { rateBound: RATE_BOUND });
    this.#pause = createStandstill(stream("pause"));
    this.#loop = new EventLoop(world, {
      process: this.name,
      draws: stream("loop"),
      standstill: this.#pause,
    });
    for (const { vm, memoryPages } of options.config.vms) {
      if (this.name !== STORAGE) this.#addMachine(vm, memoryPages, stream(vm));
      else this.#disks.set(vm, new SimDisk({ clock: world.clock, draws: stream(vm) }));
    }
  }

  isAlive(): boolean {
    return this.#isAlive;
  }

  start(): void {
    this.#isAlive = true;
    this.#after(this.#draws.below(START_MAX_US), () => this.#openDisks(new Map()));
  }

  kill(): void {
    if (!this.#isAlive) return;
    this.#isAlive = false;
    this.#incarnation += 1;
    this.#core = null;
    this.#pause.reset();
    for (const [vm, hosted] of this.#vms) hosted.perform({ kind: "machine-stop", vm });
    this.#loop.reset();
    for (const disk of this.#disks.values()) disk.powerOff();
  }

  pause(): void {
    this.#pause.hold("paused");
  }

  resume(): void {
    this.#pause.end("paused");
  }

  isPaused(): boolean {
    return this.#pause.is("paused");
  }

  attachPeer(peer: string, send: Outlet<PoolMessage>["send"]): LinkEnd<PoolMessage> {
    return this.#linkEnd(
      (conn) => {
        this.#peers.set(peer, (message) => send(conn, message));
        this.#step({ kind: "connected", peer });
      },
      (message) => ({ kind: "message", peer, message }),
    );
  }

  attachSwitch(id: string, outlet: Outlet<ToSwitch>): LinkEnd<FromSwitch> {
    this.#switches.set(id, outlet);
    return this.#linkEnd(
      (conn) => this.#step({ kind: "switch-up", switch: id, conn }),
      (frame) => ({ kind: "switch-frame", switch: id, frame }),
    );
  }

  #linkEnd<Frame>(
    up: (conn: number) => void,
    eventOf: (frame: Frame) => PoolEvent,
  ): LinkEnd<Frame> {
    return {
      isAlive: () => this.#core !== null,
      isPaused: () => this.isPaused(),
      up: (conn) => this.#pause.all.pass(() => up(conn)),
      down: () => undefined,
      frame: (_conn, frame) => this.#dispatch(eventOf(frame)),
    };
  }

  #addMachine(vm: string, memoryPages: number, draws: Draws): void {
    const spec = { ...this.#options.spec, memoryPages };
    const { config, watchProgram } = this.#options;
    const { heartbeat, timeout } = poolTiming(config.timeout);
    const traits = simulatedTraitsOf(guestOf(spec));
    const hosted = new PoolVm(vm, {
      createMachine: (): MachineClient => machine,
      view: () => (this.#core instanceof PoolHost ? this.#core.viewOf(vm) : undefined),
      dispatch: (event) => {
        // A simulated thread replies between steps by itself.
        if (traits?.readsDisk === true) this.#loop.post(() => this.#dispatch(event));
        else this.#dispatch(event);
      },
    });
    const machine = createSimulatedMachine(this.#world, {
      ...spec,
      traits,
      isErratic: isErratic(guestOf(spec)),
      source: this.source,
      factory: moduleFactoryOf(spec),
      draws,
      stalls: draws,
      spec: config,
      timers: this.#loop,
      hostClock: this.#clock,
      timing: { beat: heartbeat, lease: timeout },
      dispatch: hosted.dispatch,
      openVolume: hosted.openVolume,
      watchProgram,
    });
    this.#vms.set(vm, hosted);
  }

  /** Opens the disks one after the other, formatting blank ones, and then starts the core. */
  #openDisks(opened: Map<string, DiskContents>): void {
    const [vm, disk] = [...this.#disks][opened.size] ?? [];
    if (vm === undefined || disk === undefined) {
      this.#begin(opened);
      return;
    }
    const { volumes } = this.#options.config;
    const { cluster } = this.#world;
    const store = createStore(disk, crc32, { cluster, host: STORAGE, vm, volumes });
    const found = store.open();
    invariant(found.ok, "a power loss leaves a disk that opens");
    const incarnation = this.#incarnation;
    const queue = createCommitQueue(this.#world, {
      disk,
      store,
      draws: this.#draws,
      isAlive: () => incarnation === this.#incarnation,
      dispatch: (result) => {
        const { kind } = result;
        if (
          kind === "disk-done" ||
          kind === "disk-failed" ||
          kind === "volumes-read" ||
          kind === "blocks-read"
        )
          this.#dispatch({ vm, ...result });
      },
    });
    this.#queues.set(vm, queue);
    disk.flush(() => {
      found.finishFormat?.();
      disk.flush(() => this.#openDisks(opened.set(vm, found.contents)));
    });
  }

  #begin(disks: ReadonlyMap<string, DiskContents>): void {
    const { name, config, ready } = this.#options;
    this.#core =
      name === STORAGE ? new Storage(config) : new PoolHost(name, config, () => this.#draws.id());
    this.#step({ kind: "start", disks });
    if (name !== STORAGE) this.#tick();
    if (this.#incarnation > 0) reportStart(this.#world, name, this.#incarnation);
    ready();
  }

  #tick(): void {
    this.#after(millis(POOL_TICK), () => this.#tick());
    this.#step({ kind: "tick" });
  }

  #after(spanUs: number, act: () => void): void {
    const incarnation = this.#incarnation;
    this.#world.clock.after(spanUs, () => {
      if (incarnation === this.#incarnation) this.#pause.all.passTimer(act);
    });
  }

  #dispatch(event: PoolEvent): void {
    this.#pause.all.pass(() => this.#step(event));
  }

  #step(event: PoolEvent): void {
    const at = this.#world.clock.now();
    const clocks = { now: this.#clock.read(at), wallMs: this.#clock.wall(at) };
    this.#world.guarded(this.name, () => {
      const effects = this.#core?.step(event, clocks) ?? [];
      for (const hosted of this.#vms.values()) hosted.observe(clocks.now);
      for (const effect of effects) this.#perform(effect);
    });
  }

  #perform(effect: PoolEffect): void {
    if (effect.kind === "send") {
      this.#peers.get(effect.peer)?.(effect.message);
    } else if (effect.kind === "send-switch") {
      this.#switches.get(effect.switch)?.send(effect.conn, onRunClock(this.#clock, effect.frame));
    } else if (effect.kind === "note") {
      logNote(this.#world.log, this.source, effect.note);
    } else if (effect.kind === "mark") {
      this.#world.log.mark(effect.mark);
    } else if (effect.kind === "commit") {
      this.#queues.get(effect.vm)?.commit(effect.token, effect.ops);
    } else if (effect.kind === "read-volumes") {
      this.#queues.get(effect.vm)?.readAll(effect.token, effect.only);
    } else if (effect.kind === "read-blocks") {
      this.#queues.get(effect.vm)?.readBlocks(effect.token, effect.volume, effect.lbas);
    } else {
      this.#vms.get(effect.vm)?.perform(effect);
    }
  }
}

/**
 * Runs a checkpointed VM image behind the `MachineClient` interface. The machine that the host's
 * core sees is a replica (node/checkpoint), which needs no thread. On the active host, an emulator
 * runs ahead of it: QEMU on a real host, and a stand-in on a simulated one.
 */

import type { VmBoot } from "../core/identity.ts";
import { invariant } from "../core/invariant.ts";
import type { BootBlock, Entry, MachineSpec, VolumeShape } from "../core/machine/entry.ts";
import { CHECKPOINT_TRAITS } from "../core/machine/traits.ts";
import type { Instant, Milliseconds } from "../core/units.ts";
import type { HostVolumes } from "../native/host-volumes.ts";
import type { StoredVolume } from "../native/volume.ts";
import type {
  MachineCallbacks,
  MachineClient,
  ObservedHost,
  Snapshots,
  Timers,
} from "../ports/machine-client.ts";
import { type Emulator, Feeder, type FeederOptions } from "./feeder.ts";
import { type Checkpoint, isShutdown } from "./pieces.ts";
import { Replica } from "./replica.ts";

export interface EmulatorBoot {
  readonly vmBoot: VmBoot;
  readonly replica: Replica;
  readonly shape: VolumeShape;
  readonly stored: StoredVolume;
  readonly offer: (checkpoint: Checkpoint) => void;
  readonly fail: (why: string) => void;
}

export interface Emulators {
  /** The size of the replica's memory. */
  readonly pages: number;
  /** Starts an emulator from the replica's present state. */
  start(boot: EmulatorBoot): Emulator;
  readonly reportPower?: FeederOptions["reportPower"];
  /** A spare is an emulator that waits on the standby. Only one that starts slowly has spares. */
  readonly needsSpare?: boolean;
  keepSpare?(): void;
  dropSpare?(): void;
}

/**
 * What this host is to a guest that serves: its standby, or its active host with or without one.
 * `none` once a shutdown is on this host's disk.
 */
export type GuestRole = "none" | "standby" | "protected" | "unprotected";

interface Options extends MachineCallbacks {
  readonly spec: Pick<MachineSpec, "volumes" | "isEachSummed">;
  readonly openVolume: HostVolumes["open"];
  readonly emulators: Emulators;
  readonly timers: Timers;
}

interface Running {
  readonly vmBoot: VmBoot;
  readonly replica: Replica;
  readonly feeder: Feeder;
  /** The host's requests that wait for the end of a pause. Null unless it is paused. */
  paused: (() => void)[] | null;
}

export class CheckpointClient implements MachineClient {
  readonly traits = CHECKPOINT_TRAITS;
  readonly loaded = Promise.resolve();
  /** A run ends within its call. */
  readonly isIdle = true;
  readonly flip = (): boolean => false;
  readonly snapshots: Snapshots = this;
  readonly #options: Options;
  #running: Running | null = null;
  #cancelBoot: (() => void) | undefined;
  #isHeld = false;
  #host: ObservedHost | null = null;

  constructor(options: Options) {
    this.#options = options;
  }

  get isPaused(): boolean {
    return this.#running !== null && this.#running.paused !== null;
  }

  get role(): GuestRole {
    const host = this.#host;
    if (this.#running === null || host === null) return "none";
    const { phase, lastWrite } = this.#running.replica.registers;
    const isSettling = isShutdown(phase) && (!host.running || host.completed < lastWrite);
    if (phase !== "serving" && !isSettling) return "none";
    if (!host.running) return "standby";
    return host.lockstep?.isOn === true ? "protected" : "unprotected";
  }

  start(vmBoot: VmBoot, _blocks: readonly BootBlock[], delay: Milliseconds): void {
    this.#replace(vmBoot);
    this.#cancelBoot = this.#options.timers.after(delay, () => this.#options.ready(vmBoot));
  }

  restore(vmBoot: VmBoot, parts: readonly Uint8Array[]): void {
    this.#options.restored(vmBoot, this.#replace(vmBoot, parts).restored);
  }

  run(vmBoot: VmBoot, entries: readonly Entry[]): void {
    this.#perform(vmBoot, (replica) => this.#options.result(vmBoot, replica.run(entries)));
  }

  freeze(vmBoot: VmBoot): void {
    this.#perform(vmBoot, (replica) => {
      replica.freeze();
      this.#options.frozen(vmBoot);
    });
  }

  read(vmBoot: VmBoot): void {
    this.#perform(vmBoot, (replica) =>
      this.#options.part(vmBoot, replica.readFrozen() ?? new Uint8Array(0)),
    );
  }

  observe(host: ObservedHost, now: Instant): void {
    this.#host = host;
    if (this.#running === null) return;
    this.#running.feeder.isHeld = this.#isHeld;
    this.#running.feeder.observe(host, now);
    // Starting a process blocks this one briefly, so the frames of this step are sent first.
    if (this.#options.emulators.needsSpare === true && host.lockstep?.role === "standby")
      this.#options.timers.defer(() => this.#keepSpare(host));
  }

  setHeld(isHeld: boolean): void {
    this.#isHeld = isHeld;
  }

  powerOn(): boolean {
    return this.#running?.feeder.powerOn() ?? false;
  }

  crash(): boolean {
    if (this.#running !== null) this.#fail(this.#running.replica, "injected crash");
    return this.#running !== null;
  }

  pause(done: (isPaused: boolean) => void): void {
    const running = this.#running;
    const canPause = running?.paused === null;
    if (canPause) running.paused = [];
    done(canPause);
  }

  resume(): void {
    if (this.#running === null) return;
    const requests = this.#running.paused ?? [];
    this.#running.paused = null;
    for (const perform of requests) perform();
  }

  stop(): void {
    this.#cancelBoot?.();
    this.#running?.feeder.stop();
    this.#running = null;
    this.#options.emulators.dropSpare?.();
  }

  close(): void {
    this.stop();
  }

  #perform(vmBoot: VmBoot, request: (replica: Replica) => void): void {
    const running = this.#running;
    if (running?.vmBoot.id !== vmBoot.id) return;
    if (running.paused === null) request(running.replica);
    else running.paused.push(() => request(running.replica));
  }

  #replace(vmBoot: VmBoot, parts?: readonly Uint8Array[]): Replica {
    this.stop();
    const { spec, inject, emulators, timers } = this.#options;
    const replica = new Replica({ ...spec, pages: emulators.pages }, parts);
    const feeder = new Feeder(replica, {
      startEmulator: (offer) => this.#startEmulator(vmBoot, replica, offer),
      reportPower: (state) => emulators.reportPower?.(state),
      inject,
      defer: timers.defer,
    });
    this.#running = { vmBoot, replica, feeder, paused: null };
    return replica;
  }

  #startEmulator(vmBoot: VmBoot, replica: Replica, offer: EmulatorBoot["offer"]): Emulator {
    const { spec, openVolume, emulators } = this.#options;
    const [shape] = spec.volumes;
    invariant(shape !== undefined, "a VM has a volume");
    return emulators.start({
      vmBoot,
      replica,
      shape,
      stored: openVolume(vmBoot, shape.id),
      offer,
      fail: (why) => this.#fail(replica, why),
    });
  }

  #keepSpare(host: ObservedHost): void {
    if (this.#running !== null && host.lockstep?.role === "standby")
      this.#options.emulators.keepSpare?.();
  }

  /** The host learns of a failure from its next run. */
  #fail(replica: Replica, why: string): void {
    replica.fail(why);
    this.#options.inject([{ kind: "tick" }]);
  }
}

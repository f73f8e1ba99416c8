/**
 * How a real or simulated host drives a machine, its instance of a VM. The host calls a
 * `MachineClient` on behalf of its core, and gets the results through `MachineCallbacks`.
 */

import type { VmBoot } from "../core/identity.ts";
import type {
  BootBlock,
  Entry,
  EntryPayload,
  MachineResult,
  RestoredMachine,
} from "../core/machine/entry.ts";
import type { FlushWatch } from "../core/machine/flush-watch.ts";
import type { HostView } from "../core/machine/host-view.ts";
import type { MachineTraits } from "../core/machine/traits.ts";
import type { HostPeek } from "../core/pair/host/peek.ts";
import type { Instant, Milliseconds } from "../core/units.ts";

/** A client may call these at any time. The host queues them in order, and steps its core later. */
export interface MachineCallbacks {
  readonly ready: (vmBoot: VmBoot) => void;
  readonly result: (vmBoot: VmBoot, result: MachineResult) => void;
  readonly frozen: (vmBoot: VmBoot) => void;
  /** An empty part marks the end. */
  readonly part: (vmBoot: VmBoot, bytes: Uint8Array) => void;
  readonly restored: (vmBoot: VmBoot, state: RestoredMachine) => void;
  /** Adds entries to the VM's input log. */
  readonly inject: (payloads: readonly EntryPayload[]) => void;
}

export interface Timers {
  /** Returns the function that cancels the timer. */
  readonly after: (delay: Milliseconds, act: () => void) => () => void;
  /** Calls `act` soon, between two steps of the host. */
  readonly defer: (act: () => void) => void;
}

export interface Snapshots {
  /** Snapshots the machine after its current run. Ignored unless `vmBoot` is the current boot. */
  freeze(vmBoot: VmBoot): void;
  /** Reads the next part of the snapshot. Ignored unless `vmBoot` is the current boot. */
  read(vmBoot: VmBoot): void;
  /**
   * Replaces the running machine. Takes ownership of the parts' buffers. A corrupt snapshot yields
   * a trapped machine.
   */
  restore(vmBoot: VmBoot, parts: readonly Uint8Array[]): void;
}

export type ObservedHost = HostView & Pick<HostPeek, "follower" | "lockstep" | "lastEntry">;

export interface MachineClient {
  readonly traits: MachineTraits;
  /** Resolves once the guest has compiled. A rejected guest ends the process instead. */
  readonly loaded: Promise<void>;
  /** True if no machine is booting or executing. */
  readonly isIdle: boolean;
  /** Replaces the running machine. Takes ownership of the blocks' buffers. */
  start(vmBoot: VmBoot, blocks: readonly BootBlock[], delay: Milliseconds): void;
  /** Ignored unless `vmBoot` is the current boot. */
  run(vmBoot: VmBoot, entries: readonly Entry[]): void;
  /** Present with the trait `canSnapshot`. */
  readonly snapshots?: Snapshots;
  /** Flips a bit in byte `at` of the machine's memory. Returns false if there is no machine. */
  flip(at: number): boolean;
  /** Makes the guest trap in its next entry. False: there is no machine. */
  crash(): boolean;
  /**
   * Pauses the thread after its current run, then calls `done`. Passes false if there is no
   * machine, or if it was replaced.
   */
  pause(done: (isPaused: boolean) => void): void;
  /** A machine started since `pause` was never paused and is unaffected. */
  resume(): void;
  stop(): void;
  /** Ends every thread. */
  close(): void;
  /** For a guest that also executes between runs: the host's state after each of its steps. */
  observe?(host: ObservedHost, now: Instant): void;
  /** While held, such a guest is stopped and its disk does not change. */
  setHeld?(isHeld: boolean): void;
  /** Boots a guest that has powered itself off. Returns false for any other. */
  powerOn?(): boolean;
  /** Writes back the guest's page cache, if it has one. */
  flush?(done: () => void): void;
  /** Replaces the watch of its flushes, or with null ends it. False if they are out of reach. */
  watchFlushes?(watch: FlushWatch | null): boolean;
}

import type { VmBoot } from "../core/identity.ts";
import type { Entry, MachineResult, VolumeShape } from "../core/machine/entry.ts";
import type { FlushWatch } from "../core/machine/flush-watch.ts";
import type { MirroredVolume, StoredVolume } from "./volume.ts";

/** One boot of a native guest, as node/native/native-client.ts drives it. */
export interface Program {
  /** It is ready for clients, and has not failed. */
  readonly isServing: boolean;
  start(): void;
  run(entries: readonly Entry[]): MachineResult;
  /** @param completed every write up to this number is complete */
  settle(completed: number): void;
  /** Asks the host to call `run`. */
  wake(): void;
  setFrozen(isFrozen: boolean): void;
  /** Boots a guest that has powered itself off. Returns false for any other. */
  powerOn?(): boolean;
  /** Writes back its page cache, if the host can reach that. */
  flush(done: () => void): void;
  /** Replaces the watch of its flushes, or with null ends it. False if they are out of reach. */
  watchFlushes?(watch: FlushWatch | null): boolean;
  /** Kills it. The next run reports a trap. */
  fail(why: string): void;
  /** Calls `done` once its processes are gone. */
  stop(done: () => void): void;
}

/** The guest's own program, as opposed to the wrapper that adds a recovery site. */
export interface GuestProgram extends Program {
  readonly volume: MirroredVolume;
}

export interface ProgramBoot {
  readonly vmBoot: VmBoot;
  readonly shape: VolumeShape;
  readonly stored: StoredVolume;
  /** Asks the host to call `run`. */
  readonly wake: () => void;
  /** Cuts the clients off. */
  readonly revokeRoute: () => void;
}

/** The parts of a result that stay empty, because clients bypass the host. */
export const NO_TRAFFIC = {
  outputs: [],
  receives: [],
  ended: [],
  timerAt: null,
  chains: [],
  pages: [],
} as const satisfies Partial<MachineResult>;

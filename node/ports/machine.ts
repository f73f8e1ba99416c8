import type { BootBlock, Entry, MachineResult, RestoredMachine } from "../core/machine/entry.ts";

/**
 * A virtual machine that runs. Runs each entry to completion before the next. Deterministic: equal boot blocks and equal entries give
 * equal results and equal memory, bit for bit.
 */
export interface Machine {
  /** Runs the entries in order; `i` must continue the ones before without a gap. After a trap nothing is executed any more. */
  run(entries: readonly Entry[]): MachineResult;
  /** SHA-256 over linear memory and device state, as hex: the evidence at the end of a run. */
  digest(): string;
  /**
   * Makes ready a little of the memory that the first copy needs; false: all of it is. Memory that was never used takes many times as long to
   * fill, and the machine stands still while it is copied.
   */
  reserve(): boolean;
  /**
   * Begins a copy of the machine as it stands now, which goes on being that copy while the machine runs on. Drops one that was begun before. Copies
   * memory and sessions at once, and of the volumes only what is written before it was read.
   */
  freeze(): void;
  /** The copy's next bytes, at most 256 KiB; null when all were read, and the copy is forgotten. */
  readFrozen(): Uint8Array | null;
  /** Flips one bit of memory, as a fault of the hardware would. `at`: byte, modulo the size of the memory. */
  flip(at: number, bit: number): void;
  /** Makes the guest trap in its next entry. */
  crash(): void;
}

/** Starts machines of one compiled guest. */
export interface MachineFactory {
  /** @param blocks the blocks of the volumes ever written, in any order; ownership passes to the machine */
  start(blocks: readonly BootBlock[]): Machine;
  /** @param parts all that `readFrozen` gave, in order. The copied machine must be of the same guest and the same specification. */
  restore(parts: readonly Uint8Array[]): {
    readonly machine: Machine;
    readonly state: RestoredMachine;
  };
}

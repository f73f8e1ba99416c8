/**
 * The interface of a deterministic virtual machine. node/machine implements it with WebAssembly. A
 * real host calls it from a worker thread, and the simulator calls it directly.
 *
 * An entry is one numbered input from the VM's log, such as client bytes or a timer tick.
 */
import type { BootBlock, Entry, MachineResult, RestoredMachine } from "../core/machine/entry.ts";

/**
 * A running virtual machine. It executes each entry to completion before the next. Equal boot
 * blocks and equal entries give bit-identical results and memory.
 */
export interface Machine {
  /**
   * Executes the entries in order. `i` must continue from the previous entry without a gap. Nothing
   * executes after a trap.
   */
  run(entries: readonly Entry[]): MachineResult;
  /** SHA-256 over linear memory and device state, as hex: the evidence at the end of a run. */
  digest(): string;
  /**
   * Pre-faults a slice of the memory that the first snapshot needs. Returns false when all is done.
   * Untouched memory takes many times longer to fill, and the machine is paused during the copy.
   */
  reserve(): boolean;
  /**
   * Takes a point-in-time snapshot and discards any earlier one. The machine can keep running.
   * Memory and sessions are copied at once, and volumes are copy-on-write until they are read.
   */
  freeze(): void;
  /**
   * The snapshot's next part, at most 256 KiB. Returns null at the end and discards the snapshot.
   */
  readFrozen(): Uint8Array | null;
  /**
   * Flips one bit of memory, as a hardware fault would. `at` is a byte offset, modulo the memory
   * size.
   */
  flip(at: number, bit: number): void;
  /** Makes the guest trap in its next entry. */
  crash(): void;
}

/** Starts machines of one compiled guest. */
export interface MachineFactory {
  /** @param blocks every block ever written, in any order. The machine takes ownership of them. */
  start(blocks: readonly BootBlock[]): Machine;
  /**
   * @param parts everything that `readFrozen` returned, in order. The snapshot must come from the
   *   same guest and specification. The machine keeps the parts, and writes to them.
   */
  restore(parts: readonly Uint8Array[]): {
    readonly machine: Machine;
    readonly state: RestoredMachine;
  };
}

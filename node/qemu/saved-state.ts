/**
 * What a resumed QEMU needs besides the guest's memory. It is stored in the pages after that memory,
 * so a checkpoint carries only its changes.
 */
import { PAGE_BYTES } from "../checkpoint/memory.ts";
import type { WorkingMemory } from "../checkpoint/working-memory.ts";
import type { Accelerator } from "../ports/process-file.ts";
import type { TcpState } from "./network/tcp.ts";

/** The room for each of the two records, which is many times their size. */
const RECORD_BYTES = 4 * 1_024 * 1_024;

export interface SavedState {
  /** The processors and devices, in QEMU's format. */
  readonly devices: Uint8Array;
  /** Only this one can load `devices`. */
  readonly accelerator: Accelerator;
  readonly tcp: TcpState;
  /** The guest's wall clock, as far as the host knows it (guest-clock.ts). */
  readonly clockMs: number;
}

/** The pages that a replica of this VM has. */
export function pagesFor(memoryBytes: number): number {
  return (memoryBytes + 2 * RECORD_BYTES) / PAGE_BYTES;
}

export function saveState(
  memory: WorkingMemory,
  at: number,
  { devices, ...rest }: SavedState,
): void {
  memory.writeRecord(at, Buffer.from(JSON.stringify(rest)));
  memory.writeRecord(at + RECORD_BYTES, devices);
}

export function loadState(memory: WorkingMemory, at: number): SavedState {
  const rest = JSON.parse(memory.readRecord(at).toString()) as Omit<SavedState, "devices">;
  return { ...rest, devices: memory.readRecord(at + RECORD_BYTES) };
}

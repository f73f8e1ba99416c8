/**
 * Messages between the host's event loop (machine-client.ts) and a VM's worker thread
 * (machine-worker.ts). A worker runs at most one machine: an instance of the WebAssembly guest.
 */
import type { VolumeId } from "../../../core/identity.ts";
import type { BootBlock, MachineSpec, RestoredMachine } from "../../../core/machine/entry.ts";
import { BLOCK_SIZE, type Lba } from "../../../core/units.ts";
import type { Packed } from "./machine-packing.ts";

export interface WorkerInput {
  readonly wasm: Uint8Array;
  readonly spec: MachineSpec;
  /** One 32-bit word of shared memory. A paused machine blocks while it is 1. */
  readonly gate: Int32Array;
}

/** Consecutive blocks that are also contiguous in memory. */
export interface BootRun {
  readonly volume: VolumeId;
  readonly first: Lba;
  readonly data: Uint8Array;
}

export type ToWorker =
  | { readonly kind: "start"; readonly runs: readonly BootRun[] }
  | { readonly kind: "run"; readonly entries: Packed }
  | { readonly kind: "freeze" }
  | { readonly kind: "read" }
  /** Flips a bit in byte `at` of memory. */
  | { readonly kind: "flip"; readonly at: number }
  | { readonly kind: "crash" }
  | { readonly kind: "pause" }
  /** The next parts of a snapshot. The machine is restored when `isLast` is set. */
  | { readonly kind: "restore"; readonly parts: readonly Uint8Array[]; readonly isLast: boolean };

export type FromWorker =
  /** The guest is compiled; a machine starts in milliseconds. */
  | { readonly kind: "loaded" }
  | { readonly kind: "started" }
  | { readonly kind: "result"; readonly result: Packed }
  | { readonly kind: "frozen" }
  /** Sent just before the thread blocks. */
  | { readonly kind: "paused" }
  /** `bytes` is null once all parts have been read. */
  | { readonly kind: "part"; readonly bytes: Uint8Array | null }
  | { readonly kind: "restored"; readonly state: RestoredMachine }
  /** The module is not a valid guest, or does not match its specification. */
  | { readonly kind: "refused"; readonly why: string };

/**
 * Merges blocks into runs. Posting a message costs a microsecond per object, so 250,000 separate
 * blocks would block the host past its peer's timeout.
 */
export function runsOfBlocks(blocks: readonly BootBlock[]): readonly BootRun[] {
  const runs: BootRun[] = [];
  for (let at = 0; at < blocks.length; ) {
    const first = blocks[at];
    if (first === undefined) break;
    const { volume, lba, data } = first;
    let count = 1;
    for (let next = blocks[at + count]; next !== undefined; next = blocks[at + count]) {
      const isNext = next.volume === volume && next.lba === lba + count;
      const isBehind =
        next.data.buffer === data.buffer &&
        next.data.byteOffset === data.byteOffset + BLOCK_SIZE * count;
      if (!isNext || !isBehind) break;
      count += 1;
    }
    const run = new Uint8Array(data.buffer, data.byteOffset, BLOCK_SIZE * count);
    runs.push({ volume, first: lba, data: run });
    at += count;
  }
  return runs;
}

export function blocksOfRuns(runs: readonly BootRun[]): readonly BootBlock[] {
  const blocks: BootBlock[] = [];
  for (const { volume, first, data } of runs) {
    for (let at = 0; at < data.length; at += BLOCK_SIZE) {
      const lba = first + at / BLOCK_SIZE;
      blocks.push({ volume, lba, data: data.subarray(at, at + BLOCK_SIZE) });
    }
  }
  return blocks;
}

/** The transferable buffers: those that a view covers entirely. Smaller views are copied. */
export function buffersOf(views: Iterable<Uint8Array>): ArrayBuffer[] {
  const buffers = new Set<ArrayBuffer>();
  for (const view of views) {
    const { buffer } = view;
    if (buffer instanceof ArrayBuffer && buffer.byteLength === view.byteLength) buffers.add(buffer);
  }
  return [...buffers];
}

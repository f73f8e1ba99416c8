/** What the host's loop and the thread of its virtual machine say to each other. One worker runs at most one machine in its life. */
import type { VolumeId } from "../core/identity.ts";
import type { BootBlock, MachineSpec, RestoredMachine } from "../core/machine/entry.ts";
import { BLOCK_SIZE, type Lba } from "../core/units.ts";
import type { Packed } from "./machine-packing.ts";

export interface WorkerInput {
  readonly wasm: Uint8Array;
  readonly spec: MachineSpec;
  /** One word of shared memory: a machine that is paused waits as long as it is 1. */
  readonly gate: Int32Array;
}

/** Neighbouring blocks that lie one behind the other in memory. */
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
  /** A bit of this byte of memory. */
  | { readonly kind: "flip"; readonly at: number }
  | { readonly kind: "crash" }
  | { readonly kind: "pause" }
  /** Some parts of a copy, in their order; the last ones make the machine. */
  | { readonly kind: "restore"; readonly parts: readonly Uint8Array[]; readonly isLast: boolean };

export type FromWorker =
  /** The guest is compiled; a machine starts in milliseconds. */
  | { readonly kind: "loaded" }
  | { readonly kind: "started" }
  | { readonly kind: "result"; readonly result: Packed }
  | { readonly kind: "frozen" }
  /** Said before the thread stands still. */
  | { readonly kind: "paused" }
  /** Null: all parts were read. */
  | { readonly kind: "part"; readonly bytes: Uint8Array | null }
  | { readonly kind: "restored"; readonly state: RestoredMachine }
  /** The program is no guest, or does not fit its specification. */
  | { readonly kind: "refused"; readonly why: string };

/** A message takes a microsecond for each object in it: a quarter of a million blocks, one by one, hold up the host for longer than its peer waits. */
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

/** Buffers that one view covers whole and may give away; smaller views are copied by the message. */
export function buffersOf(views: Iterable<Uint8Array>): ArrayBuffer[] {
  const buffers = new Set<ArrayBuffer>();
  for (const view of views) {
    const { buffer } = view;
    if (buffer instanceof ArrayBuffer && buffer.byteLength === view.byteLength) buffers.add(buffer);
  }
  return [...buffers];
}

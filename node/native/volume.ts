/**
 * The mirrored volume as a block device with a volatile write cache. Writes stay here until a flush
 * or until the cache is full, so that a commit costs one round on each disk. A flush returns once
 * the host reports that the writes before it are complete, that is, durable on every copy.
 */
import type { NbdDevice } from "../block/nbd-server.ts";
import { sumOfBlock } from "../core/block-sum.ts";
import type { BootBlock, GuestWrite, VolumeShape } from "../core/machine/entry.ts";
import { BLOCK_SIZE, eachBlock, type Lba } from "../core/units.ts";

/** Cached blocks from which on a write waits for the host to take them. One mirror round. */
const CACHE_BLOCKS = 256;
const ZEROS = Buffer.alloc(BLOCK_SIZE);
/** Blocks allocated together. A buffer for each would add a tenth to the memory. */
const SLAB_BLOCKS = 64;

type Done = () => void;

export class MirroredVolume implements NbdDevice {
  readonly size: number;
  /** Flushes and block writes that the host has taken since the boot. */
  flushes = 0;
  written = 0;
  readonly #shape: VolumeShape;
  readonly #wake: () => void;
  /** Where each block that was ever written lies. A view for each would add 3 % to the memory. */
  readonly #buffers: (ArrayBufferLike | undefined)[];
  readonly #offsets: Uint32Array;
  readonly #cached = new Set<Lba>();
  #slab = new Uint8Array(0);
  readonly #fullWrites: Done[] = [];
  readonly #newFlushes: Done[] = [];
  readonly #flushing: { readonly upTo: number; readonly done: readonly Done[] }[] = [];

  /** @param wake asks the host to call `take` */
  constructor(shape: VolumeShape, boot: readonly BootBlock[], wake: () => void) {
    this.#shape = shape;
    this.#wake = wake;
    // The last block holds the label.
    this.size = (shape.blocks - 1) * BLOCK_SIZE;
    this.#buffers = new Array<ArrayBufferLike | undefined>(shape.blocks).fill(undefined);
    this.#offsets = new Uint32Array(shape.blocks);
    for (const { volume, lba, data } of boot) if (volume === shape.id) this.#place(lba, data);
  }

  /**
   * Labels an empty volume with the guest's name. Returns false if the volume holds anything else,
   * which must then be neither formatted nor mounted.
   */
  claim(guest: string): boolean {
    const label = Buffer.alloc(BLOCK_SIZE);
    label.write(`faultline native guest ${guest}\n`);
    if (this.#buffers.some((buffer) => buffer !== undefined))
      return label.equals(this.read(this.size, BLOCK_SIZE));
    this.write(this.size, label, () => undefined);
    return true;
  }

  read(offset: number, length: number): Uint8Array {
    const bytes = Buffer.allocUnsafe(length);
    eachBlock(offset, length, (lba, from, at, count) => {
      bytes.set((this.#block(lba) ?? ZEROS).subarray(from, from + count), at);
    });
    return bytes;
  }

  write(offset: number, bytes: Uint8Array, done: Done): void {
    eachBlock(offset, bytes.length, (lba, from, at, count) => {
      const piece = bytes.subarray(at, at + count);
      // The volume is thin: a block that was never written reads as zeros on both hosts.
      if (this.#buffers[lba] === undefined && ZEROS.subarray(0, count).equals(piece)) return;
      (this.#block(lba) ?? this.#allocate(lba)).set(piece, from);
      this.#cached.add(lba);
    });
    if (this.#cached.size < CACHE_BLOCKS) {
      done();
      return;
    }
    this.#fullWrites.push(done);
    this.#wake();
  }

  flush(done: Done): void {
    this.#newFlushes.push(done);
    this.#wake();
  }

  /** Empties the cache if it is full or a flush waits. Concurrent flushes share one epoch. */
  take(cause: number): readonly GuestWrite[] {
    if (this.#newFlushes.length === 0 && this.#fullWrites.length === 0) return [];
    const [volume, epoch] = [this.#shape.id, this.flushes + 1];
    const writes = [...this.#cached].map((lba): GuestWrite => {
      const data = this.read(lba * BLOCK_SIZE, BLOCK_SIZE);
      this.written += 1;
      return { number: this.written, epoch, cause, volume, lba, data, sum: sumOfBlock(data) };
    });
    this.#cached.clear();
    if (this.#newFlushes.length > 0) {
      this.flushes += 1;
      this.#flushing.push({ upTo: this.written, done: this.#newFlushes.splice(0) });
    }
    for (const done of this.#fullWrites.splice(0)) done();
    return writes;
  }

  /** @param completed every write up to this number is complete */
  settle(completed: number): void {
    while ((this.#flushing[0]?.upTo ?? Number.POSITIVE_INFINITY) <= completed) {
      for (const done of this.#flushing.shift()?.done ?? []) done();
    }
  }

  #block(lba: Lba): Uint8Array | undefined {
    const buffer = this.#buffers[lba];
    return buffer && new Uint8Array(buffer, this.#offsets[lba], BLOCK_SIZE);
  }

  #place(lba: Lba, { buffer, byteOffset }: Uint8Array): void {
    this.#buffers[lba] = buffer;
    this.#offsets[lba] = byteOffset;
  }

  #allocate(lba: Lba): Uint8Array {
    if (this.#slab.length === 0) this.#slab = new Uint8Array(SLAB_BLOCKS * BLOCK_SIZE);
    const block = this.#slab.subarray(0, BLOCK_SIZE);
    this.#slab = this.#slab.subarray(BLOCK_SIZE);
    this.#place(lba, block);
    return block;
  }
}

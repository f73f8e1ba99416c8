/**
 * The block device of a native guest (an unmodified program): a volume that is mirrored to both
 * hosts, behind a volatile write cache. The NBD server calls `read`, `write` and `flush`. The host
 * collects writes with `take`, and reports them as complete (durable on every copy) with `settle`.
 *
 * Writes stay here until a flush or until the cache is full, so that a commit costs one batch on
 * each disk. A flush returns once the writes before it are complete. All other blocks are read from
 * the host's disk.
 */
import type { NbdDevice } from "../block/nbd-server.ts";
import { sumOfBlock } from "../core/block-sum.ts";
import type { GuestWrite, VolumeShape } from "../core/machine/entry.ts";
import { BLOCK_SIZE, eachBlock, type Lba } from "../core/units.ts";

/** With this many cached blocks, a write waits for the host to take them. One mirrored batch. */
const CACHE_BLOCKS = 256;
const ZEROS = Buffer.alloc(BLOCK_SIZE);
const INSTALLED = "installed\n";

type Done = () => void;

/** This host's copy of the volume. It holds every complete write. */
export interface StoredVolume {
  /** No block was ever written. */
  readonly isEmpty: boolean;
  isWritten(lba: Lba): boolean;
  /** @throws NotReadable while a block is corrupt or the disk fails */
  read(first: Lba, count: number): Uint8Array;
}

export class MirroredVolume implements NbdDevice {
  readonly size: number;
  /** Flushes and block writes that the host has taken since the boot. */
  flushes = 0;
  written = 0;
  readonly #id: VolumeShape["id"];
  readonly #labelAt: number;
  readonly #stored: StoredVolume;
  readonly #wake: () => void;
  readonly #cached = new Map<Lba, Uint8Array>();
  /** The last write of each block that the host has taken and not completed, oldest first. */
  readonly #taken = new Map<Lba, GuestWrite>();
  readonly #fullWrites: Done[] = [];
  readonly #newFlushes: Done[] = [];
  readonly #flushing: { readonly upTo: number; readonly done: readonly Done[] }[] = [];

  /**
   * @param wake asks the host to call `take`
   * @param size the bytes that the guest sees; default: all but the last block, which is the label
   */
  constructor(shape: VolumeShape, stored: StoredVolume, wake: () => void, size?: number) {
    this.#id = shape.id;
    this.#stored = stored;
    this.#wake = wake;
    this.#labelAt = (shape.blocks - 1) * BLOCK_SIZE;
    this.size = size ?? this.#labelAt;
  }

  /**
   * Labels an empty volume with the guest's name. A `foreign` volume holds anything else, and must
   * be neither formatted nor mounted.
   */
  claim(guest: string): "foreign" | "own" | "installed" {
    if (this.#stored.isEmpty) this.write(this.#labelAt, labelOf(guest), () => undefined);
    const found = this.read(this.#labelAt, BLOCK_SIZE);
    if (labelOf(guest, INSTALLED).equals(found)) return "installed";
    return labelOf(guest).equals(found) ? "own" : "foreign";
  }

  /** Records in the label that everything written so far is a whole image. */
  markInstalled(guest: string, done: Done): void {
    this.flush(() => this.write(this.#labelAt, labelOf(guest, INSTALLED), () => this.flush(done)));
  }

  read(offset: number, length: number): Uint8Array {
    const first = Math.floor(offset / BLOCK_SIZE);
    const end = Math.ceil((offset + length) / BLOCK_SIZE);
    const parts: Uint8Array[] = [];
    for (let lba = first; lba < end; ) {
      const newer = this.#newer(lba);
      let count = 1;
      while (newer === undefined && lba + count < end && this.#newer(lba + count) === undefined)
        count += 1;
      parts.push(newer?.slice() ?? this.#stored.read(lba, count));
      lba += count;
    }
    const from = offset % BLOCK_SIZE;
    const [only] = parts;
    return (parts.length === 1 && only ? only : Buffer.concat(parts)).subarray(from, from + length);
  }

  /** Repeating a write that threw is harmless. */
  write(offset: number, bytes: Uint8Array, done: Done): void {
    eachBlock(offset, bytes.length, (lba, from, at, count) => {
      const piece = bytes.subarray(at, at + count);
      // The volume is thin: a block that was never written reads as zeros on both hosts.
      const isHole = this.#newer(lba) === undefined && !this.#stored.isWritten(lba);
      if (isHole && ZEROS.subarray(0, count).equals(piece)) return;
      const block =
        this.#cached.get(lba) ??
        (count === BLOCK_SIZE ? new Uint8Array(count) : this.read(lba * BLOCK_SIZE, BLOCK_SIZE));
      block.set(piece, from);
      this.#cached.set(lba, block);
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

  /** Empties the cache if it is full or a flush waits. Concurrent flushes count as one. */
  take(cause: number): readonly GuestWrite[] {
    if (this.#newFlushes.length === 0 && this.#fullWrites.length === 0) return [];
    const volume = this.#id;
    const epoch = this.flushes + 1;
    const writes = Array.from(this.#cached, ([lba, data]): GuestWrite => {
      this.written += 1;
      return { number: this.written, epoch, cause, volume, lba, data, sum: sumOfBlock(data) };
    });
    this.#cached.clear();
    for (const write of writes) {
      this.#taken.delete(write.lba);
      this.#taken.set(write.lba, write);
    }
    if (this.#newFlushes.length > 0) {
      this.flushes += 1;
      this.#flushing.push({ upTo: this.written, done: this.#newFlushes.splice(0) });
    }
    for (const done of this.#fullWrites.splice(0)) done();
    return writes;
  }

  /** @param completed every write up to this number is complete */
  settle(completed: number): void {
    for (const { lba, number } of this.#taken.values()) {
      if (number > completed) break;
      this.#taken.delete(lba);
    }
    while ((this.#flushing[0]?.upTo ?? Number.POSITIVE_INFINITY) <= completed) {
      for (const done of this.#flushing.shift()?.done ?? []) done();
    }
  }

  /** The block, if the disk may not have its latest version. */
  #newer(lba: Lba): Uint8Array | undefined {
    return this.#cached.get(lba) ?? this.#taken.get(lba)?.data;
  }
}

function labelOf(guest: string, state = ""): Buffer {
  const label = Buffer.alloc(BLOCK_SIZE);
  label.write(`faultline native guest ${guest}\n${state}`);
  return label;
}

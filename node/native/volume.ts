/**
 * The block device of a native guest (an unmodified program): a volume that is mirrored to both
 * hosts, behind a volatile write cache. The NBD server calls `read`, `write` and `flush`. The host
 * collects writes with `take`, and reports them as complete (durable on every copy) with `settle`.
 *
 * Writes stay here until a flush or until the cache is full, so that a commit costs one batch on
 * each disk. A flush returns once the writes before it are complete. All other blocks are read
 * through the host.
 */
import type { NbdDevice } from "../block/nbd-server.ts";
import { sumOfBlock } from "../core/block-sum.ts";
import type { GuestWrite, VolumeShape } from "../core/machine/entry.ts";
import { BLOCK_SIZE, type Lba } from "../core/units.ts";
import type { NativeFile } from "../ports/process-file.ts";

/** With this many cached blocks, a write waits for the host to take them. One mirrored batch. */
const CACHE_BLOCKS = 256;
const ZEROS = Buffer.alloc(BLOCK_SIZE);
const INSTALLED = "installed\n";
/** An image's label also has its size. */
const PROGRAM_LABEL = /^faultline native guest (\S+)\n/;

type Done = () => void;

/** The volume as the host serves it to one boot. */
export interface StoredVolume {
  /** No block was written before this boot. */
  readonly isEmpty: boolean;
  /** False only if no complete write has ever reached the block. */
  isWritten(lba: Lba): boolean;
  /** Reflects every write that the host has taken. If no copy is good, the host stops the VM. */
  read(first: Lba, count: number, done: (bytes: Uint8Array) => void): void;
}

export type Claim = "foreign" | "own" | "installed";

export class MirroredVolume implements NbdDevice {
  readonly size: number;
  /** Flushes and block writes that the host has taken since the boot. */
  flushes = 0;
  written = 0;
  /** After `claim`: the program whose file system the volume holds. Null for any other data. */
  labelled: string | null = null;
  readonly #id: VolumeShape["id"];
  readonly #labelAt: number;
  readonly #stored: StoredVolume;
  readonly #wake: () => void;
  readonly #cached = new Map<Lba, Uint8Array>();
  /** The number of each block's last write, if it is taken and not complete. Oldest first. */
  readonly #taken = new Map<Lba, number>();
  /** Writes and flushes behind a write that must first read the rest of a block. */
  #waiting: Done[] | null = null;
  readonly #fullWrites: Done[] = [];
  readonly #newFlushes: Done[] = [];
  readonly #flushing: { readonly upTo: number; readonly done: readonly Done[] }[] = [];
  /** A block was written after the last flush that the host has taken. */
  #hasUnflushed = false;
  #isClaimed = false;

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
  claim(guest: string, done: (claim: Claim) => void): void {
    // A VM that reboots claims the volume again, and its image must not be copied over its data.
    if (this.#stored.isEmpty && !this.#isClaimed)
      this.write(this.#labelAt, labelOf(guest), () => undefined);
    this.#isClaimed = true;
    this.read(this.#labelAt, BLOCK_SIZE, (found) => {
      this.labelled = PROGRAM_LABEL.exec(Buffer.from(found).toString())?.[1] ?? null;
      if (labelOf(guest, INSTALLED).equals(found)) done("installed");
      else done(labelOf(guest).equals(found) ? "own" : "foreign");
    });
  }

  /** Records in the label that everything written so far is a whole image. */
  markInstalled(guest: string, done: Done): void {
    this.flush(() => this.write(this.#labelAt, labelOf(guest, INSTALLED), () => this.flush(done)));
  }

  read(offset: number, length: number, done: (bytes: Uint8Array) => void): void {
    const first = Math.floor(offset / BLOCK_SIZE);
    const count = Math.ceil((offset + length) / BLOCK_SIZE) - first;
    // The host may take these blocks after it has answered, but before the answer arrives.
    const cached = Array.from({ length: count }, (_, index) => this.#cached.get(first + index));
    this.#stored.read(first, count, (bytes) => {
      for (const [index, block] of cached.entries())
        if (block !== undefined) bytes.set(block, index * BLOCK_SIZE);
      const from = offset % BLOCK_SIZE;
      done(bytes.subarray(from, from + length));
    });
  }

  write(offset: number, bytes: Uint8Array, done: Done): void {
    if (this.#waiting === null && (offset | bytes.length) % BLOCK_SIZE === 0) {
      this.#cache(offset, bytes, done);
      return;
    }
    const kept = new Uint8Array(bytes);
    if (this.#waiting === null) this.#writePart(offset, kept, done);
    else this.#waiting.push(() => this.write(offset, kept, done));
  }

  /** Widens a write to whole blocks. Later writes wait, or one to the same block could be undone. */
  #writePart(offset: number, bytes: Uint8Array, done: Done): void {
    const waiting: Done[] = [];
    const from = offset % BLOCK_SIZE;
    const length = Math.ceil((from + bytes.length) / BLOCK_SIZE) * BLOCK_SIZE;
    this.#waiting = waiting;
    this.read(offset - from, length, (blocks) => {
      blocks.set(bytes, from);
      this.#cache(offset - from, blocks, done);
      this.#waiting = null;
      for (const resume of waiting) resume();
    });
  }

  #cache(offset: number, blocks: Uint8Array, done: Done): void {
    for (let at = 0; at < blocks.length; at += BLOCK_SIZE) {
      const lba = (offset + at) / BLOCK_SIZE;
      const data = blocks.subarray(at, at + BLOCK_SIZE);
      if (this.#isHole(lba) && ZEROS.equals(data)) continue;
      const block = this.#cached.get(lba) ?? new Uint8Array(BLOCK_SIZE);
      block.set(data);
      this.#cached.set(lba, block);
      this.#hasUnflushed = true;
    }
    if (this.#cached.size < CACHE_BLOCKS) {
      done();
      return;
    }
    this.#fullWrites.push(done);
    this.#wake();
  }

  /** Returns at once if a flush that has ended covers every write (rule P47). */
  flush(done: Done): void {
    if (this.#waiting !== null) {
      this.#waiting.push(() => this.flush(done));
      return;
    }
    if (!this.#hasUnflushed && this.#flushing.length === 0) {
      done();
      return;
    }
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
      this.#taken.set(write.lba, write.number);
    }
    if (this.#newFlushes.length > 0) {
      this.flushes += 1;
      this.#hasUnflushed = false;
      this.#flushing.push({ upTo: this.written, done: this.#newFlushes.splice(0) });
    }
    for (const done of this.#fullWrites.splice(0)) done();
    return writes;
  }

  /** @param completed every write up to this number is complete */
  settle(completed: number): void {
    for (const [lba, number] of this.#taken) {
      if (number > completed) break;
      this.#taken.delete(lba);
    }
    while ((this.#flushing[0]?.upTo ?? Number.POSITIVE_INFINITY) <= completed) {
      for (const done of this.#flushing.shift()?.done ?? []) done();
    }
  }

  /** The volume is thin: a block that was never written reads as zeros on both hosts. */
  #isHole(lba: Lba): boolean {
    return !this.#cached.has(lba) && !this.#taken.has(lba) && !this.#stored.isWritten(lba);
  }
}

/** The name in the volume's label. An image of another size would see a disk that is cut short. */
export function ownerOf({ name, imageBytes }: NativeFile): string {
  return imageBytes === undefined ? name : `${name} ${imageBytes}`;
}

function labelOf(guest: string, state = ""): Buffer {
  const label = Buffer.alloc(BLOCK_SIZE);
  label.write(`faultline native guest ${guest}\n${state}`);
  return label;
}

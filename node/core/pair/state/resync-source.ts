/**
 * The progress of a resync on the host that has the current copy. resync/source.ts drives it.
 *
 * A block is queued when the target's checksum differs, is in flight from `takeBatch` until
 * `acknowledged`, and is queued again if the guest wrote to it meanwhile.
 */

import type { GuestWrite } from "../../machine/entry.ts";
import {
  BLOCK_SIZE,
  BLOCKS_PER_EXTENT,
  extentOf,
  type Instant,
  type Milliseconds,
} from "../../units.ts";
import type { ExtentList, ReportedState } from "../contract/frames.ts";
import { type BlockKey, blockKey, volumeOfKey } from "./keys.ts";
import { Pacer } from "./pacer.ts";
import { ResyncWindow } from "./resync-window.ts";
import { WritePace } from "./write-pace.ts";

/** Bounds the work of one step when every queued block is being written. */
const SCANNED_MAX = 64;
/** With this many blocks left, the resync is nearly done. */
const NEARLY_DONE_BLOCKS = 512;
/** How long a guest may keep rewriting the last blocks before its input pauses. */
const PAUSE_INPUT_AFTER: Milliseconds = 1_000;

/** A block that is being read, or was sent and is not acknowledged. */
interface BlockInFlight {
  /** The guest wrote to the block meanwhile. */
  isTouched: boolean;
  readonly since: Instant;
  /** Bytes in flight at `since`, including this block's frame. */
  readonly inFlight: number;
}

export class ResyncSource {
  readonly side = "source";
  readonly isFull: boolean;
  /** The target as it was when the session opened. */
  readonly target: ReportedState;
  readonly pacer = new Pacer();
  readonly window = new ResyncWindow();
  /** Set if the VM runs on the target. */
  readonly pace: WritePace | null;
  /**
   * - `unready`: the target is persisting that it will not serve.
   * - `merging`: its intent log is being added to this host's dirty map.
   * - `copying`: dirty blocks are copied, and writes to clean blocks are mirrored.
   */
  phase: "unready" | "merging" | "copying" = "unready";
  /** The target's intent log, once it is ready. */
  intents: readonly ExtentList[] | null = null;
  /** Corrupt blocks of this host that it has requested from the target. */
  readonly requested = new Set<BlockKey>();
  /** Extents whose checksums the target has not sent yet. */
  readonly #uncompared = new Set<BlockKey>();
  /** The number of extents in each `sums` frame that was compared and not yet acknowledged. */
  readonly #unacknowledgedSums: number[] = [];
  /** Copied blocks that no such acknowledgement has used up. */
  #copyCredit = 0;
  #extents = 0;
  #reportedTenth = 0;
  /** From `#head` on: blocks known to differ, not yet read. Shifting a long array is slow. */
  readonly #queue: BlockKey[] = [];
  #head = 0;
  readonly #copying = new Map<BlockKey, BlockInFlight>();
  /** Corrupt dirty blocks. Only a new write repairs them. */
  readonly #corrupt = new Set<BlockKey>();
  /** The fewest blocks left so far near the end. Detects a guest that outruns the copy. */
  #fewestLeft: { readonly left: number; readonly since: Instant } | null = null;
  #copiedTo: number | null = null;

  constructor(isFull: boolean, target: ReportedState, isUnderGuest = false) {
    this.pace = isUnderGuest ? new WritePace() : null;
    this.isFull = isFull;
    this.target = target;
  }

  get hasQueued(): boolean {
    return this.#queue.length > this.#head;
  }

  get bytesInFlight(): number {
    return this.#copying.size * BLOCK_SIZE;
  }

  get isDrained(): boolean {
    return this.phase === "copying" && this.#uncompared.size === 0 && this.#blocksLeft === 0;
  }

  get #blocksLeft(): number {
    return this.#queue.length - this.#head + this.#copying.size;
  }

  /** Every block that is left is in flight, or waits only for a write to this disk. */
  hasCaughtUp(isBusy: (key: BlockKey) => boolean): boolean {
    if (this.phase !== "copying" || this.#uncompared.size > 0 || this.#corrupt.size > 0)
      return false;
    for (let at = this.#head; at < this.#queue.length; at += 1) {
      if (!isBusy(this.#queue[at] ?? 0)) return false;
    }
    return true;
  }

  get hasCorrupt(): boolean {
    return this.#corrupt.size > 0;
  }

  /** A guest on the target made a clean block dirty. The comparison finds it, or else the queue. */
  dirtied({ volume, lba }: GuestWrite): void {
    if (this.phase !== "copying" || this.#uncompared.has(blockKey(volume, extentOf(lba)))) return;
    this.enqueue(blockKey(volume, lba));
    this.pace?.blockAdded();
  }

  isCopying(key: BlockKey): boolean {
    return this.#copying.has(key);
  }

  targetReady(intents: readonly ExtentList[]): void {
    this.intents = intents;
  }

  beginMerge(): void {
    this.phase = "merging";
  }

  /** A corrupt block was found before the target learned of the merge. */
  postponeMerge(): void {
    this.phase = "unready";
  }

  beginCopy(dirty: readonly ExtentList[]): void {
    for (const { volume, extents } of dirty) {
      for (const extent of extents) this.#uncompared.add(blockKey(volume, extent));
    }
    this.#extents = this.#uncompared.size;
    this.phase = "copying";
  }

  sumsReceived(extents: number): void {
    this.#unacknowledgedSums.push(extents);
  }

  /**
   * Whether to acknowledge a `sums` frame now, which lets the target send another. Comparing a
   * whole volume at once would stall the guest, so the rest of the comparison is spread over the
   * copy of the queued blocks. It never waits for a copy that has nothing in flight.
   */
  takeSumsAcknowledgement(): boolean {
    const [extents] = this.#unacknowledgedSums;
    if (extents === undefined) return false;
    if (this.#copying.size > 0) {
      const queued = this.#queue.length - this.#head;
      const share = (queued * extents) / (extents + this.#uncompared.size);
      if (this.#copyCredit < share) return false;
      this.#copyCredit -= share;
    }
    this.#unacknowledgedSums.shift();
    return true;
  }

  compared(extent: BlockKey): void {
    this.#uncompared.delete(extent);
  }

  enqueue(key: BlockKey): void {
    this.#queue.push(key);
  }

  /** Up to `size` blocks of one volume, which then count as in flight. Busy blocks are requeued. */
  takeBatch(size: number, isBusy: (key: BlockKey) => boolean, now: Instant): readonly BlockKey[] {
    const batch: BlockKey[] = [];
    const later: BlockKey[] = [];
    for (const key of this.#queue.slice(this.#head, this.#head + SCANNED_MAX)) {
      if (batch.length === size) break;
      if (volumeOfKey(batch[0] ?? key) !== volumeOfKey(key)) break;
      (isBusy(key) ? later : batch).push(key);
    }
    this.#head += batch.length + later.length;
    if (2 * this.#head > this.#queue.length) {
      this.#queue.splice(0, this.#head);
      this.#head = 0;
    }
    this.#queue.push(...later);
    const inFlight = this.bytesInFlight + batch.length * BLOCK_SIZE;
    for (const key of batch) this.#copying.set(key, { isTouched: false, since: now, inFlight });
    if (batch.length > 0) this.#copiedTo = null;
    return batch;
  }

  /** The guest wrote to a dirty block, which must be read again. */
  touch(key: BlockKey): void {
    const copy = this.#copying.get(key);
    if (copy !== undefined) copy.isTouched = true;
    if (this.#corrupt.delete(key)) this.#queue.push(key);
  }

  /** Parks a corrupt block. Returns false instead if the guest overwrote it during the read. */
  setAside(key: BlockKey): boolean {
    const isWritten = this.#copying.get(key)?.isTouched === true;
    this.#copying.delete(key);
    if (isWritten) this.#queue.push(key);
    else this.#corrupt.add(key);
    return !isWritten;
  }

  /** The target has stored the block. Returns null if it was not in flight. */
  acknowledged(key: BlockKey, now: Instant): { readonly isTouched: boolean } | null {
    const copy = this.#copying.get(key);
    if (copy === undefined) return null;
    this.#copying.delete(key);
    this.#copyCredit += 1;
    this.pace?.blockCopied();
    if (copy.isTouched) this.pace?.blockAdded();
    const delay = now - copy.since;
    this.pacer.acknowledged(BLOCK_SIZE, delay);
    this.window.acknowledged({ bytes: BLOCK_SIZE, delay, inFlight: copy.inFlight });
    return copy;
  }

  /** Whether to pause input now. A pause lasts until fewer blocks are left, or for `pause`. */
  isOutrunByGuest(pause: Milliseconds, now: Instant): boolean {
    const left = this.#blocksLeft;
    if (
      this.phase !== "copying" ||
      this.#uncompared.size > 0 ||
      left === 0 ||
      left > NEARLY_DONE_BLOCKS
    ) {
      this.#fewestLeft = null;
      return false;
    }
    if (this.#fewestLeft === null || left < this.#fewestLeft.left)
      this.#fewestLeft = { left, since: now };
    return (now - this.#fewestLeft.since) % (PAUSE_INPUT_AFTER + pause) >= PAUSE_INPUT_AFTER;
  }

  /** The percentage done, once for each new tenth. Otherwise null. */
  takeProgress(): number | null {
    if (this.#extents === 0) return null;
    const left = this.#uncompared.size + this.#blocksLeft / BLOCKS_PER_EXTENT;
    const percent = Math.max(0, Math.floor(100 * (1 - left / this.#extents)));
    const tenth = Math.floor(percent / 10);
    if (tenth <= this.#reportedTenth) return null;
    this.#reportedTenth = tenth;
    return percent;
  }

  /** The VM's last write when copying finished. The target must store up to it before pairing. */
  finishAt(lastWrite: number): number {
    this.#copiedTo ??= lastWrite;
    return this.#copiedTo;
  }
}

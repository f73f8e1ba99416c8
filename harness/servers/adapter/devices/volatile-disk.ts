/**
 * A block device in a sparse file, with a volatile write cache and faults. Writes go to the file at
 * once, and the earlier content of each block is kept until the next flush. A power loss puts that
 * content back, so the disk returns to its state at the last completed flush. After `tear`, a random
 * subset of the sectors written since then stays.
 */
import { ftruncateSync, readSync, writeSync } from "node:fs";
import { NBD_ERROR, type NbdDevice } from "../../../../node/block/nbd-server.ts";
import type { DiskCall, DiskFault } from "../../../../node/core/faults/hardware.ts";
import { BLOCK_SIZE } from "../../../../node/core/units.ts";
import type { Random } from "../../../workload/random/forked-random.ts";
import { SECTOR_BYTES } from "./files.ts";

const ZEROS = Buffer.alloc(BLOCK_SIZE);
/** How the superblock of ext4's journal begins. Its length in blocks is at byte 16. */
const JOURNAL_MAGIC = Buffer.from("c03b399800000004", "hex");

export class VolatileDisk implements NbdDevice {
  readonly size: number;
  /** A request has failed since the last power loss. */
  hasFailed = false;
  readonly #fd: number;
  readonly #onAffected: () => void;
  /** What each block with unflushed writes held at the last flush. */
  readonly #flushed = new Map<number, Uint8Array>();
  readonly #used = new Set<number>();
  /** Flushes that have not completed, with the timers of slow ones. */
  readonly #waiting = new Map<() => void, NodeJS.Timeout | undefined>();
  #fault: DiskFault = { kind: "none" };
  #isHeld = false;
  /** Nothing becomes durable any more, although every request completes. */
  #isDying = false;
  #hasSkippedFlush = false;
  #onAimed: (() => void) | null = null;
  #journal: { readonly from: number; readonly to: number } | null = null;

  /**
   * @param fd an empty file
   * @param onAffected called for each request that a fault affects
   */
  constructor(fd: number, size: number, onAffected: () => void) {
    this.#fd = fd;
    this.size = size;
    this.#onAffected = onAffected;
  }

  errorOf(call: DiskCall): number {
    const fault = this.#fault;
    if (this.#isDying || fault.kind !== "error" || !fault.on.includes(call)) return 0;
    this.hasFailed = true;
    this.#onAffected();
    return fault.code === "ENOSPC" ? NBD_ERROR.full : NBD_ERROR.io;
  }

  read(offset: number, length: number, done: (bytes: Uint8Array) => void): void {
    done(this.bytesAt(offset, length));
  }

  bytesAt(offset: number, length: number): Buffer {
    const bytes = Buffer.alloc(length);
    readSync(this.#fd, bytes, 0, length, offset);
    return bytes;
  }

  write(offset: number, bytes: Uint8Array, done: () => void): void {
    const end = offset + bytes.length;
    for (let block = Math.floor(offset / BLOCK_SIZE); block * BLOCK_SIZE < end; block += 1) {
      this.#journal ??= journalIn(bytes.subarray(Math.max(0, block * BLOCK_SIZE - offset)), block);
      if (this.#flushed.has(block)) continue;
      const before = this.#used.has(block) ? this.bytesAt(block * BLOCK_SIZE, BLOCK_SIZE) : ZEROS;
      this.#flushed.set(block, before);
      this.#used.add(block);
    }
    this.#store(offset, bytes);
    done();
  }

  flush(done: () => void): void {
    const fault: DiskFault = this.#isDying ? { kind: "none" } : this.#fault;
    if (this.#onAimed !== null && this.#changedSectors().length > 1) this.hold();
    const complete = (): void => {
      if (this.#isHeld) return void this.#waiting.set(done, undefined);
      this.#waiting.delete(done);
      if (fault.kind === "lost-flushes") this.#hasSkippedFlush = true;
      else if (!this.#isDying) this.#flushed.clear();
      done();
    };
    if (["stall", "slow", "lost-flushes"].includes(fault.kind)) this.#onAffected();
    if (fault.kind === "stall") this.#waiting.set(done, undefined);
    else if (fault.kind === "slow") this.#waiting.set(done, setTimeout(complete, fault.ms));
    else complete();
  }

  /** Flushes that are waiting start again under the new fault. */
  setFault(fault: DiskFault): void {
    this.#fault = fault;
    for (const done of this.#takeWaiting()) this.flush(done);
  }

  /** No flush completes from now until the power loss. */
  hold(): void {
    this.#isHeld = true;
    this.#onAimed?.();
    this.#onAimed = null;
  }

  /** Holds the first flush that can be torn, since it covers several sectors of data. */
  aim(onHeld: () => void): void {
    this.#onAimed = onHeld;
  }

  /**
   * Makes a random subset of the unflushed sectors durable: of several, neither all nor none. After
   * a skipped or failed request it keeps none, since no file system could recover from that.
   */
  tear(random: Random): readonly [kept: number, lost: number] {
    const changed = this.hasFailed || this.#hasSkippedFlush ? [] : this.#changedSectors();
    let kept: readonly number[];
    do kept = changed.filter(() => random.below(2) === 0);
    while (changed.length > 1 && kept.length % changed.length === 0);
    for (const offset of kept) {
      const block = Math.floor(offset / BLOCK_SIZE);
      const durable = Buffer.from(this.#flushed.get(block) ?? ZEROS);
      durable.set(this.bytesAt(offset, SECTOR_BYTES), offset % BLOCK_SIZE);
      this.#flushed.set(block, durable);
    }
    return [kept.length, changed.length - kept.length];
  }

  /** Completes all requests without effect until the power loss, so that the page cache can be read. */
  beginPowerLoss(): void {
    this.#isDying = true;
    this.#isHeld = false;
    this.#onAimed = null;
    this.setFault(this.#fault);
  }

  /** Drops the unflushed writes and the waiting flushes. The client must be disconnected. */
  losePower(): void {
    this.#takeWaiting();
    this.#isDying = false;
    this.#isHeld = false;
    this.#onAimed = null;
    this.hasFailed = false;
    this.#hasSkippedFlush = false;
    for (const [block, bytes] of this.#flushed) this.#store(block * BLOCK_SIZE, bytes);
    this.#flushed.clear();
  }

  /** Makes the disk blank, and returns the number of blocks that had been written. */
  erase(): number {
    const { size } = this.#used;
    ftruncateSync(this.#fd);
    this.#flushed.clear();
    this.#used.clear();
    return size;
  }

  /**
   * Offsets of the sectors that differ from the last flush. It leaves out ext4's superblock and
   * journal, because older kernels do not mount with a torn superblock or commit record.
   */
  #changedSectors(): readonly number[] {
    const { from = 0, to = Number.POSITIVE_INFINITY } = this.#journal ?? {};
    const changed: number[] = [];
    for (const [block, before] of this.#flushed) {
      if (block === 0 || (block >= from && block < to)) continue;
      const now = this.bytesAt(block * BLOCK_SIZE, BLOCK_SIZE);
      for (let at = 0, end = SECTOR_BYTES; at < BLOCK_SIZE; at = end, end += SECTOR_BYTES)
        if (now.compare(before, at, end, at, end) !== 0) changed.push(block * BLOCK_SIZE + at);
    }
    return changed.sort((left, right) => left - right);
  }

  #takeWaiting(): readonly (() => void)[] {
    const waiting = [...this.#waiting.keys()];
    for (const timer of this.#waiting.values()) clearTimeout(timer);
    this.#waiting.clear();
    return waiting;
  }

  #store(offset: number, bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length; )
      at += writeSync(this.#fd, bytes, at, bytes.length - at, offset + at);
  }
}

function journalIn(bytes: Uint8Array, block: number): { from: number; to: number } | null {
  if (bytes.length < SECTOR_BYTES || !JOURNAL_MAGIC.equals(bytes.subarray(0, 8))) return null;
  return { from: block, to: block + Buffer.from(bytes.subarray(16, 20)).readUInt32BE() };
}

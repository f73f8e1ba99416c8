/**
 * A block device in a sparse file, with a volatile write cache and faults. Writes go to the file at
 * once, and the earlier content of each block is kept until the next flush. A power loss puts that
 * content back, so the disk returns to its state at the last completed flush.
 */
import { ftruncateSync, readSync, writeSync } from "node:fs";
import { NBD_ERROR, type NbdDevice } from "../../../../node/block/nbd-server.ts";
import type { DiskCall, DiskFault } from "../../../../node/core/faults/hardware.ts";
import { BLOCK_SIZE } from "../../../../node/core/units.ts";

const ZEROS = Buffer.alloc(BLOCK_SIZE);

export class VolatileDisk implements NbdDevice {
  readonly size: number;
  readonly #fd: number;
  readonly #onAffected: () => void;
  /** What each block with unflushed writes held at the last flush. */
  readonly #flushed = new Map<number, Uint8Array>();
  readonly #used = new Set<number>();
  /** Flushes that have not completed, with the timers of slow ones. */
  readonly #waiting = new Map<() => void, NodeJS.Timeout | undefined>();
  #fault: DiskFault = { kind: "none" };
  #isHeld = false;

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
    if (fault.kind !== "error" || !fault.on.includes(call)) return 0;
    this.#onAffected();
    return fault.code === "ENOSPC" ? NBD_ERROR.full : NBD_ERROR.io;
  }

  read(offset: number, length: number): Buffer {
    const bytes = Buffer.alloc(length);
    readSync(this.#fd, bytes, 0, length, offset);
    return bytes;
  }

  write(offset: number, bytes: Uint8Array, done: () => void): void {
    const end = offset + bytes.length;
    for (let block = Math.floor(offset / BLOCK_SIZE); block * BLOCK_SIZE < end; block += 1) {
      if (this.#flushed.has(block)) continue;
      const before = this.#used.has(block) ? this.read(block * BLOCK_SIZE, BLOCK_SIZE) : ZEROS;
      this.#flushed.set(block, before);
      this.#used.add(block);
    }
    this.#store(offset, bytes);
    done();
  }

  flush(done: () => void): void {
    const fault = this.#fault;
    const complete = (): void => {
      if (this.#isHeld) return;
      this.#waiting.delete(done);
      if (fault.kind !== "lost-flushes") this.#flushed.clear();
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
  }

  /** Drops the unflushed writes and the waiting flushes. The client must be disconnected. */
  losePower(): void {
    this.#takeWaiting();
    this.#isHeld = false;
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

/**
 * Runs the tasks of disaster recovery (node/core/dr/copy.ts) on volumes that are read through the
 * host. Its memory is bounded, whatever the size of a batch.
 *
 * A flush does not wait. The host keeps the writes before it ahead of those after it.
 */

import { sumOfBlock } from "../core/block-sum.ts";
import { runsOf } from "../core/disk/read-blocks.ts";
import { type CopyDevice, type CopyTask, DR_VOLUME, type Needed } from "../core/dr/copy.ts";
import { invariant } from "../core/invariant.ts";
import type { GuestWrite } from "../core/machine/entry.ts";
import { BLOCK_SIZE, type Lba } from "../core/units.ts";
import type { Routine } from "./routine.ts";
import type { StoredVolume } from "./volume.ts";

/** With this many writes, a task waits for the host to take them. */
const WRITES_MAX = 128;
/** Journal blocks that stay in memory, so that a usual batch is applied without a read. */
const CACHE_BLOCKS = 640;

interface Options {
  readonly guestBlocks: number;
  readonly openVolume: (volume: number) => StoredVolume;
  /** Ends once the host has called `take` again, and has room for more writes. */
  readonly untilTaken: () => Routine;
  /** A read has been answered. */
  readonly advance: () => void;
}

export class SiteDisk implements CopyDevice {
  readonly guestBlocks: number;
  /** Flushes and block writes since the boot, those of the guest included. */
  flushes = 0;
  written = 0;
  readonly #options: Options;
  readonly #writes: Omit<GuestWrite, "cause">[] = [];
  /** Least recently used first. */
  readonly #journal = new Map<Lba, Uint8Array>();
  /** Only for one turn, because the guest writes past this class. */
  readonly #guest = new Map<Lba, Uint8Array>();
  #pendingReads = 0;

  constructor(options: Options) {
    this.guestBlocks = options.guestBlocks;
    this.#options = options;
  }

  /** Only one task may run at a time. */
  *perform<Result>(task: CopyTask<Result>): Routine<Result> {
    for (;;) {
      const turn = task.next();
      if (turn.done === true) return turn.value;
      yield* this.#load(turn.value);
    }
  }

  peek(volume: number, lba: Lba): Uint8Array {
    const data = this.#blocksOf(volume).get(lba);
    invariant(data !== undefined, "a task names the blocks that it needs");
    return data;
  }

  /** Keeps `data` without a copy. No task changes a block that it has written. */
  write(volume: number, lba: Lba, data: Uint8Array): void {
    if (volume === DR_VOLUME) this.#keep(volume, lba, data);
    this.written += 1;
    const epoch = this.flushes + 1;
    this.#writes.push({ number: this.written, epoch, volume, lba, data, sum: sumOfBlock(data) });
  }

  flush(): void {
    this.flushes += 1;
  }

  take(cause: number): readonly GuestWrite[] {
    return this.#writes.splice(0).map((write) => ({ ...write, cause }));
  }

  *#load({ volume, lbas }: Needed): Routine {
    this.#evict();
    const missing: Lba[] = [];
    for (const lba of lbas) {
      const data = this.#blocksOf(volume).get(lba);
      if (data === undefined) missing.push(lba);
      else this.#keep(volume, lba, data);
    }
    // A read reflects only the writes that the host has taken.
    const limit = missing.length > 0 ? 1 : WRITES_MAX;
    if (this.#writes.length >= limit) yield* this.#options.untilTaken();
    for (const run of runsOf(missing)) this.#read(volume, run);
    yield () => this.#pendingReads === 0;
  }

  #read(volume: number, { first, count }: { first: Lba; count: number }): void {
    this.#pendingReads += 1;
    this.#options.openVolume(volume).read(first, count, (bytes) => {
      for (let index = 0; index < count; index += 1) {
        const data = bytes.subarray(index * BLOCK_SIZE, (index + 1) * BLOCK_SIZE);
        this.#keep(volume, first + index, data);
      }
      this.#pendingReads -= 1;
      this.#options.advance();
    });
  }

  #keep(volume: number, lba: Lba, data: Uint8Array): void {
    const blocks = this.#blocksOf(volume);
    blocks.delete(lba);
    blocks.set(lba, data);
  }

  #evict(): void {
    this.#guest.clear();
    for (const lba of this.#journal.keys()) {
      if (this.#journal.size <= CACHE_BLOCKS) break;
      this.#journal.delete(lba);
    }
  }

  #blocksOf(volume: number): Map<Lba, Uint8Array> {
    return volume === DR_VOLUME ? this.#journal : this.#guest;
  }
}

/**
 * Reports a guest's flushes while the harness watches them, and holds one, so that a fault meets the
 * disk in exactly that state. No write or flush passes during a hold.
 *
 * A flush counts if it has new data. A commit of ext4's journal takes two flushes, which count as
 * one: the file system discards the first unless the second follows.
 */
import type { NbdDevice } from "../block/nbd-server.ts";
import type { FlushHold, FlushPlace, FlushWatch } from "../core/machine/flush-watch.ts";
import { BLOCK_SIZE } from "../core/units.ts";
import type { Report } from "./supervisor.ts";

/** A host releases a flush by itself after this long. */
export const HOLD_MAX_MS = 5_000;
const JOURNAL = { magic: 0xc03b_3998, descriptor: 1, commit: 2, headerBytes: 8 } as const;
/** Enough to name the files of a flush. */
const LISTED_BLOCKS_MAX = 256;

type Done = () => void;

/** Follows the writes of one watch, and gives each flush its place. */
class FlushCounter {
  /** Of the last flush that counted. */
  flushedBlocks: readonly number[] = [];
  /** Of the last one that was marked. */
  markedBlocks: readonly number[] = [];
  readonly #marker: string | undefined;
  /** By block. A log's last block is rewritten with its old content, which marks no flush. */
  readonly #markers = new Map<number, number>();
  readonly #blocks = new Set<number>();
  #place: FlushPlace = { number: 0, marked: 0, further: 0 };
  #isMarked = false;
  #isCommitOpen = false;

  constructor(marker: string | undefined) {
    this.#marker = marker;
  }

  /** The place of a flush that came now. Null without new data. */
  get next(): FlushPlace | null {
    if (this.#blocks.size === 0) return null;
    const { number, marked, further } = this.#place;
    if (this.#isMarked) return { number: number + 1, marked: marked + 1, further: 0 };
    return { number: number + 1, marked, further: further + 1 };
  }

  takeWrite(offset: number, bytes: Uint8Array): void {
    const data = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    for (let at = 0; at < data.length; at += BLOCK_SIZE)
      this.#takeBlock(Math.floor((offset + at) / BLOCK_SIZE), data.subarray(at, at + BLOCK_SIZE));
  }

  /** Null if the flush does not count. */
  takeFlush(): FlushPlace | null {
    const place = this.next;
    if (place === null || this.#isCommitOpen) return null;
    this.#place = place;
    this.flushedBlocks = [...this.#blocks];
    if (this.#isMarked) this.markedBlocks = this.flushedBlocks;
    this.#blocks.clear();
    this.#isMarked = false;
    return place;
  }

  #takeBlock(block: number, data: Buffer): void {
    if (this.#blocks.size < LISTED_BLOCKS_MAX) this.#blocks.add(block);
    if (data.length >= JOURNAL.headerBytes && data.readUInt32BE(0) === JOURNAL.magic) {
      if (data.readUInt32BE(4) === JOURNAL.descriptor) this.#isCommitOpen = true;
      if (data.readUInt32BE(4) === JOURNAL.commit) this.#isCommitOpen = false;
    }
    if (!this.#marker) return;
    let count = 0;
    for (let at = data.indexOf(this.#marker); at >= 0; at = data.indexOf(this.#marker, at + 1))
      count += 1;
    if (count <= (this.#markers.get(block) ?? 0)) return;
    this.#markers.set(block, count);
    this.#isMarked = true;
  }
}

function isNamedBy(hold: FlushHold, place: FlushPlace): boolean {
  const fields = ["number", "marked", "further"] as const;
  return fields.every((field) => hold[field] === undefined || hold[field] === place[field]);
}

export class FlushTap implements NbdDevice {
  readonly size: number;
  readonly #device: NbdDevice;
  readonly #report: Report;
  #watch: (FlushWatch & { readonly counter: FlushCounter }) | null = null;
  /** What the hold has kept back, in order. Null without a hold. */
  #held: Done[] | null = null;
  #expiry: NodeJS.Timeout | undefined;

  constructor(device: NbdDevice, report: Report) {
    this.size = device.size;
    this.#device = device;
    this.#report = report;
  }

  /** Ends the earlier watch and its hold. Null starts no new one. */
  watch(watch: FlushWatch | null): void {
    const held = this.#held ?? [];
    clearTimeout(this.#expiry);
    this.#held = null;
    this.#watch = watch && { ...watch, counter: new FlushCounter(watch.marker) };
    if (watch !== null) this.#report("flush-watch", {});
    for (const resume of held) resume();
  }

  /** For a guest that loses its power. What the hold has kept back never reaches the disk. */
  close(): void {
    this.#held = null;
    this.watch(null);
  }

  read(offset: number, length: number, done: (bytes: Uint8Array) => void): void {
    this.#device.read(offset, length, done);
  }

  write(offset: number, bytes: Uint8Array, done: Done): void {
    if (this.#held !== null) {
      const kept = new Uint8Array(bytes);
      this.#held.push(() => this.write(offset, kept, done));
      return;
    }
    this.#watch?.counter.takeWrite(offset, bytes);
    this.#device.write(offset, bytes, done);
  }

  flush(done: Done): void {
    if (this.#held !== null) this.#held.push(() => this.flush(done));
    else if (this.#watch === null) this.#device.flush(done);
    else this.#flushWatched(this.#watch.counter, this.#watch.hold, done);
  }

  #flushWatched(counter: FlushCounter, hold: FlushHold | undefined, done: Done): void {
    const { next } = counter;
    const isAimedAt = next !== null && hold !== undefined && isNamedBy(hold, next);
    if (isAimedAt && hold.isBefore) {
      const held = this.#hold();
      held.push(() => this.flush(done));
      this.#reportHeld(counter);
      return;
    }
    const place = counter.takeFlush();
    const held = place !== null && isAimedAt ? this.#hold() : null;
    this.#device.flush(() => {
      if (place !== null && counter === this.#watch?.counter)
        this.#report("guest-flush", { ...place });
      if (held === null || held !== this.#held) return done();
      held.unshift(done);
      this.#reportHeld(counter);
    });
  }

  #reportHeld({ flushedBlocks, markedBlocks }: FlushCounter): void {
    this.#report("flush-held", { blocks: flushedBlocks, markedBlocks, wallMs: Date.now() });
  }

  #hold(): Done[] {
    this.#held = [];
    this.#expiry = setTimeout(() => {
      this.#report("flush-hold-expired", {});
      this.watch(null);
    }, HOLD_MAX_MS).unref();
    return this.#held;
  }
}

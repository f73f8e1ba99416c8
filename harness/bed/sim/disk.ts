/**
 * The simulator's in-memory disk, with a volatile write cache and injectable faults. A power
 * failure keeps flushed data, sectors that were written back early (chosen as on a real host), and
 * a random part of a flush in progress. Data "lands" when it becomes durable.
 */
import { destaged, type SectorRun } from "../../../node/core/disk/destage.ts";
import type { DiskCall, DiskFault } from "../../../node/core/faults/hardware.ts";
import { invariant } from "../../../node/core/invariant.ts";
import { BLOCK_SIZE, SECTOR_SIZE } from "../../../node/core/units.ts";
import type { RawDisk } from "../../../node/ports/disk.ts";
import type { Micros } from "../../record/types.ts";
import type { DiskSource } from "../../rig/rig.ts";
import type { SimClock } from "./clock.ts";
import {
  areOverlapping,
  type Cached,
  copyOf,
  type LandedRange,
  piecesOf,
  remainsOf,
  wholeSectors,
  without,
} from "./disk-ranges.ts";
import type { Draws } from "./draws.ts";
import { SparseBytes } from "./sparse-bytes.ts";

export type { LandedRange };

/** Sectors of the medium that changed without a write. */
export interface SilentDamage {
  /** Their earlier contents. `isReadable` is false if a cached write hides the damage. */
  readonly sectors: readonly (LandedRange & { readonly isReadable: boolean })[];
  /** The whole durable contents at the time of the call. */
  readonly contents: () => readonly LandedRange[];
}

export interface DiskOptions {
  readonly clock: SimClock;
  readonly draws: Draws;
  readonly given?: (offset: number, length: number) => void;
  /** Receives, in order, the ranges that a write-back, flush or power failure made durable. */
  readonly landed?: (ranges: readonly LandedRange[]) => void;
  /** Receives the whole contents after a replacement, or a lost or misdirected write. */
  readonly replaced?: (ranges: readonly LandedRange[]) => void;
  readonly damaged?: (damage: SilentDamage) => void;
}

interface Waiting {
  /** The flush covers all writes up to this sequence number. */
  readonly upTo: number;
  readonly done: (error: string | null) => void;
}

type Misdirected = Extract<DiskFault, { readonly kind: "misdirected" }>;

/** Each disk of a run has its own speed. */
const FLUSH_US = { baseMin: 100, baseMax: 500, jitter: 300 } as const;
const SLOW = { perMille: 10, maxUs: 3_000 } as const;
const SEEDS = 1 << 30;

export class SimDisk implements RawDisk {
  readonly #options: DiskOptions;
  readonly #seed: number;
  readonly #baseUs: Micros;
  readonly #visible = new SparseBytes();
  readonly #durable = new SparseBytes();
  #cache: Cached[] = [];
  #waiting: Waiting[] = [];
  /** Writes so far, across restarts. */
  #given = 0;
  /** The last write that the current flush covers; null if idle. */
  #flushing: number | null = null;
  /** The size that the current flush makes durable. */
  #flushingSize = 0;
  #life = 0;
  #fault: DiskFault = { kind: "none" };
  #bitten = 0;
  #timedFlushes = 0;
  /** The first failure since power-on. */
  #failure: string | null = null;
  #isUnplugged = false;
  /** End of the flush that a stall holds back. */
  #held: (() => void) | null = null;
  /** While flushes are faked: the durable contents, and the ranges only reported as durable. */
  #claimed: { readonly held: SparseBytes; readonly ranges: LandedRange[] } | null = null;

  constructor(options: DiskOptions) {
    this.#options = options;
    const { draws } = options;
    this.#baseUs = draws.between(FLUSH_US.baseMin, FLUSH_US.baseMax);
    this.#seed = draws.below(SEEDS);
  }

  get size(): number {
    return this.#visible.size;
  }

  read(offset: number, length: number): Uint8Array {
    const code = this.#bite("read");
    if (code !== null) throw Object.assign(new Error(`the disk cannot be read: ${code}`), { code });
    return this.#visible.read(offset, length);
  }

  write(offset: number, bytes: Uint8Array, isGiven = false): void {
    invariant(offset >= 0 && Number.isSafeInteger(offset), "a write begins on the disk");
    this.#options.given?.(offset, bytes.length);
    const own = isGiven ? bytes : copyOf(bytes);
    this.#visible.write(offset, own);
    this.#given += 1;
    const range: Cached = { offset, bytes: own, write: this.#given };
    const code = this.#bite("write");
    if (code !== null) {
      this.#failure ??= code;
      this.#cache.push(range);
      return;
    }
    const runs =
      this.#fault.kind === "stall" ? [] : destaged(this.#seed, this.#given, wholeSectors(range));
    if (runs.length === 0) this.#cache.push(range);
    else this.#writeBack(range, runs);
  }

  extend(size: number): void {
    this.#visible.size = Math.max(this.#visible.size, size);
  }

  flush(done: (error: string | null) => void): void {
    this.#waiting.push({ upTo: this.#given, done });
    if (this.#flushing === null) this.#beginFlush();
  }

  /** A view of the durable contents: what would certainly survive a power failure now. */
  source(host: string): DiskSource {
    const durable = this.#durable;
    return {
      host,
      size: durable.size,
      read: (offset, length) => durable.read(offset, length),
      close: () => undefined,
    };
  }

  /** Drops the cache and any recorded failure. The restarted host can use the disk again. */
  powerOff(): void {
    this.#life += 1;
    const under = this.#flushing ?? 0;
    const { draws } = this.#options;
    const flushed = this.#cache.filter(({ write }) => write <= under);
    if (flushed.length > 0 && !this.#isUnplugged) this.#land(remainsOf(flushed, draws));
    this.#cache = [];
    this.#waiting = [];
    this.#flushing = null;
    this.#held = null;
    this.#failure = null;
    this.#isUnplugged = false;
    this.#loseClaimed();
    this.#visible.become(this.#durable);
  }

  /** Keeps a random part of the writes whose flushes were faked. */
  #loseClaimed(): void {
    const claimed = this.#claimed;
    if (claimed === null) return;
    const { held, ranges } = claimed;
    for (const { offset, bytes } of remainsOf(ranges, this.#options.draws)) {
      held.write(offset, copyOf(bytes));
    }
    this.#durable.become(held);
    // The fault outlasts the power failure.
    this.#claimed = { held: this.save(), ranges: [] };
    this.#changedUntold();
  }

  /** Notifies the invariant checker of a change that the host cannot see. */
  #changedUntold(): void {
    this.#options.replaced?.(this.#durable.ranges());
  }

  /** Replaces the contents while the power is off; null gives a blank disk. */
  replace(by: SparseBytes | null): void {
    invariant(this.isIdle(), "a disk is exchanged without power");
    this.#durable.become(by ?? new SparseBytes());
    this.#claimed &&= { held: this.save(), ranges: [] };
    this.#visible.become(this.#durable);
    this.#changedUntold();
  }

  /** Hot-swaps the disk for a blank one. Every call fails until `reopen` or `powerOff`. */
  swap(): void {
    this.#isUnplugged = true;
    this.#claimed = null;
    this.#durable.become(new SparseBytes());
    this.#changedUntold();
  }

  reopen(): void {
    invariant(this.#flushing === null, "a disk is reopened between flushes");
    this.#cache = [];
    this.#failure = null;
    this.#isUnplugged = false;
    this.#visible.become(this.#durable);
  }

  /** A copy of what `source` shows. */
  save(): SparseBytes {
    const copy = new SparseBytes();
    copy.become(this.#durable);
    return copy;
  }

  /** Replaces the current fault. A flush that was stalled then ends under the new fault. */
  setFault(fault: DiskFault): void {
    this.#fault = fault;
    // When the fault ends, the faked flushes become durable.
    this.#claimed = fault.kind === "lost-flushes" ? { held: this.save(), ranges: [] } : null;
    if (fault.kind === "stall") return;
    const held = this.#held;
    this.#held = null;
    held?.();
  }

  /** The number of calls that faults have affected, as evidence that they took effect. */
  bitten(): number {
    return this.#bitten;
  }

  /** Silently flips a bit of the medium at each offset. */
  rot(offsets: readonly number[]): void {
    const flips = offsets.map((offset) => ({ offset, bit: 1 << this.#options.draws.below(8) }));
    const sectors = new Set(offsets.map((offset) => offset - (offset % SECTOR_SIZE)));
    this.#damage([...sectors], (bytes, sector) => {
      for (const { offset, bit } of flips) {
        const index = offset - sector;
        if (index >= 0 && index < SECTOR_SIZE) bytes[index] = (bytes[index] ?? 0) ^ bit;
      }
    });
  }

  /** Silently zeroes whole sectors of the medium. */
  erase(offset: number, length: number): void {
    const count = length / SECTOR_SIZE;
    const sectors = Array.from({ length: count }, (_, index) => offset + SECTOR_SIZE * index);
    this.#damage(sectors, (bytes) => bytes.fill(0));
  }

  #damage(offsets: readonly number[], change: (bytes: Uint8Array, offset: number) => void): void {
    const sectors = offsets.map((offset) => {
      const before = { offset, bytes: this.#durable.read(offset, SECTOR_SIZE) };
      const bytes = new Uint8Array(before.bytes);
      change(bytes, offset);
      const isCached = this.#cache.some((range) => areOverlapping(range, before));
      this.#durable.write(offset, bytes);
      if (!isCached) this.#visible.write(offset, bytes);
      return { ...before, isReadable: !isCached && Buffer.compare(bytes, before.bytes) !== 0 };
    });
    this.#options.damaged?.({ sectors, contents: () => this.#durable.ranges() });
  }

  /** True if no write is cached and no flush is pending. */
  isIdle(): boolean {
    return this.#cache.length === 0 && this.#waiting.length === 0;
  }

  /** The error code with which the current fault fails this call, or null. */
  #bite(call: DiskCall): string | null {
    if (this.#isUnplugged) return "ENODEV";
    if (this.#fault.kind !== "error" || !this.#fault.on.includes(call)) return null;
    this.#bitten += 1;
    return this.#fault.code;
  }

  /** Persists some sectors early and drops older cached writes to them. */
  #writeBack(range: Cached, runs: readonly SectorRun[]): void {
    const pieces = piecesOf(range, runs);
    const [first] = pieces;
    if (first !== range) this.#cache.push(range);
    for (const piece of pieces) {
      if (this.#cache.some((older) => areOverlapping(older, piece)))
        this.#cache = this.#cache.flatMap((older) => without(older, piece));
    }
    this.#land(pieces);
  }

  #land(ranges: readonly LandedRange[]): void {
    const fault = this.#fault;
    const stray = fault.kind === "misdirected" ? this.#misdirect(ranges, fault) : null;
    for (const range of ranges) {
      if (range !== stray) this.#durable.write(range.offset, range.bytes);
    }
    this.#claimed?.ranges.push(...ranges);
    if (stray === null) this.#options.landed?.(ranges);
    else this.#changedUntold();
  }

  /** Misdirects one block, unless either address has another write pending. Returns that block. */
  #misdirect(ranges: readonly LandedRange[], { from, onto }: Misdirected): LandedRange | null {
    const isBlock = ({ offset, bytes }: LandedRange): boolean =>
      offset >= from && offset !== onto && bytes.length === BLOCK_SIZE;
    const stray = ranges.find(isBlock);
    if (stray === undefined) return null;
    const { offset, bytes } = stray;
    const others = [...this.#cache, ...ranges.filter((range) => range !== stray)];
    const places = [offset, onto].map((at) => ({ offset: at, bytes }));
    if (others.some((range) => places.some((place) => areOverlapping(range, place)))) return null;
    this.#fault = { kind: "none" };
    this.#bitten += 1;
    this.#durable.write(onto, bytes);
    for (const at of [offset, onto]) this.#visible.write(at, this.#durable.read(at, BLOCK_SIZE));
    return stray;
  }

  #latency(): Micros {
    if (this.#fault.kind === "timed") {
      const { flushMs } = this.#fault;
      this.#timedFlushes += 1;
      return Math.round(1_000 * (flushMs[this.#timedFlushes % flushMs.length] ?? 0));
    }
    const { draws } = this.#options;
    const jitter = this.#baseUs + draws.below(FLUSH_US.jitter);
    const span = draws.chance(SLOW.perMille) ? jitter + draws.below(SLOW.maxUs) : jitter;
    if (this.#fault.kind !== "slow") return span;
    this.#bitten += 1;
    return span + Math.round(this.#fault.ms * 1_000);
  }

  #beginFlush(): void {
    this.#flushing = this.#given;
    this.#flushingSize = this.size;
    const life = this.#life;
    this.#options.clock.after(this.#latency(), () => {
      if (life === this.#life) this.#endFlush(life);
    });
  }

  #endFlush(life: number): void {
    if (this.#fault.kind === "stall") {
      this.#bitten += 1;
      this.#held = () => this.#endFlush(life);
      return;
    }
    const upTo = this.#flushing ?? 0;
    const code = this.#bite("flush");
    if (code !== null) this.#failure ??= code;
    const failure = this.#failure;
    if (this.#claimed !== null) this.#bitten += 1;
    if (failure === null) {
      const ranges = this.#cache.filter(({ write }) => write <= upTo);
      this.#cache = this.#cache.filter(({ write }) => write > upTo);
      this.#durable.size = Math.max(this.#durable.size, this.#flushingSize);
      this.#land(ranges);
    }
    this.#flushing = null;
    const served = this.#waiting.filter((one) => one.upTo <= upTo);
    this.#waiting = this.#waiting.filter((one) => one.upTo > upTo);
    if (this.#waiting.length > 0) this.#beginFlush();
    for (const one of served) if (life === this.#life) one.done(failure);
  }
}

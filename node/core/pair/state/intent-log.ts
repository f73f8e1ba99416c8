/**
 * The write-intent log, as in DRBD's activity log: one bit for each extent (64 blocks) in which the
 * two copies may differ because a write is in flight. After a crash only those extents need a
 * resync.
 *
 * A bit is durable before a block of its extent is written (rule P1). Methods that change bits
 * return the disk ops that persist the change, and the caller commits them. Rule numbers refer to
 * docs/internals/protocol.
 */

import type { DiskContents, DiskOp } from "../../disk/ops.ts";
import type { VolumeId } from "../../identity.ts";
import type { GuestWrite, VolumeShape } from "../../machine/entry.ts";
import { BLOCKS_PER_EXTENT, extentOf, type Instant } from "../../units.ts";
import type { ExtentList } from "../contract/frames.ts";
import { blocksOf, entryOf } from "./keys.ts";

interface Intent {
  lastWrite: number;
  lastAt: Instant;
}

/**
 * Marks an intent whose write numbers are unknown, such as one found at start. It never expires.
 */
const UNKNOWN_WRITE = Number.MAX_SAFE_INTEGER;
/** Extents set ahead of a sequential writer: 2 MiB for the price of one flush. */
const AHEAD = 8;

export class IntentLog {
  readonly #volumes: readonly VolumeShape[];
  /** Bits that are durable or in flight. */
  readonly #extents = new Map<VolumeId, Map<number, Intent>>();
  readonly #capacity: number;

  constructor(volumes: readonly VolumeShape[]) {
    this.#volumes = volumes;
    let extents = 0;
    for (const { blocks } of volumes) extents += Math.ceil(blocks / BLOCKS_PER_EXTENT);
    this.#capacity = Math.min(1_024, Math.max(1, Math.floor(extents / 4)));
  }

  get count(): number {
    let count = 0;
    for (const extents of this.#extents.values()) count += extents.size;
    return count;
  }

  get isOverfull(): boolean {
    return this.count > this.#capacity;
  }

  byVolume(): ReadonlyMap<VolumeId, ReadonlySet<number>> {
    return new Map([...this.#extents].map(([volume, set]) => [volume, new Set(set.keys())]));
  }

  /** Ascending. */
  list(): readonly ExtentList[] {
    return [...this.#extents].flatMap(([volume, extents]) =>
      extents.size === 0
        ? []
        : [{ volume, extents: [...extents.keys()].sort((left, right) => left - right) }],
    );
  }

  load(found: DiskContents["intents"], now: Instant): void {
    for (const [volume, extents] of found) {
      const intents = new Map<number, Intent>();
      for (const extent of extents) intents.set(extent, { lastWrite: UNKNOWN_WRITE, lastAt: now });
      this.#extents.set(volume, intents);
    }
  }

  /** Sets the bits of these writes. Returns no ops if all were set already. */
  register(writes: readonly GuestWrite[], now: Instant): readonly DiskOp[] {
    const newlySet = new Map<VolumeId, number[]>();
    for (const write of writes) {
      const extents = entryOf(this.#extents, write.volume, () => new Map<number, Intent>());
      const extent = extentOf(write.lba);
      const known = extents.get(extent);
      if (known === undefined) {
        const set = [extent, ...this.#ahead(write.volume, extents, extent)];
        for (const other of set) extents.set(other, { lastWrite: write.number, lastAt: now });
        entryOf(newlySet, write.volume, () => []).push(...set);
      } else touch(known, write, now);
    }
    return [...newlySet].map(([volume, set]) => ({ op: "intents", volume, set, clear: [] }));
  }

  /**
   * A queued write keeps the bit of its extent, because the peer may have it already (rule P16).
   */
  keep(writes: readonly Pick<GuestWrite, "volume" | "lba" | "number">[], now: Instant): void {
    for (const write of writes) {
      const known = this.#extents.get(write.volume)?.get(extentOf(write.lba));
      if (known !== undefined) touch(known, write, now);
    }
  }

  /**
   * On reconnecting, the standby adopts the active host's write numbers (rule P17). Bits whose
   * write numbers were unknown may then expire once `lastWrite` is complete.
   */
  assignUnknown(lastWrite: number): void {
    for (const extents of this.#extents.values()) {
      for (const intent of extents.values()) {
        if (intent.lastWrite === UNKNOWN_WRITE) intent.lastWrite = lastWrite;
      }
    }
  }

  /**
   * Write numbers restart with each boot, so older intents cannot expire by number. On a standalone
   * host the dirty map already covers them.
   */
  forgetNumbers(isStandalone: boolean): void {
    const lastWrite = isStandalone ? 0 : UNKNOWN_WRITE;
    for (const extents of this.#extents.values()) {
      for (const intent of extents.values()) intent.lastWrite = lastWrite;
    }
  }

  /** Clears extents with no write after number `upTo` and none within the last `idleFor` ms. */
  clearIdle(upTo: number, idleFor: number, now: Instant): readonly DiskOp[] {
    const ops: DiskOp[] = [];
    for (const [volume, extents] of this.#extents) {
      const clear: number[] = [];
      for (const [extent, { lastWrite, lastAt }] of extents) {
        if (lastWrite <= upTo && lastAt + idleFor <= now) clear.push(extent);
      }
      for (const extent of clear) extents.delete(extent);
      if (clear.length > 0) ops.push({ op: "intents", volume, set: [], clear });
    }
    return ops;
  }

  clearAll(): readonly DiskOp[] {
    return this.clearIdle(Number.POSITIVE_INFINITY, 0, Number.POSITIVE_INFINITY);
  }

  /** Extents to mark ahead of a sequential writer, if there is room for all. */
  #ahead(volume: VolumeId, set: ReadonlyMap<number, Intent>, extent: number): readonly number[] {
    if (!set.has(extent - 1) || this.count + AHEAD > this.#capacity) return [];
    const end = Math.ceil(blocksOf(this.#volumes, volume) / BLOCKS_PER_EXTENT);
    const ahead = Array.from({ length: AHEAD - 1 }, (_, index) => extent + 1 + index);
    return ahead.filter((other) => other < end && !set.has(other));
  }
}

function touch(intent: Intent, { number }: Pick<GuestWrite, "number">, now: Instant): void {
  intent.lastWrite = Math.max(intent.lastWrite, number);
  intent.lastAt = now;
}

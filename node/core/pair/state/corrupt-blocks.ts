/**
 * The blocks of this host's disk that are known to fail their checksum. They are found at start, by
 * a read or by the scrub, and forgotten once a commit overwrites them. The checksum that each
 * should have identifies a good copy from the peer.
 */

import type { CorruptBlock, DiskOp, ReadBlock } from "../../disk/ops.ts";
import type { VolumeId } from "../../identity.ts";
import { extentOf, type Instant, type Lba } from "../../units.ts";
import type { ExtentList } from "../contract/frames.ts";
import type { Checksums } from "./checksums.ts";
import { CorruptMarks } from "./corrupt-marks.ts";
import { type BlockKey, blockKey, entryOf, lbaOfKey, volumeOfKey } from "./keys.ts";

export class CorruptBlocks {
  /** The subset that was found at start in extents with their intent bit set. */
  readonly torn = new TornBlocks();
  readonly marks = new CorruptMarks();
  readonly #checksums: Readonly<Checksums>;
  /** The checksum that each block should have. */
  readonly #expected = new Map<BlockKey, number>();
  readonly #unproven = new Map<BlockKey, ReadBlock>();
  /** Corrupt blocks overwritten since `takeRepaired` last reported. */
  #overwritten = 0;
  /** Some of those were overwritten with their own damaged data. */
  #hasAcceptedDamage = false;

  constructor(checksums: Readonly<Checksums>) {
    this.#checksums = checksums;
  }

  get count(): number {
    return this.#expected.size;
  }

  list(limit = this.count): readonly Pick<ReadBlock, "volume" | "lba">[] {
    const blocks: Pick<ReadBlock, "volume" | "lba">[] = [];
    for (const key of this.#expected.keys()) {
      if (blocks.length === limit) break;
      blocks.push({ volume: volumeOfKey(key), lba: lbaOfKey(key) });
    }
    return blocks;
  }

  /** Blocks whose table entry is corrupt. Their data is right if the peer has the same. */
  unproven(): readonly ReadBlock[] {
    return [...this.#unproven.values()];
  }

  has(volume: VolumeId, lba: Lba): boolean {
    return this.#expected.has(blockKey(volume, lba));
  }

  /** The checksum that a block should have, whether or not it is corrupt. */
  expectedSum(volume: VolumeId, lba: Lba): number {
    return this.#expected.get(blockKey(volume, lba)) ?? this.#checksums.of(volume, lba);
  }

  /** Extents in which data, not just a table entry, is corrupt and cannot be torn. */
  extents(): readonly ExtentList[] {
    const found = new Map<VolumeId, Set<number>>();
    for (const key of this.#expected.keys()) {
      if (this.#unproven.has(key) || this.torn.isSealable(key)) continue;
      entryOf(found, volumeOfKey(key), () => new Set()).add(extentOf(lbaOfKey(key)));
    }
    return [...found].map(([volume, extents]) => ({
      volume,
      extents: [...extents].sort((left, right) => left - right),
    }));
  }

  load(found: readonly CorruptBlock[]): void {
    for (const { volume, lba, sum, data } of found) {
      const key = blockKey(volume, lba);
      const sumNow = this.#checksums.of(volume, lba);
      this.#expected.set(key, sum ?? sumNow);
      this.marks.found(key);
      if (sum === null) this.#unproven.set(key, { volume, lba, sum: sumNow, data });
    }
  }

  /** @param mayBeTorn a crash can explain the state of the disk as a whole */
  loadTorn(found: readonly CorruptBlock[], mayBeTorn: boolean): void {
    for (const { volume, lba, sum, data, isMarked = false } of found) {
      const sumNow = this.#checksums.of(volume, lba);
      this.#expected.set(blockKey(volume, lba), sum ?? sumNow);
      // A sector is written whole, so no crash damages a table entry.
      const isSealable: boolean = mayBeTorn && !isMarked && sum !== null;
      this.torn.add({ volume, lba, sum: sumNow, data }, isSealable);
      if (!isSealable) this.marks.found(blockKey(volume, lba));
    }
  }

  add(volume: VolumeId, lba: Lba): void {
    if (this.has(volume, lba)) return;
    this.#expected.set(blockKey(volume, lba), this.#checksums.of(volume, lba));
    this.marks.found(blockKey(volume, lba));
  }

  /** Call this before damaged blocks are rewritten as they are, which is no repair. */
  acceptDamage(): void {
    this.#hasAcceptedDamage ||= this.count > 0;
  }

  /** The number of repaired blocks, once, when no corrupt block is left. Otherwise 0. */
  takeRepaired(): number {
    if (this.count > 0) return 0;
    const repaired = this.#hasAcceptedDamage ? 0 : this.#overwritten;
    this.#overwritten = 0;
    this.#hasAcceptedDamage = false;
    return repaired;
  }

  /** A write repairs its block. `token` is that of its commit. */
  overwrite(ops: readonly DiskOp[], token: number): void {
    if (this.#expected.size === 0) return;
    for (const op of ops) {
      if (op.op !== "block") continue;
      const key: BlockKey = blockKey(op.volume, op.lba);
      if (!this.#expected.delete(key)) continue;
      this.#overwritten += 1;
      if (!this.torn.isSealable(key)) this.marks.replaced(key, token);
      this.#unproven.delete(key);
      this.torn.overwrite(key);
    }
  }
}

/**
 * Blocks that failed their checksum at start in an extent with its intent bit set. Each is a torn
 * write or corruption. It is sealable if a crash can explain it, and then only the peer's copy can
 * show which. See resync/torn.ts.
 */
class TornBlocks {
  /** The handshake found no better copy, so this host may go standalone. */
  isBestCopy = false;
  /** An in-sync peer was asked for every block. */
  wasFetched = false;
  /** A standalone host waits for its peer until then. */
  waitUntil: Instant = Number.NEGATIVE_INFINITY;
  /** The blocks requested from the peer in one session that still await a reply. */
  fetch: { readonly session: string; readonly pending: Set<BlockKey> } | null = null;
  readonly #blocks = new Map<BlockKey, ReadBlock>();
  readonly #sealable = new Map<BlockKey, ReadBlock>();

  get count(): number {
    return this.#blocks.size;
  }

  list(): readonly ReadBlock[] {
    return [...this.#blocks.values()];
  }

  has(volume: VolumeId, lba: Lba): boolean {
    return this.#blocks.has(blockKey(volume, lba));
  }

  get hasSealable(): boolean {
    return this.#sealable.size > 0;
  }

  sealable(): readonly ReadBlock[] {
    return [...this.#sealable.values()];
  }

  isSealable(key: BlockKey): boolean {
    return this.#sealable.has(key);
  }

  add(block: ReadBlock, isSealable: boolean): void {
    this.#blocks.set(blockKey(block.volume, block.lba), block);
    if (isSealable) this.#sealable.set(blockKey(block.volume, block.lba), block);
  }

  overwrite(key: BlockKey): void {
    this.#blocks.delete(key);
    this.#sealable.delete(key);
  }
}

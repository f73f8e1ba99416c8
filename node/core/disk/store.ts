/**
 * A host's access to its formatted disk (docs/internals/protocol/disk-format.md). A driver creates
 * one store for each disk and calls `open`. It then passes each commit of the host (a list of
 * changes) to `apply`, and flushes the disk.
 *
 * The store neither orders nor flushes writes. Until the caller's flush completes, the writes of
 * one `apply` may reach the disk in any order, in part, or torn at sector boundaries. The caller
 * must therefore finish flushing one metadata page before it applies the next: two pages in flight
 * could tear both slots. Any other op may be applied during a flush.
 *
 * The metadata page holds the host's protocol state, and the applied record names the last durable
 * guest write. Each has two slots on the disk, which are written in turn.
 */

import type { VolumeId } from "../identity.ts";
import { invariant, unreachable } from "../invariant.ts";
import { atOnce } from "../turns.ts";
import { BLOCK_SIZE, extentOf, type Lba, SECTOR_SIZE } from "../units.ts";
import type { Bitmap } from "./bitmap.ts";
import type { ChecksumTable } from "./checksum-table.ts";
import { extendOver, markTruncatedBlocks } from "./file-length.ts";
import {
  type DiskBytes,
  encodeSuperblock,
  findLayout,
  isSameShape,
  type Medium,
  type Unusable,
} from "./format.ts";
import { Headers } from "./headers.ts";
import type { DiskIdentity, VmLayout } from "./layout.ts";
import type { DiskContents, DiskOp, ReadBlock } from "./ops.ts";
import type { Page } from "./page.ts";
import { parsePage } from "./parse-page.ts";
import { type AllBlocks, readVolumes } from "./read-all.ts";
import { readBlocks, type VerifiedBlock } from "./read-blocks.ts";
import { type BlockRun, readRange, type VerifiedRange } from "./read-range.ts";
import { type Scrubbed, type ScrubSlice, scrub } from "./scrub.ts";
import {
  type Crc32,
  decodeApplied,
  decodeSlot,
  encodeApplied,
  encodeSlot,
  newest,
  PAGE_MAGIC,
} from "./slots.ts";
import { type VerifiedVolume, verifyVolume } from "./verify.ts";
import { type OpenVolume, openVolume } from "./volume.ts";
import { readCount, WrittenCount } from "./written-count.ts";

export type { DiskBytes } from "./format.ts";

export type BadBlock = ReadBlock;

export type OpenResult =
  | {
      readonly ok: true;
      readonly contents: DiskContents;
      /**
       * Null if the disk was already formatted. Otherwise writes the superblock. Call it only once
       * everything that `open` wrote is durable, then flush again.
       */
      readonly finishFormat: (() => void) | null;
    }
  | Unusable;

export type DiskStore = ReturnType<typeof createStore>;

export type DiskCheck = Scrubbed;

interface OpenDisk {
  readonly layout: VmLayout;
  readonly headers: Headers;
  pageSequence: number;
  appliedSequence: number;
  /** Reusable buffer for writing the applied record. */
  readonly appliedSector: Uint8Array;
  readonly volumes: ReadonlyMap<VolumeId, OpenVolume>;
  readonly count: WrittenCount;
  /** The file covers the extents whose intent bits were found set. */
  isExtended: boolean;
}

export function createStore(raw: DiskBytes, crc32: Crc32, identity: DiskIdentity) {
  const medium: Medium = { raw, crc32 };
  const reader = { read: (offset: number, length: number) => raw.read(offset, length), crc32 };
  let disk: OpenDisk | null = null;
  const opened = (): OpenDisk => {
    invariant(disk !== null, "a disk is opened before it is read or written");
    return disk;
  };
  const readInTurns = () => readVolumes(reader, opened().volumes.values());
  function* openInTurns(): Generator<void, OpenResult> {
    const found = yield* findLayout(medium, identity);
    if (!found.ok) return found;
    const { layout, isFresh } = found;
    const loaded = yield* load(medium, identity, layout);
    disk = loaded.disk;
    const { headers } = disk;
    const finishFormat = (): void => headers.write(0, encodeSuperblock(crc32, identity, layout));
    return { ok: true, contents: loaded.contents, finishFormat: isFresh ? finishFormat : null };
  }
  return {
    /**
     * Must be called first. Formats a blank disk (first block all zero) into the cache. Also
     * formats a disk whose first format was interrupted: its superblock is unreadable and no host
     * has ever started on it.
     */
    open: (): OpenResult => atOnce(openInTurns()),

    /** Incremental `open`, so that a VM can keep running while its host reloads a large disk. */
    openInTurns,
    /**
     * Writes to the cache, in order. Only the last page and the last applied record are written.
     */
    apply: (ops: readonly DiskOp[]): void => applyAll(medium, opened(), ops),
    /** Returns the blocks in the order requested. An unwritten block is valid and all zero. */
    readBlocks: (volume: VolumeId, lbas: readonly Lba[]): readonly VerifiedBlock[] =>
      readBlocks(reader, volumeOf(opened(), volume), lbas),
    readRange: (volume: VolumeId, run: BlockRun): VerifiedRange =>
      readRange(reader, volumeOf(opened(), volume), run),
    /** As `readAll`, but verifies just these blocks and loads none. */
    verifyOnly: (only: readonly Pick<ReadBlock, "volume" | "lba">[]): AllBlocks => {
      const read = only.flatMap(({ volume, lba }) =>
        readBlocks(reader, volumeOf(opened(), volume), [lba]),
      );
      return { blocks: read.filter(({ isBad }) => !isBad), bad: read.filter(({ isBad }) => isBad) };
    },

    /** Reflects every op that was applied. */
    sumsOf: (volume: VolumeId): ChecksumTable => volumeOf(opened(), volume).sums,
    /** Verifies the headers and scrubs a slice. The next `apply` restores damaged metadata. */
    check: (slice: ScrubSlice): DiskCheck => {
      const damagedHeaders = opened().headers.verify();
      const found = scrub(reader, volumeOf(opened(), slice.volume), slice);
      return { ...found, damagedMetadata: [...damagedHeaders, ...found.damagedMetadata] };
    },
    /** Rewrites the first sector unchanged, which is safe whatever the disk holds. */
    touch: (): void => raw.write(0, raw.read(0, SECTOR_SIZE)),
    /**
     * Every block ever written, by volume and address. Blocks with a wrong checksum, address or
     * entry are in both lists. A block with an empty entry counts as unwritten, whatever its bytes,
     * so a first write that lost its entry has no effect.
     */
    readAll: (): AllBlocks => atOnce(readInTurns()),
    /**
     * Incremental `readAll`, so that a host keeps replying to its peer while it reads a large
     * volume.
     */
    readInTurns,
  };
}

function* load(
  medium: Medium,
  identity: DiskIdentity,
  layout: VmLayout,
): Generator<void, { readonly disk: OpenDisk; readonly contents: DiskContents }> {
  const { raw, crc32 } = medium;
  const slot = newest(
    layout.page.map((offset) => decodeSlot(crc32, PAGE_MAGIC, raw.read(offset, layout.pageSize))),
  );
  const applied = newest(
    layout.applied.map((offset) => decodeApplied(crc32, raw.read(offset, SECTOR_SIZE))),
  );
  const page = slot === null ? null : parseOwnPage(slot.json, identity);
  const reader = { read: raw.read.bind(raw), crc32 };
  const volumes = new Map<VolumeId, OpenVolume>();
  for (const volume of layout.volumes)
    volumes.set(volume.volume, yield* openVolume(reader, volume));
  const written = countWritten({ volumes, appliedSequence: applied?.sequence ?? 0 });
  const disk: OpenDisk = {
    layout,
    headers: new Headers(raw, layout),
    count: new WrittenCount(crc32, written),
    pageSequence: slot?.sequence ?? 0,
    appliedSequence: applied?.sequence ?? 0,
    appliedSector: new Uint8Array(SECTOR_SIZE),
    volumes,
    isExtended: false,
  };
  const recorded = recordedCount(medium, layout, applied?.number ?? 0);
  if (!mayBeTornAnywhere(page))
    markTruncatedBlocks(raw, layout, [...volumes.values()], written - recorded);
  const verified = new Map<VolumeId, VerifiedVolume>();
  for (const [id, volume] of volumes) verified.set(id, yield* verify(medium, volume, page));
  // The marks are durable before any commit extends the file again.
  for (const volume of volumes.values()) writeChangedSectors(raw, volume);
  // An applied record from a different boot than the page's does not describe this copy.
  const isOfThisBoot = applied !== null && applied.boot === page?.vmBoot?.id;
  const contents: DiskContents = {
    page,
    applied: isOfThisBoot ? { boot: applied.boot, number: applied.number } : null,
    intents: new Map(Array.from(volumes, ([id, volume]) => [id, volume.intents.indices()])),
    dirty: new Map(Array.from(volumes, ([id, volume]) => [id, volume.dirty.indices()])),
    sums: new Map(Array.from(verified, ([id, { sums }]) => [id, sums])),
    torn: Array.from(verified.values()).flatMap(({ torn }) => torn),
    corrupt: Array.from(verified.values()).flatMap(({ corrupt }) => corrupt),
    lostEntries: Math.max(0, recorded - written),
  };
  return { disk, contents };
}

/**
 * The number that written-count.ts guards: the checksum entries, plus one for the applied record.
 * Counting that record exposes a truncation even before the first block is written.
 */
function countWritten(disk: Pick<OpenDisk, "volumes" | "appliedSequence">): number {
  let count = Math.min(disk.appliedSequence, 1);
  for (const { sums } of disk.volumes.values()) count += sums.countWritten();
  return count;
}

/**
 * The highest count in the headers. Older releases stored none. On their disks, an applied write
 * implies one entry and the applied record.
 */
function recordedCount({ raw, crc32 }: Medium, layout: VmLayout, applied: number): number {
  return Math.max(
    applied > 0 ? 2 : 0,
    ...layout.page.map((offset) => readCount(crc32, "page", raw.read(offset, SECTOR_SIZE))),
    ...layout.applied.map((offset) => readCount(crc32, "applied", raw.read(offset, SECTOR_SIZE))),
  );
}

/**
 * A resync target accepts blocks without intent bits, so any of its blocks may be torn. The same
 * holds for a copy whose page is lost.
 */
function mayBeTornAnywhere(page: Page | null): boolean {
  return page === null || page.copy === "inconsistent";
}

function verify(
  { raw, crc32 }: Medium,
  volume: OpenVolume,
  page: Page | null,
): Generator<void, VerifiedVolume> {
  const intents = volume.intents.indices();
  return verifyVolume(
    { read: raw.read.bind(raw), crc32 },
    volume,
    (lba) => mayBeTornAnywhere(page) || intents.has(extentOf(lba)),
  );
}

/**
 * Returns null for a page with a valid checksum but invalid or foreign content. The older slot is
 * not a fallback: this page was written completely, and may have recorded that this host must not
 * serve.
 */
function parseOwnPage(json: string, identity: DiskIdentity): Page | null {
  const parsed = parsePage(json);
  if (!parsed.ok) return null;
  const { cluster, vm, volumes } = parsed.value;
  const isOwn = cluster === identity.cluster && vm === identity.vm;
  return isOwn && isSameShape(volumes, identity.volumes) ? parsed.value : null;
}

type OpOf<Name extends DiskOp["op"]> = Extract<DiskOp, { readonly op: Name }>;

const NOTHING_APPLIED: OpOf<"applied"> = { op: "applied", boot: "0".repeat(32), number: 0 };

/**
 * Sectors that several ops touch are written once, after the blocks. The order does not matter,
 * since nothing is durable before the flush.
 */
function applyAll(medium: Medium, disk: OpenDisk, ops: readonly DiskOp[]): void {
  let page: OpOf<"page"> | null = null;
  let applied: OpOf<"applied"> | null = null;
  for (const op of ops) {
    switch (op.op) {
      case "page":
        page = op;
        break;
      case "applied":
        applied = op;
        break;
      case "intents":
        extendOver(medium.raw, volumeOf(disk, op.volume), op.set);
        changeBits(volumeOf(disk, op.volume).intents, op);
        break;
      case "dirty":
        changeBits(volumeOf(disk, op.volume).dirty, op);
        break;
      case "corrupt":
        changeMarks(volumeOf(disk, op.volume).sums, op);
        break;
      case "dirty-extents":
        volumeOf(disk, op.volume).dirty.setExtents(op.extents);
        break;
      case "block":
        writeBlock(medium.raw, volumeOf(disk, op.volume), op);
        break;
      default:
        unreachable(op);
    }
  }
  for (const volume of disk.volumes.values()) {
    if (!disk.isExtended) extendOver(medium.raw, volume, volume.intents.indices());
    writeChangedSectors(medium.raw, volume);
  }
  disk.isExtended = true;
  disk.headers.restoreDamaged();
  const isFirstStart = disk.appliedSequence === 0 && page?.page.startId != null;
  if (applied !== null || isFirstStart) writeApplied(medium, disk, applied ?? NOTHING_APPLIED);
  if (page !== null) writePage(medium, disk, page.page);
}

function changeBits(bitmap: Bitmap, change: Extract<DiskOp, { readonly set: unknown }>): void {
  for (const index of change.set) bitmap.set(index);
  for (const index of change.clear) bitmap.clear(index);
}

function changeMarks(sums: ChecksumTable, change: OpOf<"corrupt">): void {
  for (const lba of change.clear) sums.markCorrupt(lba, false);
  for (const lba of change.set) sums.markCorrupt(lba, true);
}

function writeBlock(raw: DiskBytes, volume: OpenVolume, block: OpOf<"block">): void {
  invariant(block.data.length === BLOCK_SIZE, "a block is written whole");
  volume.sums.set(block.lba, block.sum);
  raw.write(volume.layout.data + BLOCK_SIZE * block.lba, block.data, true);
}

function writeChangedSectors(raw: DiskBytes, { layout, intents, dirty, sums }: OpenVolume): void {
  for (const { offset, bytes } of intents.takeChanged()) raw.write(layout.intents + offset, bytes);
  for (const { offset, bytes } of dirty.takeChanged()) raw.write(layout.dirty + offset, bytes);
  for (const { offset, bytes } of sums.takeChanged()) raw.write(layout.sums + offset, bytes);
}

function writeApplied({ crc32 }: Medium, disk: OpenDisk, op: OpOf<"applied">): void {
  disk.appliedSequence += 1;
  const { boot, number } = op;
  const { appliedSequence: sequence, appliedSector } = disk;
  const bytes = encodeApplied(crc32, { sequence, boot, number }, appliedSector);
  disk.count.stamp("applied", bytes, countWritten(disk));
  disk.headers.write(slotOffset(disk.layout.applied, disk.appliedSequence), bytes);
}

/** Writes to the inactive slot, so that a torn write leaves the current page intact. */
function writePage({ crc32 }: Medium, disk: OpenDisk, page: Page): void {
  disk.pageSequence += 1;
  const slot = { sequence: disk.pageSequence, json: JSON.stringify(page) };
  const bytes = encodeSlot(crc32, PAGE_MAGIC, slot, disk.layout.pageSize);
  disk.count.stamp("page", bytes, countWritten(disk));
  disk.headers.write(slotOffset(disk.layout.page, disk.pageSequence), bytes);
}

function volumeOf(disk: OpenDisk, id: VolumeId): OpenVolume {
  const volume = disk.volumes.get(id);
  invariant(volume !== undefined, "an op names a volume of the disk");
  return volume;
}

/** Even sequence numbers go to the first slot, and odd ones to the second. */
function slotOffset(slots: readonly [number, number], sequence: number): number {
  return sequence % 2 === 0 ? slots[0] : slots[1];
}

/**
 * Recognises a formatted disk, or formats a blank one. The disk store (store.ts) calls `findLayout`
 * when it opens a disk. Formatting takes two flushes: first everything but the superblock, then the
 * superblock. An interrupted format therefore leaves a disk that still counts as blank.
 */

import type { VolumeShape } from "../machine/entry.ts";
import { BLOCK_SIZE, SECTOR_SIZE } from "../units.ts";
import {
  type DiskIdentity,
  layoutOf,
  parseSuperblock,
  SUPERBLOCK_SIZE,
  superblockJson,
  type VmLayout,
} from "./layout.ts";
import { blankPage } from "./page.ts";
import type { ChangedSector } from "./sectors.ts";
import { type Crc32, decodeSlot, encodeSlot, isBlank, PAGE_MAGIC, SUPER_MAGIC } from "./slots.ts";

/** The disk belongs to another host or VM, or its superblock is corrupt. */
export interface Unusable {
  readonly ok: false;
  readonly code: "FOREIGN_DISK" | "BAD_SUPERBLOCK";
  readonly why: string;
}

/** A disk with a volatile cache. */
export interface DiskBytes {
  /**
   * Returns exactly `length` bytes, including cached writes, with zeros past the end. The caller
   * owns the result.
   */
  read(offset: number, length: number): Uint8Array;
  /**
   * Writes to the cache. `bytes` must be whole, aligned sectors.
   *
   * @param isImmutable true if `bytes` will not change again, so the disk may keep it without a
   * copy
   */
  write(offset: number, bytes: Uint8Array, isImmutable?: boolean): void;
  /** The length of the file. A medium of fixed size has neither this nor `extend`. */
  readonly size?: number;
  /** Makes the file at least this long. Like a write, that is durable after the next flush. */
  extend?(size: number): void;
}

/** A disk, with the CRC function of the platform. The core imports no library itself. */
export interface Medium {
  readonly raw: DiskBytes;
  readonly crc32: Crc32;
}

/** `isFresh`: the disk was formatted just now, and still lacks its superblock. */
type FoundLayout =
  | { readonly ok: true; readonly layout: VmLayout; readonly isFresh: boolean }
  | Unusable;

/** Bytes per read when scanning a mostly empty range. */
const SCAN_SIZE = 16 * BLOCK_SIZE;
const REPLACE_HINT =
  "Move this disk file away and start the host again: it then copies the disk of its peer.";

export function* findLayout(medium: Medium, identity: DiskIdentity): Generator<void, FoundLayout> {
  const first = medium.raw.read(0, SUPERBLOCK_SIZE);
  if (isBlank(first)) return { ok: true, layout: yield* format(medium, identity), isFresh: true };
  const slot = decodeSlot(medium.crc32, SUPER_MAGIC, first);
  if (slot === null) {
    if (isInterruptedFormat(medium, identity)) {
      return { ok: true, layout: yield* format(medium, identity), isFresh: true };
    }
    const why = `its magic, length or checksum is wrong. ${REPLACE_HINT}`;
    return { ok: false, code: "BAD_SUPERBLOCK", why };
  }
  const parsed = parseSuperblock(slot.json);
  if (!parsed.ok) return { ok: false, code: "BAD_SUPERBLOCK", why: parsed.why };
  const { cluster, host, vms } = parsed.value;
  const foreign = (why: string): FoundLayout => ({ ok: false, code: "FOREIGN_DISK", why });
  if (cluster !== identity.cluster) return foreign(`it belongs to cluster ${cluster}`);
  if (host !== identity.host) return foreign(`it belongs to host ${host}`);
  const layout = vms.find(({ vm }) => vm === identity.vm);
  if (layout === undefined) return foreign(`it holds no VM ${identity.vm}`);
  const shapes = layout.volumes.map(({ volume, blocks }) => ({ id: volume, blocks }));
  if (!isSameShape(shapes, identity.volumes)) return foreign(`it holds other volumes of the VM`);
  return { ok: true, layout, isFresh: false };
}

/**
 * Writes all of a new disk except the superblock, which goes last, so that an interrupted format
 * leaves the disk blank. Wipes leftover metadata first, since an old metadata page would have a
 * higher sequence number.
 */
function* format({ raw, crc32 }: Medium, identity: DiskIdentity): Generator<void, VmLayout> {
  const layout = layoutOf(identity);
  const [firstVolume] = layout.volumes;
  yield* wipe(raw, SUPERBLOCK_SIZE, firstVolume?.intents ?? layout.applied[1] + SECTOR_SIZE);
  for (const volume of layout.volumes) yield* wipe(raw, volume.intents, volume.data);
  const page = { sequence: 1, json: firstPage(identity) };
  raw.write(layout.page[1], encodeSlot(crc32, PAGE_MAGIC, page, layout.pageSize));
  return layout;
}

function firstPage(identity: DiskIdentity): string {
  const volumes = identity.volumes.map(({ id, blocks }) => ({ id, blocks }));
  return JSON.stringify(blankPage({ ...identity, volumes }));
}

export function encodeSuperblock(
  crc32: Crc32,
  identity: DiskIdentity,
  layout: VmLayout,
): Uint8Array {
  const superblock = { sequence: 0, json: superblockJson(identity, layout) };
  return encodeSlot(crc32, SUPER_MAGIC, superblock, SUPERBLOCK_SIZE);
}

/**
 * True if the disk holds only what `format` writes. A host persists its metadata page before it
 * sends any message, so nothing depends on such a disk, and its unreadable superblock was torn by a
 * power failure.
 */
function isInterruptedFormat({ raw, crc32 }: Medium, identity: DiskIdentity): boolean {
  const { page, pageSize, applied, volumes } = layoutOf(identity);
  const slot = decodeSlot(crc32, PAGE_MAGIC, raw.read(page[1], pageSize));
  if (slot?.sequence !== 1 || slot.json !== firstPage(identity)) return false;
  if (!isBlank(raw.read(page[0], pageSize))) return false;
  if (!applied.every((at) => isBlank(raw.read(at, SECTOR_SIZE)))) return false;
  return volumes.every(({ intents, data }) => isBlank(raw.read(intents, data - intents)));
}

/** Zeroes only non-blank blocks, so that a sparse file stays sparse. */
function wipe(raw: DiskBytes, start: number, end: number): Generator<void> {
  return eachFilledBlock(raw, start, end, ({ offset, bytes }) =>
    raw.write(offset, new Uint8Array(bytes.length)),
  );
}

/** Visits the pieces of a range, each of at most one block, that are not all zeros. */
export function* eachFilledBlock(
  raw: DiskBytes,
  start: number,
  end: number,
  visit: (piece: ChangedSector) => void,
): Generator<void> {
  for (let at = start; at < end; at += SCAN_SIZE) {
    const chunk = raw.read(at, Math.min(SCAN_SIZE, end - at));
    for (let from = 0; from < chunk.length; from += BLOCK_SIZE) {
      const bytes = chunk.subarray(from, from + BLOCK_SIZE);
      if (!isBlank(bytes)) visit({ offset: at + from, bytes });
    }
    yield;
  }
}

export function isSameShape(left: readonly VolumeShape[], right: readonly VolumeShape[]): boolean {
  const isSame = left.every(
    ({ id, blocks }, index) => right[index]?.id === id && right[index].blocks === blocks,
  );
  return isSame && left.length === right.length;
}

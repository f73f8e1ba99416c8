/**
 * Where each structure lies on a disk (docs/internals/protocol/disk-format.md, "Superblock").
 * `layoutOf` computes the layout once, when a disk is formatted, and the superblock stores it.
 * Every later start reads it back with `parseSuperblock`.
 */
import type { HostId, VmId, VolumeId } from "../identity.ts";
import type { VolumeShape } from "../machine/entry.ts";
import { BLOCK_SIZE, BLOCKS_PER_EXTENT, SECTOR_SIZE } from "../units.ts";
import { bitmapSectors } from "./bitmap.ts";
import { ENTRY_SIZE } from "./checksum-table.ts";
import {
  arrayField,
  asInteger,
  asObject,
  type Fields,
  integerField,
  type Parsed,
  parseJson,
  reject,
  stringField,
} from "./json-fields.ts";

/** A disk's owner. */
export interface DiskIdentity {
  readonly cluster: string;
  readonly host: HostId;
  readonly vm: VmId;
  readonly volumes: readonly VolumeShape[];
}

/** Offsets are in bytes from the start of the disk. */
export interface VolumeLayout {
  readonly volume: VolumeId;
  readonly blocks: number;
  /** The write-intent log: a bitmap of the extents in which the two copies may differ. */
  readonly intents: number;
  /** The dirty map: a bitmap of the blocks that the peer lacks. */
  readonly dirty: number;
  /** The checksum table. */
  readonly sums: number;
  readonly data: number;
}

export interface VmLayout {
  readonly vm: VmId;
  /**
   * The metadata page (the host's protocol state), in two slots of `pageSize` bytes that are
   * written in turn.
   */
  readonly page: readonly [number, number];
  readonly pageSize: number;
  /** The record of the last durable guest write, in two sectors that are written in turn. */
  readonly applied: readonly [number, number];
  readonly volumes: readonly VolumeLayout[];
}

export interface Superblock {
  readonly cluster: string;
  readonly host: HostId;
  readonly vms: readonly VmLayout[];
}

/** One slot at offset 0. */
export const SUPERBLOCK_SIZE = BLOCK_SIZE;
const FORMAT = 2;
/** A metadata page with a full history of 32 generations takes about 4 KiB. */
const PAGE_SIZE = 8_192;

export function layoutOf(identity: DiskIdentity): VmLayout {
  const page: [number, number] = [SUPERBLOCK_SIZE, SUPERBLOCK_SIZE + PAGE_SIZE];
  const appliedStart = SUPERBLOCK_SIZE + 2 * PAGE_SIZE;
  const applied: [number, number] = [appliedStart, appliedStart + SECTOR_SIZE];
  let end = appliedStart + 2 * SECTOR_SIZE;
  const volumes = identity.volumes.map(({ id, blocks }) => {
    const intents = end;
    const dirty = intents + SECTOR_SIZE * bitmapSectors(extentsOf(blocks));
    const sums = alignToBlock(dirty + SECTOR_SIZE * bitmapSectors(blocks));
    const data = alignToBlock(sums + ENTRY_SIZE * blocks);
    end = data + BLOCK_SIZE * blocks;
    return { volume: id, blocks, intents, dirty, sums, data };
  });
  return { vm: identity.vm, page, pageSize: PAGE_SIZE, applied, volumes };
}

/** The number of extents, or groups of 64 blocks. The intent log has one bit for each. */
export function extentsOf(blocks: number): number {
  return Math.ceil(blocks / BLOCKS_PER_EXTENT);
}

export function superblockJson(identity: DiskIdentity, layout: VmLayout): string {
  const { cluster, host } = identity;
  const sizes = { blockSize: BLOCK_SIZE, blocksPerExtent: BLOCKS_PER_EXTENT };
  return JSON.stringify({ format: FORMAT, cluster, host, ...sizes, vms: [layout] });
}

export function parseSuperblock(json: string): Parsed<Superblock> {
  return parseJson(json, (fields) => {
    requireNumber(fields, "format", FORMAT);
    requireNumber(fields, "blockSize", BLOCK_SIZE);
    requireNumber(fields, "blocksPerExtent", BLOCKS_PER_EXTENT);
    return {
      cluster: stringField(fields, "cluster"),
      host: stringField(fields, "host"),
      vms: arrayField(fields, "vms").map(parseVm),
    };
  });
}

function parseVm(value: unknown): VmLayout {
  const fields = asObject(value, "an element of vms");
  return {
    vm: stringField(fields, "vm"),
    page: offsetPair(fields, "page"),
    pageSize: offset(fields["pageSize"], "pageSize"),
    applied: offsetPair(fields, "applied"),
    volumes: arrayField(fields, "volumes").map(parseVolume),
  };
}

function parseVolume(value: unknown): VolumeLayout {
  const fields = asObject(value, "an element of volumes");
  return {
    volume: integerField(fields, "volume", 0),
    blocks: integerField(fields, "blocks", 1),
    intents: offset(fields["intents"], "intents"),
    dirty: offset(fields["dirty"], "dirty"),
    sums: offset(fields["sums"], "sums"),
    data: offset(fields["data"], "data"),
  };
}

function offsetPair(fields: Fields, name: string): readonly [number, number] {
  const offsets = arrayField(fields, name);
  if (offsets.length !== 2) reject(`"${name}" has ${offsets.length} slots instead of 2`);
  return [offset(offsets[0], name), offset(offsets[1], name)];
}

/** The superblock is at offset 0, so every other area must start after it. */
function offset(value: unknown, name: string): number {
  const bytes = asInteger(value, name, SUPERBLOCK_SIZE);
  if (bytes % SECTOR_SIZE !== 0) reject(`"${name}" is not at a sector border`);
  return bytes;
}

function requireNumber(fields: Fields, name: string, wanted: number): void {
  if (fields[name] !== wanted) reject(`"${name}" is not ${wanted}`);
}

function alignToBlock(bytes: number): number {
  return Math.ceil(bytes / BLOCK_SIZE) * BLOCK_SIZE;
}

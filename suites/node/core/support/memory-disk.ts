/**
 * An in-memory disk whose sectors a test may damage, and sample contents for it. The page is the
 * host's protocol metadata.
 */
import { crc32 } from "node:zlib";
import { sumOfBlock } from "../../../../node/core/block-sum.ts";
import { type DiskIdentity, layoutOf } from "../../../../node/core/disk/layout.ts";
import type { DiskContents, DiskOp } from "../../../../node/core/disk/ops.ts";
import { blankPage, type Page } from "../../../../node/core/disk/page.ts";
import { createStore, type DiskBytes, type DiskStore } from "../../../../node/core/disk/store.ts";
import type { Generation } from "../../../../node/core/identity.ts";

export const IDENTITY = {
  cluster: "c-1",
  host: "a",
  vm: "vm1",
  volumes: [
    { id: 0, blocks: 5_000 },
    { id: 3, blocks: 100 },
  ],
};
export const LAYOUT = layoutOf(IDENTITY);
const [first, second] = LAYOUT.volumes;
if (first === undefined || second === undefined) throw new Error("the layout has two volumes");
export const FIRST = first;
export const SECOND = second;
const SIZE = SECOND.data + 4_096 * SECOND.blocks;
export const BOOT = { id: "b0".repeat(16), n: 2 };
const GEN: Generation = { n: 3, id: "aa".repeat(16), kind: "joint", by: "a" };

export interface Written {
  readonly offset: number;
  readonly bytes: Uint8Array;
}

export interface MemoryDisk extends DiskBytes {
  readonly size: number;
  readonly bytes: Uint8Array;
  readonly written: Written[];
}

export function memoryDisk(bytes = new Uint8Array(SIZE)): MemoryDisk {
  const written: MemoryDisk["written"] = [];
  return {
    size: bytes.length,
    bytes,
    written,
    read: (offset, length) => bytes.slice(offset, offset + length),
    write: (offset, part) => {
      if (offset % 512 !== 0 || part.length % 512 !== 0) throw new Error("not whole sectors");
      written.push({ offset, bytes: part.slice() });
      bytes.set(part, offset);
    },
  };
}

export const copyOf = (disk: MemoryDisk): MemoryDisk => memoryDisk(disk.bytes.slice());

export function opened(
  disk: DiskBytes,
  identity: DiskIdentity = IDENTITY,
): { readonly store: DiskStore; readonly contents: DiskContents } {
  const store = createStore(disk, crc32, identity);
  const result = store.open();
  if (!result.ok) throw new Error(`${result.code}: ${result.why}`);
  result.finishFormat?.();
  return { store, contents: result.contents };
}

export const contentsOf = (disk: DiskBytes): DiskContents => opened(disk).contents;

const { host: _, ...ofPair } = IDENTITY;
/** The fields that both hosts' pages share. */
export const PAGE_IDENTITY = ofPair;
export const page = (starts: number): Page => ({ ...blankPage(PAGE_IDENTITY), starts });

/** The largest possible page: every field set, and a full history. */
export const FULL_PAGE: Page = {
  ...page(7),
  gen: GEN,
  parent: GEN,
  right: "sole",
  copy: "ahead",
  base: { gen: GEN, parent: null },
  history: Array.from({ length: 32 }, (_, index) => ({ ...GEN, n: index })),
  arbiter: { service: "q", instance: "cc".repeat(16), counter: 4 },
  vmBoot: BOOT,
  startId: "dd".repeat(16),
  lastStartId: "ee".repeat(16),
  peer: { gen: GEN, right: "ceded", copy: "behind", starts: 2, startId: null },
  hold: { kind: "force", wallMs: 1_700_000_000_000 },
};

export const block = (volume: number, lba: number, fill: number): DiskOp => {
  const data = new Uint8Array(4_096).fill(fill);
  return { op: "block", volume, lba, data, sum: sumOfBlock(data) };
};

/**
 * A copy in memory of a disk's headers: the superblock, the two slots of the metadata page (the
 * host's protocol state), and the two slots of the applied record (the last durable guest write).
 * The store writes headers through this class, so that the scrub can compare the disk with what was
 * written and restore a damaged sector.
 */
import { SECTOR_SIZE } from "../units.ts";
import type { DiskBytes } from "./format.ts";
import { SUPERBLOCK_SIZE, type VmLayout } from "./layout.ts";
import { differingSectors } from "./sectors.ts";

export const HEADER_NAMES = ["superblock", "metadata page", "applied record"] as const;
export type HeaderName = (typeof HEADER_NAMES)[number];

interface Header {
  readonly name: HeaderName;
  readonly bytes: Uint8Array;
}

export class Headers {
  readonly #disk: DiskBytes;
  /** By offset on the disk. */
  readonly #headers = new Map<number, Header>();
  /** Sectors that `verify` found damaged, by offset on the disk. Each is a view of its header. */
  readonly #damaged = new Map<number, Uint8Array>();

  constructor(disk: DiskBytes, layout: VmLayout) {
    this.#disk = disk;
    this.#load("superblock", 0, SUPERBLOCK_SIZE);
    for (const offset of layout.page) this.#load("metadata page", offset, layout.pageSize);
    for (const offset of layout.applied) this.#load("applied record", offset, SECTOR_SIZE);
  }

  /** @param offset where one of the headers starts */
  write(offset: number, bytes: Uint8Array): void {
    this.#headers.get(offset)?.bytes.set(bytes);
    this.#disk.write(offset, bytes);
  }

  /** Returns the headers that differ on the disk, and schedules them for `restoreDamaged`. */
  verify(): readonly HeaderName[] {
    const names = new Set<HeaderName>();
    for (const [offset, { name, bytes }] of this.#headers) {
      for (const start of differingSectors(this.#disk.read(offset, bytes.length), bytes)) {
        this.#damaged.set(offset + start, bytes.subarray(start, start + SECTOR_SIZE));
        names.add(name);
      }
    }
    return [...names];
  }

  restoreDamaged(): void {
    if (this.#damaged.size === 0) return;
    for (const [offset, sector] of this.#damaged) this.#disk.write(offset, sector);
    this.#damaged.clear();
  }

  #load(name: HeaderName, offset: number, length: number): void {
    this.#headers.set(offset, { name, bytes: this.#disk.read(offset, length) });
  }
}

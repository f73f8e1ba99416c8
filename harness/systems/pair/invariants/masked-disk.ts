/**
 * A view of a simulated host's disk that hides metadata sectors damaged while the host runs. A
 * running host acts on its metadata in memory, so that damage matters only if it is still there
 * when the host stops. rule-watch.ts calls `mask` on damage, and `unmask` when the host dies.
 */
import { SECTOR_SIZE } from "../../../../node/core/units.ts";
import type { DiskSource } from "../../../rig/rig.ts";
import type { LandedRange, SilentDamage } from "./watch.ts";

export class MaskedDisk {
  readonly #disk: () => DiskSource;
  /** The intact contents of each damaged sector, by offset. */
  readonly #masks = new Map<number, Uint8Array>();
  #contents: SilentDamage["contents"] = () => [];

  constructor(disk: () => DiskSource) {
    this.#disk = disk;
  }

  source(): DiskSource {
    const disk = this.#disk();
    const read = (offset: number, length: number): Uint8Array => {
      const bytes = disk.read(offset, length);
      for (const [sector, intact] of this.#masks) {
        const from = Math.max(offset, sector);
        const to = Math.min(offset + length, sector + SECTOR_SIZE);
        if (from < to) bytes.set(intact.subarray(from - sector, to - sector), from - offset);
      }
      return bytes;
    };
    return { ...disk, read };
  }

  mask({ sectors, contents }: SilentDamage): void {
    this.#contents = contents;
    for (const { offset, bytes } of sectors)
      if (!this.#masks.has(offset)) this.#masks.set(offset, bytes);
  }

  /** These ranges became durable, which repairs the damaged sectors in them. */
  landed(ranges: readonly LandedRange[]): void {
    for (const sector of this.#masks.keys()) {
      if (ranges.some(({ offset, bytes }) => sector >= offset && sector < offset + bytes.length))
        this.#masks.delete(sector);
    }
  }

  /** Returns the disk's true contents, or null if no damage was hidden. */
  unmask(): readonly LandedRange[] | null {
    if (this.#masks.size === 0) return null;
    this.#masks.clear();
    return this.#contents();
  }
}

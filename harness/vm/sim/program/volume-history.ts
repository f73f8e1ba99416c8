/**
 * What programs have written to one volume over all their boots, sector by sector. It is recorded
 * at their block device, so it relies on nothing that a host believes.
 */
import { SECTOR_SIZE } from "../../../../node/core/units.ts";
import { sumOfSector } from "./guest-reads.ts";
import type { ProgramWatch } from "./watched-device.ts";

/** The checksum of each version that was written. The first is the last acknowledged one. */
type Versions = { readonly sum: number }[];

export class VolumeHistory {
  /** By sector. Empty until a program has read the volume. */
  #sectors: readonly Versions[] = [];

  /** The bytes that programs use. */
  get size(): number {
    return this.#sectors.length * SECTOR_SIZE;
  }

  /** The offset of the first acknowledged write that none of the images holds, or null. */
  firstLost(images: readonly Uint8Array[]): number | null {
    const lost = this.#sectors.findIndex((versions, sector) =>
      images.every((image) => {
        const found = sumOfSector(image, sector);
        return !versions.some(({ sum }) => sum === found);
      }),
    );
    return lost === -1 ? null : lost * SECTOR_SIZE;
  }

  /**
   * Adds one boot to the history.
   * @param started gets the volume as the program found it, and what that lacks
   */
  follow(
    watch: ProgramWatch,
    started: (image: Uint8Array, loss: string | null) => void,
  ): ProgramWatch {
    const unflushed: (() => void)[] = [];
    let unchecked: Uint8Array | null = null;
    return {
      ...watch,
      recovered(image) {
        unchecked = image;
      },
      // A host that has been replaced may still read its stale disk, but serves nothing from it.
      allowedToRun: () => {
        watch.allowedToRun();
        if (unchecked !== null) started(unchecked, this.#startFrom(unchecked));
        unchecked = null;
      },
      writing: (offset, bytes) => {
        const written = watch.writing(offset, bytes);
        const acknowledgements = this.#add(offset, bytes);
        return () => {
          written();
          unflushed.push(...acknowledgements);
        };
      },
      flushing() {
        const covered = unflushed.splice(0);
        return () => {
          for (const acknowledge of covered) acknowledge();
        };
      },
    };
  }

  #startFrom(image: Uint8Array): string | null {
    const length = image.length / SECTOR_SIZE;
    if (this.#sectors.length === 0)
      this.#sectors = Array.from({ length }, (_, sector) => [{ sum: sumOfSector(image, sector) }]);
    const lost = this.firstLost([image]);
    return lost === null ? null : `a program starts without the acknowledged write at byte ${lost}`;
  }

  /** Returns the functions that mark the new versions as acknowledged. */
  #add(offset: number, bytes: Uint8Array): readonly (() => void)[] {
    const sectors = this.#sectors.slice(
      offset / SECTOR_SIZE,
      (offset + bytes.length) / SECTOR_SIZE,
    );
    return sectors.map((versions, index) => {
      const version = { sum: sumOfSector(bytes, index) };
      versions.push(version);
      return () => void versions.splice(0, Math.max(0, versions.indexOf(version)));
    });
  }
}

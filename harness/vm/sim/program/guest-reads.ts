/**
 * The invariant last-write-read: a read returns the last write. It is checked at the guest's block
 * device, so it covers the write cache, both disks and the link.
 *
 * A sector may hold its last completed write, or one that overlaps the read in time. A sector that
 * this boot has not written keeps what was first read from it. That this is at least the last
 * acknowledged version is checked at the boot (no-lost-ack), and by the clients' history.
 */
import { crc32 } from "node:zlib";
import { SECTOR_SIZE } from "../../../../node/core/units.ts";
import { type ProgramWatch, UNWATCHED_PROGRAM } from "./watched-device.ts";

interface SectorHistory {
  /** The checksum of each version. The first is null until it has been read. */
  readonly versions: (number | null)[];
  /** The index of the last version whose write is done. */
  done: number;
}

export class ReadWatch {
  readonly #host: string;
  /** By offset. */
  readonly #sectors = new Map<number, SectorHistory>();

  constructor(host: string) {
    this.#host = host;
  }

  /** Returns the function to call once the write is done. */
  writing(offset: number, bytes: Uint8Array): () => void {
    const sectors = this.#historiesOf(offset, bytes.length).map((history, index) => {
      const count = history.versions.push(sumOfSector(bytes, index));
      return { history, version: count - 1 };
    });
    return () => {
      for (const { history, version } of sectors) history.done = Math.max(history.done, version);
    };
  }

  /** Returns the function that checks the read's result. */
  reading(offset: number, length: number): (bytes: Uint8Array) => string | null {
    const atStart = this.#historiesOf(offset, length).map((history) => ({ ...history }));
    return (bytes) => {
      for (const [index, { versions, done }] of atStart.entries()) {
        const sum = sumOfSector(bytes, index);
        if (versions.includes(sum, done)) continue;
        if (versions[done] === null) versions[done] = sum;
        else
          return `the guest on ${this.#host} reads stale or wrong data at byte ${offset + index * SECTOR_SIZE}`;
      }
      return null;
    };
  }

  #historiesOf(offset: number, length: number): readonly SectorHistory[] {
    const histories: SectorHistory[] = [];
    for (let at = offset; at < offset + length; at += SECTOR_SIZE) {
      const history = this.#sectors.get(at) ?? { versions: [null], done: 0 };
      this.#sectors.set(at, history);
      histories.push(history);
    }
    return histories;
  }
}

/** Checks the reads of one boot, and nothing else. */
export function watchReads(host: string, violated: (detail: string) => void): ProgramWatch {
  const reads = new ReadWatch(host);
  return {
    ...UNWATCHED_PROGRAM,
    writing: (offset, bytes) => reads.writing(offset, bytes),
    reading(offset, length) {
      const findingOf = reads.reading(offset, length);
      return (bytes) => {
        const finding = findingOf(bytes);
        if (finding !== null) violated(finding);
      };
    },
  };
}

export function sumOfSector(bytes: Uint8Array, index: number): number {
  return crc32(bytes.subarray(index * SECTOR_SIZE, (index + 1) * SECTOR_SIZE));
}

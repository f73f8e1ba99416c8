/**
 * Passes a machine's reads to the host's core, and the core's answers back. Real and simulated
 * hosts each keep one `HostVolumes` for a VM.
 */

import type { ChecksumTable } from "../core/disk/checksum-table.ts";
import type { VmBoot, VolumeId } from "../core/identity.ts";
import type { ReadEvent } from "../core/pair/contract/reads.ts";
import type { Lba } from "../core/units.ts";
import type { StoredVolume } from "./volume.ts";

/** What a host knows of a VM's volumes without reading them. See `StoredVolume`. */
export interface VolumeContents {
  isEmpty(volume: VolumeId): boolean;
  isWritten(volume: VolumeId, lba: Lba): boolean;
}

export type SumsOf = (volume: VolumeId) => Pick<ChecksumTable, "sumOf" | "countWritten">;
type Dispatch = (event: Extract<ReadEvent, { readonly kind: "guest-read" }>) => void;

/** @param isDetached this host's disk lacks some of the VM's writes */
export function contentsOfDisk(sumsOf: SumsOf, isDetached: () => boolean): VolumeContents {
  return {
    isEmpty: (volume) => !isDetached() && sumsOf(volume).countWritten() === 0,
    isWritten: (volume, lba) => isDetached() || sumsOf(volume).sumOf(lba) !== null,
  };
}

export class HostVolumes {
  readonly #dispatch: Dispatch;
  readonly #contents: VolumeContents;
  readonly #waiting = new Map<number, (bytes: Uint8Array) => void>();
  #lastId = 0;

  constructor(dispatch: Dispatch, contents: VolumeContents) {
    this.#dispatch = dispatch;
    this.#contents = contents;
  }

  /** Call this when the machine starts. The core answers while that boot runs on this host. */
  open(vmBoot: VmBoot, volume: VolumeId): StoredVolume {
    return {
      isEmpty: this.#contents.isEmpty(volume),
      isWritten: (lba) => this.#contents.isWritten(volume, lba),
      read: (first, count, done) => {
        this.#lastId += 1;
        this.#waiting.set(this.#lastId, done);
        this.#dispatch({
          kind: "guest-read",
          vmBoot,
          request: { id: this.#lastId, volume, first, count },
        });
      },
    };
  }

  answer(id: number, bytes: Uint8Array): void {
    const done = this.#waiting.get(id);
    this.#waiting.delete(id);
    done?.(bytes);
  }

  /** The machine has stopped, so its reads get no answer. */
  dropReads(): void {
    this.#waiting.clear();
  }
}

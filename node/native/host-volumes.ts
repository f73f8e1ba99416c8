/**
 * Passes a machine's reads to the host's core, and the core's answers back. Real and simulated
 * hosts each keep one `HostVolumes` for a VM.
 */
import type { ChecksumTable } from "../core/disk/checksum-table.ts";
import type { VmBoot, VolumeId } from "../core/identity.ts";
import type { ReadEvent } from "../core/pair/contract/reads.ts";
import type { StoredVolume } from "./volume.ts";

export interface VolumeHost {
  readonly dispatch: (event: ReadEvent) => void;
  /** The checksum table of this host's disk. */
  readonly sumsOf: (volume: VolumeId) => Pick<ChecksumTable, "sumOf" | "countWritten">;
  /** That disk lacks some of the VM's writes. */
  readonly isDetached: () => boolean;
}

export class HostVolumes {
  readonly #host: VolumeHost;
  readonly #waiting = new Map<number, (bytes: Uint8Array) => void>();
  #lastId = 0;

  constructor(host: VolumeHost) {
    this.#host = host;
  }

  /** Call this when the machine starts. The core answers while that boot runs on this host. */
  open(vmBoot: VmBoot, volume: VolumeId): StoredVolume {
    const { dispatch, sumsOf, isDetached } = this.#host;
    return {
      isEmpty: sumsOf(volume).countWritten() === 0,
      isWritten: (lba) => isDetached() || sumsOf(volume).sumOf(lba) !== null,
      read: (first, count, done) => {
        this.#lastId += 1;
        this.#waiting.set(this.#lastId, done);
        dispatch({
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

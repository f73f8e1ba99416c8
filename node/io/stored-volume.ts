/**
 * Reads the host's disk for one boot of a native guest (an unmodified program), and never returns a
 * wrong block. After a checksum mismatch or a disk error, `read` throws `NotReadable` and the NBD
 * server retries. Meanwhile the host repairs a corrupt block from its peer.
 */
import { NotReadable } from "../block/nbd-server.ts";
import type { VerifiedRange } from "../core/disk/read-range.ts";
import type { VolumeId } from "../core/identity.ts";
import type { Lba } from "../core/units.ts";
import type { StoredVolume } from "../native/volume.ts";
import type { HostDisk } from "./host-disk.ts";

/** How long a read waits for the peer's copy of a block, or for the VM to leave a failed disk. */
const WAIT_MS = 5_000;
/** A read is retried every few milliseconds, but a repair is requested only this often. */
const ASK_EVERY_MS = 250;

export interface StoredVolumeHooks {
  /** Asks the host to repair these blocks from its peer. */
  readonly onCorrupt: (volume: VolumeId, corrupt: VerifiedRange["corrupt"]) => void;
  readonly onGiveUp: (why: string) => void;
}

export class HostVolume implements StoredVolume {
  readonly #disk: Pick<HostDisk, "readRange" | "sumsOf">;
  readonly #id: VolumeId;
  readonly #hooks: StoredVolumeHooks;
  #isDetached = false;
  #failingSince: number | null = null;
  #askedAt = Number.NEGATIVE_INFINITY;

  constructor(
    disk: Pick<HostDisk, "readRange" | "sumsOf">,
    id: VolumeId,
    hooks: StoredVolumeHooks,
  ) {
    this.#disk = disk;
    this.#id = id;
    this.#hooks = hooks;
  }

  get isEmpty(): boolean {
    return !this.#isDetached && this.#disk.sumsOf(this.#id).countWritten() === 0;
  }

  isWritten(lba: Lba): boolean {
    return this.#isDetached || this.#disk.sumsOf(this.#id).sumOf(lba) !== null;
  }

  /** The disk has failed. Later writes reach only the peer, so it stays stale even if repaired. */
  detach(): void {
    this.#isDetached = true;
  }

  read(first: Lba, count: number): Uint8Array {
    if (this.#isDetached) throw this.#notReadable("the host's disk has failed");
    const read = this.#disk.readRange(this.#id, { first, count });
    if ("error" in read) throw this.#notReadable(`the host's disk cannot be read: ${read.error}`);
    const [corrupt] = read.corrupt;
    if (corrupt === undefined) {
      this.#failingSince = null;
      return read.bytes;
    }
    if (performance.now() - this.#askedAt >= ASK_EVERY_MS) {
      this.#askedAt = performance.now();
      this.#hooks.onCorrupt(this.#id, read.corrupt);
    }
    throw this.#notReadable(`block ${corrupt.lba} is corrupt, and the peer did not supply it`);
  }

  #notReadable(why: string): NotReadable {
    this.#failingSince ??= performance.now();
    if (performance.now() - this.#failingSince >= WAIT_MS) this.#hooks.onGiveUp(why);
    return new NotReadable(why);
  }
}

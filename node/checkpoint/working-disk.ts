/**
 * The disk as the running emulator sees it: the host's volume, under the writes that no applied
 * checkpoint holds yet. `cut` collects those writes, in order with their flushes.
 *
 * A flush returns at once, since an emulator cannot stop for a checkpoint while one is pending. The
 * host holds every later reply until that flush is durable, and so it holds a reboot or a shutdown.
 */
import type { VolumeShape } from "../core/machine/entry.ts";
import { BLOCK_SIZE, type Lba } from "../core/units.ts";
import { MirroredVolume, type StoredVolume } from "../native/volume.ts";
import type { DiskAction } from "./pieces.ts";

/** A checkpoint is due at this many writes or flushes, so that each host stores it promptly. */
const WRITES_DUE = 512;
const FLUSHES_DUE = 8;

export class WorkingDisk {
  readonly volume: MirroredVolume;
  /** For a writer that cannot be stopped: its requests wait while a checkpoint is due. */
  blocksWhenFull = false;
  #actions: DiskAction[] = [];
  #flushes = 0;
  #written = new Map<Lba, Uint8Array>();
  /** The blocks of the last cut, which the host may not have yet. */
  #cut: ReadonlyMap<Lba, Uint8Array> = new Map();

  /** @param wake asks for a call of `collect`, after the present call has returned */
  constructor(
    shape: VolumeShape,
    stored: Omit<StoredVolume, "isWritten">,
    wake: () => void,
    size?: number,
  ) {
    const read: StoredVolume["read"] = (first, count, done) => {
      const newer = Array.from({ length: count }, (_, index) => this.#newer(first + index));
      stored.read(first, count, (bytes) => {
        for (const [index, block] of newer.entries())
          if (block !== undefined) bytes.set(block, index * BLOCK_SIZE);
        done(bytes);
      });
    };
    // A block that looks unwritten may have an inherited write pending, so zeros are written too.
    const overlay = { isEmpty: stored.isEmpty, isWritten: () => true, read };
    this.volume = new MirroredVolume(shape, overlay, wake, size);
  }

  get isCheckpointDue(): boolean {
    return this.#actions.length >= WRITES_DUE || this.#flushes >= FLUSHES_DUE;
  }

  get hasChanges(): boolean {
    return this.#actions.length > 0;
  }

  collect(): void {
    if (!this.blocksWhenFull || !this.isCheckpointDue) this.#take();
  }

  /** Ends with a flush, if anything was written. The host must already have the previous cut. */
  cut(): readonly DiskAction[] {
    this.volume.flush(() => undefined);
    this.#take();
    this.#cut = this.#written;
    this.#written = new Map();
    this.#flushes = 0;
    return this.#actions.splice(0);
  }

  #take(): void {
    const { volume } = this;
    const flushesBefore = volume.flushes;
    for (const { lba, data } of volume.take(0)) {
      this.#written.set(lba, data);
      this.#actions.push({ kind: "write", lba, data });
    }
    if (volume.flushes > flushesBefore && this.#actions.at(-1)?.kind === "write") {
      this.#actions.push({ kind: "flush" });
      this.#flushes += 1;
    }
    volume.settle(volume.written);
  }

  #newer(lba: Lba): Uint8Array | undefined {
    return this.#written.get(lba) ?? this.#cut.get(lba);
  }
}

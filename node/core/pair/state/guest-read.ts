/** One read of the running guest, from its request until every block is found (guest/reads.ts). */
import type { RandomId } from "../../identity.ts";
import type { BootBlock } from "../../machine/entry.ts";
import { BLOCK_SIZE, type Lba } from "../../units.ts";
import type { ReadRequest } from "../contract/reads.ts";

export class GuestRead {
  readonly request: ReadRequest;
  /** This host's disk has been asked, and has not replied. */
  isOnDisk = false;
  /** Why that disk could not be read. */
  diskError: string | null = null;
  /** The session in which the peer was asked for the missing blocks. */
  fetchedIn: RandomId | null = null;
  /** What the disk returned, and the blocks in it that failed their checksum. */
  #stored: { readonly bytes: Uint8Array; readonly corrupt: readonly Lba[] } | null = null;
  /** Blocks from pending writes or from the peer. They replace those from the disk. */
  readonly #found = new Map<Lba, Uint8Array>();

  constructor(request: ReadRequest) {
    this.request = request;
  }

  get isComplete(): boolean {
    if (this.#stored === null) return this.#found.size === this.request.count;
    return this.#stored.corrupt.every((lba) => this.#found.has(lba));
  }

  /** Ascending. */
  missing(): readonly Lba[] {
    const { first, count } = this.request;
    const wanted = this.#stored?.corrupt ?? Array.from({ length: count }, (_, at) => first + at);
    return wanted.filter((lba) => !this.#found.has(lba));
  }

  covers({ volume, lba }: Omit<BootBlock, "data">): boolean {
    const { request } = this;
    return volume === request.volume && lba >= request.first && lba < request.first + request.count;
  }

  lacks(block: Omit<BootBlock, "data">): boolean {
    if (!this.covers(block) || this.#found.has(block.lba)) return false;
    return this.#stored?.corrupt.includes(block.lba) ?? true;
  }

  /** Takes the current version of a block, if it is part of this read. */
  offer(block: BootBlock): void {
    if (this.covers(block)) this.#found.set(block.lba, block.data);
  }

  takeStored(bytes: Uint8Array, corrupt: readonly Lba[]): void {
    this.#stored = { bytes, corrupt };
  }

  assemble(): Uint8Array {
    const { first, count } = this.request;
    const bytes = this.#stored?.bytes ?? new Uint8Array(count * BLOCK_SIZE);
    for (const [lba, data] of this.#found) bytes.set(data, (lba - first) * BLOCK_SIZE);
    return bytes;
  }
}

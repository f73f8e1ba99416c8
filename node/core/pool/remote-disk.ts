/**
 * A VM's disk on the shared storage, as its host sees it. It first reads the whole image for the
 * boot. The VM's `Instance` then passes it the guest's writes and the storage's replies.
 *
 * Only one request is outstanding. A write therefore never overtakes those before the guest's last
 * flush, and a retry is harmless. A guest's read follows the writes that preceded it (rule HA9).
 */

import type { VmId } from "../identity.ts";
import type { BootBlock, GuestWrite } from "../machine/entry.ts";
import { BLOCK_SIZE } from "../units.ts";
import type { GuestData, GuestRead } from "./contract.ts";
import {
  BLOCKS_PER_MESSAGE,
  type DiskAccess,
  type Done,
  type Fetch,
  type Read,
  sameToken,
  type Token,
  type Write,
} from "./messages.ts";

interface PendingRead extends GuestRead {
  /** The last write before it. */
  readonly after: number;
  readonly bytes: Uint8Array;
  /** Blocks that have arrived. */
  received: number;
}

export class RemoteDisk {
  /** The last write that is durable. */
  completed = 0;
  /** Reads that are complete. The caller removes them. */
  readonly answers: GuestData[] = [];
  readonly #reads: PendingRead[] = [];
  readonly #access: { readonly vm: VmId; readonly token: Token };
  readonly #send: (request: DiskAccess) => void;
  readonly #image: BootBlock[] = [];
  /** Writes that are not yet durable, those of the outstanding request first. */
  readonly #writes: GuestWrite[] = [];
  #outstanding: DiskAccess | null = null;
  #requests = 0;

  /** Starts to read the image that the VM boots from. */
  constructor(vm: VmId, token: Token, send: (request: DiskAccess) => void) {
    this.#access = { vm, token };
    this.#send = send;
    this.#request({ kind: "read", from: 0 });
  }

  hasPendingWrites(): boolean {
    return this.#writes.length > 0;
  }

  read(request: GuestRead): void {
    const after = this.#writes.at(-1)?.number ?? 0;
    const bytes = new Uint8Array(request.count * BLOCK_SIZE);
    this.#reads.push({ ...request, after, bytes, received: 0 });
    if (this.#outstanding === null) this.#sendNext();
  }

  /** The number of the guest's last flush that is complete. */
  flushed(): number {
    return (this.#writes[0]?.epoch ?? Number.POSITIVE_INFINITY) - 1;
  }

  write(writes: readonly GuestWrite[]): void {
    for (const write of writes) this.#writes.push(write);
    if (this.#outstanding === null) this.#sendNext();
  }

  /** @returns the boot image, once it is complete */
  complete({ token, request, blocks }: Done): readonly BootBlock[] | null {
    const outstanding = this.#outstanding;
    if (outstanding?.request !== request || !sameToken(outstanding.token, token)) return null;
    this.#outstanding = null;
    if (outstanding.kind !== "read") {
      if (outstanding.kind === "fetch") this.#receive(blocks);
      else this.completed = this.#writes.splice(0, outstanding.blocks.length).at(-1)?.number ?? 0;
      this.#sendNext();
      return null;
    }
    this.#image.push(...blocks);
    if (blocks.length < BLOCKS_PER_MESSAGE) return this.#image.splice(0);
    this.#request({ kind: "read", from: this.#image.length });
    return null;
  }

  /** Repeats the outstanding request, which may have been lost with its connection. */
  retry(): void {
    if (this.#outstanding !== null) this.#send(this.#outstanding);
  }

  #receive(blocks: readonly BootBlock[]): void {
    const [read] = this.#reads;
    if (read === undefined) return;
    for (const { lba, data } of blocks) read.bytes.set(data, (lba - read.first) * BLOCK_SIZE);
    read.received += blocks.length;
    if (read.received < read.count) return;
    this.#reads.shift();
    this.answers.push({ kind: "guest-data", id: read.id, bytes: read.bytes });
  }

  #sendNext(): void {
    const [read] = this.#reads;
    if (read === undefined || read.after > this.completed) {
      this.#writeNext();
      return;
    }
    const count = Math.min(read.count - read.received, BLOCKS_PER_MESSAGE);
    this.#request({ kind: "fetch", volume: read.volume, first: read.first + read.received, count });
  }

  #writeNext(): void {
    const blocks = this.#writes
      .slice(0, BLOCKS_PER_MESSAGE)
      .filter(({ epoch }) => epoch === this.#writes[0]?.epoch)
      .map(({ volume, lba, data, sum }) => ({ volume, lba, data, sum }));
    if (blocks.length > 0) this.#request({ kind: "write", blocks });
  }

  #request(
    body:
      | Pick<Read, "kind" | "from">
      | Pick<Fetch, "kind" | "volume" | "first" | "count">
      | Pick<Write, "kind" | "blocks">,
  ): void {
    this.#requests += 1;
    this.#outstanding = { ...this.#access, ...body, request: this.#requests };
    this.#send(this.#outstanding);
  }
}

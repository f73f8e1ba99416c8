/**
 * A VM's disk on the shared storage, as its host sees it. It first reads the whole image for the
 * boot. The VM's `Instance` then passes it the guest's writes and the storage's replies.
 *
 * Only one request is outstanding. A write therefore never overtakes those before the guest's last
 * flush, and a retry is harmless.
 */
import type { VmId } from "../identity.ts";
import type { BootBlock, GuestWrite } from "../machine/entry.ts";
import {
  BLOCKS_PER_MESSAGE,
  type Done,
  type Read,
  sameToken,
  type Token,
  type Write,
} from "./messages.ts";

export class RemoteDisk {
  readonly #access: { readonly vm: VmId; readonly token: Token };
  readonly #send: (request: Read | Write) => void;
  readonly #image: BootBlock[] = [];
  /** Writes that are not yet durable, those of the outstanding request first. */
  readonly #writes: GuestWrite[] = [];
  #outstanding: Read | Write | null = null;
  #requests = 0;

  /** Starts to read the image that the VM boots from. */
  constructor(vm: VmId, token: Token, send: (request: Read | Write) => void) {
    this.#access = { vm, token };
    this.#send = send;
    this.#request({ kind: "read", from: 0 });
  }

  isIdle(): boolean {
    return this.#outstanding === null;
  }

  /** The number of the guest's last flush that is complete. */
  flushed(): number {
    return (this.#writes[0]?.epoch ?? Number.POSITIVE_INFINITY) - 1;
  }

  write(writes: readonly GuestWrite[]): void {
    for (const write of writes) this.#writes.push(write);
    if (this.#outstanding === null) this.#writeNext();
  }

  /** @returns the boot image, once it is complete */
  complete({ token, request, blocks }: Done): readonly BootBlock[] | null {
    const outstanding = this.#outstanding;
    if (outstanding?.request !== request || !sameToken(outstanding.token, token)) return null;
    this.#outstanding = null;
    if (outstanding.kind === "write") {
      this.#writes.splice(0, outstanding.blocks.length);
      this.#writeNext();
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

  #writeNext(): void {
    const blocks = this.#writes
      .slice(0, BLOCKS_PER_MESSAGE)
      .filter(({ epoch }) => epoch === this.#writes[0]?.epoch)
      .map(({ volume, lba, data, sum }) => ({ volume, lba, data, sum }));
    if (blocks.length > 0) this.#request({ kind: "write", blocks });
  }

  #request(body: Pick<Read, "kind" | "from"> | Pick<Write, "kind" | "blocks">): void {
    this.#requests += 1;
    this.#outstanding = { ...this.#access, ...body, request: this.#requests };
    this.#send(this.#outstanding);
  }
}

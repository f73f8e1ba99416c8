/**
 * One VM's disk on the shared storage. It leases the VM to one host at a time. Each grant persists
 * a higher fencing token, and reads and writes with any other token are rejected, so a former owner
 * cannot damage the disk.
 *
 * `Storage` passes it the hosts' claims (`updateLease`), their requests (`access`) and the results
 * of disk operations (`complete`).
 */
import { sumOfBlock } from "../block-sum.ts";
import type { DiskContents, DiskOp, ReadBlock } from "../disk/ops.ts";
import type { Page } from "../disk/page.ts";
import type { HostId, VmId } from "../identity.ts";
import type { BootBlock } from "../machine/entry.ts";
import { type Instant, type Milliseconds, ZERO_BLOCK_SUM } from "../units.ts";
import type { DiskResult, PoolEffect, PoolNote } from "./contract.ts";
import {
  BLOCKS_PER_MESSAGE,
  type Claim,
  type DiskAccess,
  type Fetch,
  type Ownership,
  type Read,
  sameToken,
  type Write,
} from "./messages.ts";

interface Options {
  readonly effects: PoolEffect[];
  /** How long a lease lasts after its last renewal. */
  readonly expiry: Milliseconds;
  readonly now: Instant;
  readonly readsDisk: boolean;
}

export class SharedDisk {
  readonly #vm: VmId;
  readonly #options: Options;
  /**
   * The disk's metadata. Its field `gen` stores the current token and owner. Null after a failure.
   */
  #page: Page | null;
  #leasedUntil: Instant;
  /** Requests that wait for the disk, by the number of the disk operation. */
  readonly #pending = new Map<number, { readonly host: HostId; readonly access: DiskAccess }>();
  #lastOperation = 0;
  /** The disk's contents, kept while the owner reads them to boot. */
  #image: readonly BootBlock[] | null = null;
  #lastWriteToken = 0;
  /** Tracked only for a guest that reads its disk, which may format an empty one. */
  #isEmpty: boolean;

  constructor(vm: VmId, { page, sums }: Pick<DiskContents, "page" | "sums">, options: Options) {
    this.#isEmpty =
      options.readsDisk &&
      [...sums.values()].every((all) => all.every((sum) => sum === ZERO_BLOCK_SUM));
    this.#vm = vm;
    this.#page = page;
    this.#options = options;
    // Leases are not persisted, so assume that one was renewed just before this start.
    this.#leasedUntil = options.now + options.expiry;
    if (page === null) this.#fail("its metadata is unreadable");
  }

  /** Null if the disk has failed: no host may run the VM. */
  ownership(now: Instant): Ownership | null {
    if (this.#page === null) return null;
    const { gen } = this.#page;
    if (gen === null) return { vm: this.#vm, owner: null, token: null };
    const owner = now < this.#leasedUntil ? gen.by : null;
    return { vm: this.#vm, owner, token: { n: gen.n, id: gen.id } };
  }

  /** Renews, releases or grants the lease, according to the claim in a host's heartbeat. */
  updateLease(host: HostId, claim: Claim | null, now: Instant): void {
    const page = this.#page;
    if (page === null) return;
    // A host drops its claim only after it has stopped the VM.
    if (page.gen?.by === host) {
      this.#leasedUntil = claim?.id === page.gen.id ? now + this.#options.expiry : now;
    }
    if (claim === null || claim.isGranted || now < this.#leasedUntil) return;
    const n = (page.gen?.n ?? 0) + 1;
    // `inconsistent` tells the disk store that any block may be torn: there is no intent log.
    const gen = { n, id: claim.id, kind: "alone", by: host } as const;
    this.#page = { ...page, gen, copy: "inconsistent" };
    this.#leasedUntil = now + this.#options.expiry;
    this.#image = null;
    this.#commit([{ op: "page", page: this.#page }]);
    this.#note({ what: "token", state: "granted", host, token: n });
  }

  access(host: HostId, access: DiskAccess): void {
    if (this.#page === null) return;
    if (!sameToken(access.token, this.#page.gen)) {
      this.#note({ what: "token", state: "rejected", host, token: access.token.n });
    } else if (access.kind === "write") {
      this.#write(host, access);
    } else if (access.kind === "fetch") {
      this.#fetch(host, access);
    } else if (this.#image !== null) {
      this.#sendImage(host, access, this.#image);
    } else {
      // This read waits for all earlier commits. The VM therefore boots only after its token and
      // the previous owner's last writes are durable.
      this.#lastOperation += 1;
      this.#pending.set(this.#lastOperation, { host, access });
      this.#options.effects.push({
        kind: "read-volumes",
        ...(this.#options.readsDisk && { only: [] }),
        vm: this.#vm,
        token: this.#lastOperation,
      });
    }
  }

  complete(result: DiskResult): void {
    const pending = this.#pending.get(result.token);
    this.#pending.delete(result.token);
    if (result.kind === "disk-failed" && this.#page !== null) this.#fail(result.code);
    if (pending === undefined || this.#page === null) return;
    const { host, access } = pending;
    if (access.kind === "write") {
      this.#reply(host, access, []);
    } else if (!sameToken(access.token, this.#page.gen)) {
      return;
    } else if (result.kind === "blocks-read") {
      this.#alertDamage(result.blocks.filter(({ isBad }) => isBad).length);
      this.#reply(host, access, result.blocks.map(withChecksum));
    } else if (result.kind === "volumes-read" && access.kind === "read") {
      this.#alertDamage(result.bad.length);
      this.#sendImage(host, access, result.blocks);
    }
  }

  #alertDamage(count: number): void {
    const detail = `${count} torn or corrupt blocks, and there is no second copy`;
    if (count > 0) this.#note({ what: "alert", code: "storage-damaged", detail });
  }

  #fetch(host: HostId, access: Fetch): void {
    const { volume, first, count } = access;
    const lbas = Array.from(
      { length: Math.min(count, BLOCKS_PER_MESSAGE) },
      (_, index) => first + index,
    );
    this.#lastOperation += 1;
    const token = this.#lastOperation;
    this.#pending.set(token, { host, access });
    this.#options.effects.push({ kind: "read-blocks", vm: this.#vm, token, volume, lbas });
  }

  #write(host: HostId, access: Write): void {
    this.#isEmpty = false;
    const token = access.token.n;
    if (token !== this.#lastWriteToken) this.#note({ what: "token", state: "wrote", host, token });
    this.#lastWriteToken = token;
    this.#image = null;
    this.#commit(access.blocks.map((block) => ({ op: "block", ...block })));
    this.#pending.set(this.#lastOperation, { host, access });
  }

  #sendImage(host: HostId, read: Read, image: readonly BootBlock[]): void {
    const part = image.slice(read.from, read.from + BLOCKS_PER_MESSAGE);
    this.#image = part.length < BLOCKS_PER_MESSAGE ? null : image;
    this.#reply(host, read, part.map(withChecksum));
  }

  #reply(peer: HostId, { vm, token, request }: DiskAccess, blocks: readonly ReadBlock[]): void {
    const message = {
      kind: "done",
      vm,
      token,
      request,
      blocks,
      ...(this.#isEmpty && { isEmpty: true }),
    } as const;
    this.#options.effects.push({ kind: "send", peer, message });
  }

  #commit(ops: readonly DiskOp[]): void {
    this.#lastOperation += 1;
    this.#options.effects.push({ kind: "commit", vm: this.#vm, token: this.#lastOperation, ops });
  }

  #fail(why: string): void {
    this.#page = null;
    this.#note({ what: "alert", code: "storage-failed", detail: `the disk has failed: ${why}` });
  }

  #note(note: PoolNote): void {
    this.#options.effects.push({ kind: "note", note: { vm: this.#vm, ...note } });
  }
}

function withChecksum({ volume, lba, data }: BootBlock): ReadBlock {
  return { volume, lba, data, sum: sumOfBlock(data) };
}

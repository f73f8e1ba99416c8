/**
 * One boot of a native guest that has a recovery site. It serves the host's requests to the copy of
 * the volume, and runs the program only while the site's role is `active`.
 *
 * The program and the copy never write at the same time, so they share one numbering of writes.
 * Rule numbers refer to docs/internals/protocol.
 */
import type { CopyReply, CopyRequest, Sums } from "../core/dr/contract/messages.ts";
import {
  type Found,
  GUEST_VOLUME,
  loadRecord,
  recoverInTurns,
  serveInTurns,
} from "../core/dr/copy.ts";
import type { Entry, GuestWrite, MachineResult } from "../core/machine/entry.ts";
import { type Lba, ZERO_BLOCK_SUM } from "../core/units.ts";
import { NO_TRAFFIC, type Program } from "./program.ts";
import { SiteDisk } from "./site-disk.ts";
import type { MirroredVolume, StoredVolume } from "./volume.ts";

/**
 * The copy waits while this many of its writes are incomplete. The blocks of a longer queue outlive
 * the young generation, and tens of MB of them then wait for a full garbage collection.
 */
const INCOMPLETE_MAX = 512;

type Guest = Program & { readonly volume: MirroredVolume };

export interface SiteOptions {
  readonly guestBlocks: number;
  readonly openVolume: (volume: number) => StoredVolume;
  /** Of the guest's volume. They reflect every complete write. */
  readonly checksums: () => ArrayLike<number>;
  readonly createGuest: () => Guest;
  readonly wake: () => void;
  readonly revokeRoute: () => void;
}

export class SiteMachine implements Program {
  readonly #options: SiteOptions;
  readonly #disk: SiteDisk;
  readonly #requests: Extract<Entry, { readonly kind: "dr" }>[] = [];
  readonly #replies: CopyReply[] = [];
  /** The last write to each guest block, until it is complete. Oldest first. */
  readonly #incomplete = new Map<Lba, GuestWrite>();
  /** The guest's writes since the current `read` began (rule DR9). */
  #sinceRead: Map<Lba, Uint8Array> | null = null;
  #waiting: { readonly isMet: () => boolean; readonly resume: () => void } | null = null;
  #guest: Guest | null = null;
  #guestEnded: Promise<void> = Promise.resolve();
  #completed = 0;
  /** Runs that have taken the copy's writes. */
  #runs = 0;
  #reportedFlushes = 0;
  #isBooting = true;
  #isReleasing = false;
  #isFrozen = false;
  #isWoken = false;
  #failure: string | null = null;

  constructor(options: SiteOptions) {
    this.#options = options;
    this.#disk = new SiteDisk({ ...options, untilTaken: () => this.#untilTaken() });
  }

  get isServing(): boolean {
    return !this.#isReleasing && this.#guest?.isServing === true;
  }

  /** Never resolves: it serves requests until the host stops calling `run`. */
  async start(): Promise<void> {
    const disk = this.#disk;
    const { role } = await disk.perform(loadRecord(disk));
    await (role === "active" ? this.#startGuest() : disk.perform(recoverInTurns(disk)));
    this.#isBooting = false;
    for (;;) {
      await this.#until(() => this.#requests.length > 0);
      for (const { i: entry, request } of this.#requests.splice(0)) {
        const found = await this.#serve(request);
        const record = await disk.perform(loadRecord(disk));
        this.#reply({ entry, record, lastWrite: disk.written, ...found });
      }
    }
  }

  run(entries: readonly Entry[]): MachineResult {
    this.#isWoken = false;
    for (const entry of entries) if (entry.kind === "dr") this.#requests.push(entry);
    const result = this.#guest?.run(entries) ?? this.#runCopy(entries.at(-1)?.i ?? 0);
    if (this.#guest !== null) {
      this.#disk.written = this.#guest.volume.written;
      this.#disk.flushes = this.#guest.volume.flushes;
    }
    this.#reportedFlushes = result.flushes;
    for (const write of result.writes) this.#track(write);
    const replies = this.#isFrozen ? [] : this.#replies.splice(0);
    this.#resumeIfDue();
    return { ...result, replies, isStarting: this.#isBooting };
  }

  settle(completed: number): void {
    this.#completed = completed;
    for (const [lba, { number }] of this.#incomplete) {
      if (number > completed) break;
      this.#incomplete.delete(lba);
    }
    this.#guest?.settle(completed);
    this.#resumeIfDue();
  }

  wake(): void {
    if (this.#isWoken) return;
    this.#isWoken = true;
    this.#options.wake();
  }

  setFrozen(isFrozen: boolean): void {
    if (this.#isFrozen && !isFrozen) this.wake();
    this.#isFrozen = isFrozen;
    this.#guest?.setFrozen(isFrozen);
  }

  flush(done: () => void): void {
    if (this.#guest === null) done();
    else this.#guest.flush(done);
  }

  fail(why: string): void {
    this.#failure ??= why;
    this.#guest?.fail(why);
    this.wake();
  }

  stop(): Promise<void> {
    this.#failure ??= "stopped";
    this.#cutGuest();
    return this.#guestEnded;
  }

  #runCopy(exec: number): MachineResult {
    const trap = this.#failure === null ? null : { at: exec, why: this.#failure };
    const idle = { ...NO_TRAFFIC, exec, trap, writes: [], flushes: this.#reportedFlushes };
    if (this.#isFrozen) return idle;
    this.#runs += 1;
    return { ...idle, writes: this.#disk.take(exec), flushes: this.#disk.flushes };
  }

  #track(write: GuestWrite): void {
    if (write.volume !== GUEST_VOLUME) return;
    this.#incomplete.delete(write.lba);
    this.#incomplete.set(write.lba, write);
    this.#sinceRead?.set(write.lba, write.data);
  }

  async #serve(request: CopyRequest): Promise<Found> {
    if (request.kind === "sums") {
      if (this.#guest === null) await this.#untilTaken();
      return { sums: this.#checksumsOf(request.first, request.count) };
    }
    if (request.kind === "read") this.#sinceRead = new Map();
    const role = request.kind === "assign" ? request.to.role : null;
    if (role === "released") await this.#writeBack();
    if (role !== null) this.#cutGuest();
    const found = await this.#disk.perform(serveInTurns(this.#disk, request));
    if (role === "active") await this.#startGuest();
    return found;
  }

  #reply(reply: CopyReply): void {
    const newer = this.#sinceRead;
    const blocks = reply.blocks?.map(({ lba, data }) => ({ lba, data: newer?.get(lba) ?? data }));
    this.#sinceRead = null;
    this.#replies.push(blocks === undefined ? reply : { ...reply, blocks });
    this.wake();
  }

  #checksumsOf(first: Lba, count: number): Sums {
    const stored = this.#options.checksums();
    const end = Math.min(first + count, this.#disk.guestBlocks);
    const sums = new Map<Lba, number>();
    for (let lba = first; lba < end; lba += 1) {
      const sum = stored[lba] ?? ZERO_BLOCK_SUM;
      if (sum !== ZERO_BLOCK_SUM) sums.set(lba, sum);
    }
    for (const [lba, { sum }] of this.#incomplete)
      if (lba >= first && lba < end) sums.set(lba, sum);
    return [...sums];
  }

  /** Resolves once the guest serves, so no copy is made of half an installation (rule DR10). */
  async #startGuest(): Promise<void> {
    await this.#guestEnded;
    await this.#untilTaken();
    await this.#until(() => this.#completed >= this.#disk.written);
    if (this.#failure !== null) return this.#until(() => false);
    const guest = this.#options.createGuest();
    guest.volume.written = this.#disk.written;
    guest.volume.flushes = this.#disk.flushes;
    guest.setFrozen(this.#isFrozen);
    this.#guest = guest;
    await guest.start();
    return this.#until(() => guest.isServing);
  }

  /** A planned move also keeps what the program has written without an fsync. */
  #writeBack(): Promise<void> {
    this.#isReleasing = true;
    this.#options.revokeRoute();
    return new Promise((resolve) => this.flush(resolve));
  }

  #cutGuest(): void {
    this.#guestEnded = this.#guest?.stop() ?? this.#guestEnded;
    this.#guest = null;
    this.#isReleasing = false;
  }

  #untilTaken(): Promise<void> {
    const runs = this.#runs;
    this.wake();
    return this.#until(
      () => this.#runs > runs && this.#disk.written - this.#completed < INCOMPLETE_MAX,
    );
  }

  #until(isMet: () => boolean): Promise<void> {
    return new Promise((resume) => {
      this.#waiting = { isMet, resume };
      this.#resumeIfDue();
    });
  }

  #resumeIfDue(): void {
    if (this.#waiting?.isMet() !== true) return;
    this.#waiting.resume();
    this.#waiting = null;
  }
}

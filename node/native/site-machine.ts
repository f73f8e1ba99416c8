/**
 * One boot of a native guest that has a recovery site. It serves the host's requests to the copy of
 * the volume, and runs the program from the request `start` until the site's role changes.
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
import { invariant } from "../core/invariant.ts";
import type { Entry, GuestWrite, MachineResult } from "../core/machine/entry.ts";
import type { FlushWatch } from "../core/machine/flush-watch.ts";
import { type Lba, ZERO_BLOCK_SUM } from "../core/units.ts";
import { type GuestProgram, NO_TRAFFIC, type Program } from "./program.ts";
import { type Routine, RoutineRunner } from "./routine.ts";
import { SiteDisk } from "./site-disk.ts";
import type { StoredVolume } from "./volume.ts";

/**
 * The copy waits while this many of its writes are incomplete. The blocks of a longer queue outlive
 * the young generation, and tens of MB of them then wait for a full garbage collection.
 */
const INCOMPLETE_MAX = 2_048;

/** Only the program writes while there is one, and otherwise only the copy. */
type Phase =
  /** `copy`: the site is a replica, or its role is being read or changed. */
  | { readonly name: "copy" | "stopped"; readonly guest?: undefined }
  /** `reply` is sent once the program serves. */
  | {
      readonly name: "starting";
      readonly guest: GuestProgram;
      readonly reply: Omit<CopyReply, "lastWrite">;
    }
  /** `releasing`: clients are cut off, and the page cache is written back for a planned move. */
  | { readonly name: "active" | "releasing"; readonly guest: GuestProgram };

export interface SiteOptions {
  readonly guestBlocks: number;
  readonly openVolume: (volume: number) => StoredVolume;
  /** Of the guest's volume. They reflect every complete write. */
  readonly checksums: () => ArrayLike<number>;
  readonly createGuest: () => GuestProgram;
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
  #runner: RoutineRunner | null = null;
  #phase: Phase = { name: "copy" };
  /** What waits for the processes of the last program to end. Null once they are gone. */
  #afterGuest: (() => void)[] | null = null;
  #completed = 0;
  /** Runs that have taken the copy's writes. */
  #runs = 0;
  #reportedFlushes = 0;
  /** The site has not yet acted in any role during this boot. */
  #isBooting = true;
  #isFrozen = false;
  #isWoken = false;
  #failure: string | null = null;

  constructor(options: SiteOptions) {
    this.#options = options;
    this.#disk = new SiteDisk({
      ...options,
      untilTaken: () => this.#untilTaken(),
      advance: () => this.#runner?.advance(),
    });
  }

  get isServing(): boolean {
    return this.#phase.name === "active" && this.#phase.guest.isServing;
  }

  start(): void {
    invariant(this.#runner === null && this.#phase.name === "copy", "a machine starts once");
    this.#runner = new RoutineRunner(this.#serveRequests());
    this.#runner.advance();
  }

  *#serveRequests(): Routine {
    const disk = this.#disk;
    const { role } = yield* disk.perform(loadRecord(disk));
    if (role !== "active") yield* disk.perform(recoverInTurns(disk));
    for (;;) {
      yield () => this.#requests.length > 0;
      for (const { i: entry, request } of this.#requests.splice(0)) {
        const found = yield* this.#serve(request);
        const record = yield* disk.perform(loadRecord(disk));
        if (request.kind === "start") yield* this.#startGuest({ entry, record });
        else this.#reply({ entry, record, ...found });
      }
    }
  }

  /** Requests are served from the next `settle`, so the host gets this result before any read. */
  run(entries: readonly Entry[]): MachineResult {
    this.#isWoken = false;
    for (const entry of entries) if (entry.kind === "dr") this.#requests.push(entry);
    const { guest } = this.#phase;
    const result = guest?.run(entries) ?? this.#runCopy(entries.at(-1)?.i ?? 0);
    if (guest !== undefined) {
      this.#disk.written = guest.volume.written;
      this.#disk.flushes = guest.volume.flushes;
    }
    invariant(result.flushes >= this.#reportedFlushes, "the copy and the program share one count");
    this.#reportedFlushes = result.flushes;
    for (const write of result.writes) this.#track(write);
    const replies = this.#isFrozen ? [] : this.#replies.splice(0);
    return { ...result, replies, isStarting: this.#isBooting };
  }

  settle(completed: number): void {
    this.#completed = completed;
    for (const [lba, { number }] of this.#incomplete) {
      if (number > completed) break;
      this.#incomplete.delete(lba);
    }
    const phase = this.#phase;
    phase.guest?.settle(completed);
    // No copy is made of half an installation (rule DR10).
    if (phase.name === "starting" && phase.guest.isServing) {
      this.#phase = { name: "active", guest: phase.guest };
      this.#reply(phase.reply);
    }
    this.#runner?.advance();
  }

  wake(): void {
    if (this.#isWoken) return;
    this.#isWoken = true;
    this.#options.wake();
  }

  setFrozen(isFrozen: boolean): void {
    if (this.#isFrozen && !isFrozen) this.wake();
    this.#isFrozen = isFrozen;
    this.#phase.guest?.setFrozen(isFrozen);
  }

  flush(done: () => void): void {
    if (this.#phase.guest === undefined) done();
    else this.#phase.guest.flush(done);
  }

  watchFlushes(watch: FlushWatch | null): boolean {
    return this.#phase.guest?.watchFlushes?.(watch) ?? false;
  }

  powerOn(): boolean {
    return this.#phase.guest?.powerOn?.() ?? false;
  }

  fail(why: string): void {
    this.#failure ??= why;
    this.#phase.guest?.fail(why);
    this.wake();
  }

  stop(done: () => void): void {
    this.#runner = null;
    this.#cutGuest("stopped");
    if (this.#afterGuest === null) done();
    else this.#afterGuest.push(done);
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

  *#serve(request: CopyRequest): Routine<Found> {
    if (request.kind === "sums") {
      if (this.#phase.name === "copy") yield* this.#untilTaken();
      return { sums: this.#checksumsOf(request.first, request.count) };
    }
    if (request.kind === "read") this.#sinceRead = new Map();
    const role = request.kind === "assign" ? request.to.role : null;
    if (role === "released") yield* this.#writeBack();
    if (role !== null) this.#cutGuest("copy");
    return yield* this.#disk.perform(serveInTurns(this.#disk, request));
  }

  #reply(found: Omit<CopyReply, "lastWrite">): void {
    const needsStart = found.record.role === "active" && this.#phase.name === "copy";
    const reply = { ...found, needsStart, lastWrite: this.#disk.written };
    this.#isBooting &&= needsStart;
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

  *#startGuest(reply: Omit<CopyReply, "lastWrite">): Routine {
    invariant(reply.record.role === "active", "only an active site runs its program");
    yield () => this.#afterGuest === null;
    yield* this.#untilTaken();
    yield () => this.#completed >= this.#disk.written && this.#failure === null;
    invariant(this.#phase.name === "copy", "a site runs one program at a time");
    const guest = this.#options.createGuest();
    guest.volume.written = this.#disk.written;
    guest.volume.flushes = this.#disk.flushes;
    if (this.#isFrozen) guest.setFrozen(true);
    this.#phase = { name: "starting", guest, reply };
    guest.start();
  }

  /** A planned move also keeps what the program has written without an fsync. */
  *#writeBack(): Routine {
    invariant(this.#phase.name === "active", "only a site that serves is released");
    const { guest } = this.#phase;
    this.#phase = { name: "releasing", guest };
    this.#options.revokeRoute();
    let isFlushed = false;
    guest.flush(() => {
      isFlushed = true;
      this.wake();
    });
    yield () => isFlushed;
  }

  #cutGuest(next: "copy" | "stopped"): void {
    const { guest } = this.#phase;
    this.#phase = { name: next };
    if (guest === undefined) return;
    const waiting: (() => void)[] = [];
    this.#afterGuest = waiting;
    guest.stop(() => {
      this.#afterGuest = null;
      for (const done of waiting) done();
    });
  }

  *#untilTaken(): Routine {
    invariant(this.#phase.name === "copy", "the copy does not write beside the program");
    const runs = this.#runs;
    this.wake();
    yield () => this.#runs > runs && this.#disk.written - this.#completed < INCOMPLETE_MAX;
  }
}

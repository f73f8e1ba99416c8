/**
 * Runs the emulator of a checkpointed VM on the active host, and feeds its checkpoints into the log.
 * Real hosts use it with QEMU, and the simulator with a stand-in.
 *
 * The emulator runs ahead of the replica and is not deterministic. Nothing that it does counts
 * until the replica has applied it. Rule numbers refer to docs/internals/protocol/checkpoints.md.
 */
import { invariant } from "../core/invariant.ts";
import type { EntryPayload } from "../core/machine/entry.ts";
import type { HostPeek } from "../core/pair/host/peek.ts";
import type { Instant } from "../core/units.ts";
import { LogWindow } from "./log-window.ts";
import { type Checkpoint, encodePiece, isShutdown, piecesOf } from "./pieces.ts";
import type { Replica } from "./replica.ts";

export interface Emulator {
  /** The replica has executed more entries, so its client streams may have changed. */
  takeInput(): void;
  /**
   * The replica has applied the last checkpoint, which took `bytes`. The next may be offered. That of
   * a shutdown is also durable by now, and `stop` follows.
   */
  applied(bytes: number): void;
  /** Ends the emulator, with all that it did since its last checkpoint. */
  stop(): void;
}

export interface FeederOptions {
  /** Starts an emulator from the replica's present state. */
  readonly startEmulator: (offer: (checkpoint: Checkpoint) => void) => Emulator;
  /** The guest is off, begins to boot again, or takes clients again. */
  readonly reportPower: (state: "rebooting" | "off" | "on") => void;
  /** Adds entries to the host's log. */
  readonly inject: (payloads: readonly EntryPayload[]) => void;
  /** Calls `act` soon, between two steps of the host. */
  readonly defer: (act: () => void) => void;
}

export type FeederHost = Pick<HostPeek, "running" | "lastEntry" | "follower" | "completed">;

/** The time for which one host is active. */
class Term {
  readonly inheritedTo: number;
  readonly window = new LogWindow();
  /** A `running` or `rebooting` guest has an emulator. One that is `due` gets it when it may. */
  guest: "due" | "running" | "rebooting" | "off" | "powering-on" = "due";
  emulator: Emulator | null = null;
  /** The last entry that the emulator was told of. */
  exec = 0;
  /** The checkpoint that is entering the log. */
  offered: { readonly pieces: Iterator<Buffer>; readonly after: number; bytes: number } | null =
    null;
  /** Pieces that are injected. They are executed once the replica has counted `piecesTo`. */
  batch: { readonly piecesTo: number; readonly bytes: number } | null = null;
  /** Whether the last batch was a part of the memory copy. */
  hasCopied = false;

  constructor(inheritedTo: number) {
    this.inheritedTo = inheritedTo;
  }
}

export class Feeder {
  /** While held, nothing enters the log, so the disk does not change. */
  isHeld = false;
  readonly #replica: Replica;
  readonly #options: FeederOptions;
  #term: Term | null = null;
  #follower: FeederHost["follower"] = null;
  #completed = 0;
  #now: Instant = 0;
  #isAdvanceDue = false;

  constructor(replica: Replica, options: FeederOptions) {
    this.#replica = replica;
    this.#options = options;
  }

  /** Call it after each step of the host. */
  observe(host: FeederHost, now: Instant): void {
    if (!host.running) {
      // The peer continues from the last checkpoint, so this emulator's future is void (rule CP3).
      this.stop();
      return;
    }
    this.#term ??= new Term(host.lastEntry);
    this.#follower = host.follower;
    this.#completed = host.completed;
    this.#now = now;
    this.#advanceSoon();
  }

  /** Boots a guest that has powered itself off. Returns false for any other. */
  powerOn(): boolean {
    if (this.#term?.guest !== "off") return false;
    this.#term.guest = "powering-on";
    this.#advanceSoon();
    return true;
  }

  stop(): void {
    this.#term?.emulator?.stop();
    this.#term = null;
  }

  #advanceSoon(): void {
    if (this.#isAdvanceDue) return;
    this.#isAdvanceDue = true;
    this.#options.defer(() => {
      this.#isAdvanceDue = false;
      if (this.#term !== null) this.#advance(this.#term);
    });
  }

  #advance(term: Term): void {
    const { exec, pieces, checkpoints, phase, lastWrite } = this.#replica.registers;
    // The inherited log may hold checkpoints whose replies clients have seen (rule CP1).
    if (exec < term.inheritedTo) return;
    // A shutdown takes effect only once the guest's last writes are on every disk (rule CP8).
    const isSettled = !isShutdown(phase) || this.#completed >= lastWrite;
    const { batch, offered } = term;
    if (batch !== null && pieces >= batch.piecesTo) {
      term.batch = null;
      term.window.logged(exec, batch.bytes, this.#now);
    }
    if (offered !== null && checkpoints > offered.after && isSettled) {
      this.#finishCheckpoint(term, offered.bytes);
    }
    if (isSettled && !this.#replica.hasFailed) this.#startIfDue(term);
    if (exec > term.exec) term.emulator?.takeInput();
    term.exec = exec;
    const room = term.window.room(this.#follower, this.#now);
    if (term.batch === null && room > 0 && !this.isHeld) this.#injectBatch(term, room);
  }

  #finishCheckpoint(term: Term, bytes: number): void {
    const { phase } = this.#replica.registers;
    term.offered = null;
    term.emulator?.applied(bytes);
    if (isShutdown(phase)) endEmulator(term);
    if (phase !== "serving" || term.guest !== "rebooting") return;
    term.guest = "running";
    this.#options.reportPower("on");
  }

  #startIfDue(term: Term): void {
    if (term.guest !== "due" && term.guest !== "powering-on") return;
    const { phase, reboots } = this.#replica.registers;
    if (phase === "off" && term.guest === "due") term.guest = "off";
    else term.guest = reboots > 0 ? "rebooting" : "running";
    if (term.guest !== "running") this.#options.reportPower(term.guest);
    if (term.guest === "off") return;
    term.emulator = this.#options.startEmulator((checkpoint) => this.#offer(term, checkpoint));
  }

  #offer(term: Term, checkpoint: Checkpoint): void {
    invariant(
      term.guest === "running" || term.guest === "rebooting",
      "a guest that is off has no checkpoints",
    );
    invariant(term.offered === null, "a checkpoint follows one that is applied");
    const { memory, registers } = this.#replica;
    const after = registers.checkpoints;
    term.offered = { pieces: piecesOf(checkpoint, after, memory), after, bytes: 0 };
    this.#advanceSoon();
  }

  /**
   * The copy and the guest take turns, so a join ends however fast the guest writes. Only one batch
   * is under way, so no checkpoint can overtake the pages that a copy has read (rule CP6).
   */
  #injectBatch(term: Term, room: number): void {
    const copy = term.hasCopied && term.offered !== null ? [] : this.#takeCopy(term, room);
    const pieces = copy.length > 0 ? copy : takeOffered(term, room);
    if (pieces.length === 0) return;
    term.hasCopied = copy.length > 0;
    term.batch = {
      piecesTo: this.#replica.registers.pieces + pieces.length,
      bytes: pieces.reduce((sum, { length }) => sum + length, 0),
    };
    this.#options.inject(pieces.map((bytes) => ({ kind: "checkpoint", bytes })));
  }

  #takeCopy({ window }: Term, room: number): readonly Buffer[] {
    const { memory, registers } = this.#replica;
    const follower = this.#follower;
    if (follower === null || !follower.hasMachine) return [];
    const pieces: Buffer[] = [];
    let from = registers.copiedTo;
    for (let left = room; left > 0 && from < memory.pages && window.mayCopy(this.#now); ) {
      const { change, to } = memory.copyFrom(from);
      pieces.push(encodePiece({ kind: "copy", from, to, change }));
      window.copied(change.length, follower.copyRateKBps, this.#now);
      left -= change.length;
      from = to;
    }
    return pieces;
  }
}

function endEmulator(term: Term): void {
  term.emulator?.stop();
  term.emulator = null;
  term.guest = "due";
}

function takeOffered({ offered }: Term, room: number): readonly Buffer[] {
  if (offered === null) return [];
  const pieces: Buffer[] = [];
  for (const limit = offered.bytes + room; offered.bytes < limit; ) {
    const next = offered.pieces.next();
    if (next.done === true) break;
    pieces.push(next.value);
    offered.bytes += next.value.length;
  }
  return pieces;
}

/**
 * The shadow VM: the standby's copy of the running VM in lockstep. It executes the active host's
 * input log, and its output goes to no client. "Machine" means one host's instance of the VM.
 *
 * lockstep/standby.ts appends the entries that arrive, and runs them between `beginBatch` and
 * `endBatch`. On a failover, lockstep/takeover.ts makes the shadow this host's VM. Rule numbers
 * refer to docs/internals/protocol.
 */

import type { ChainSum, Entry, MachineResult } from "../../machine/entry.ts";
import type { Instant, Milliseconds } from "../../units.ts";
import type { RunningVm } from "./vm.ts";

/** Most entries in a batch. */
const BATCH_MAX = 1_024;
/**
 * Limits of a batch while catching up. Progress is reported after each batch, so a long one would
 * look like a hang.
 */
const CATCH_UP_BATCH_MAX = 64;
const CATCH_UP_BATCH_MS: Milliseconds = 100;

export class Shadow {
  /**
   * - `receiving`: the snapshot of the active host's machine is arriving.
   * - `restoring`: a machine is being built from it.
   * - `following`: the machine executes the log to catch up, and its writes are dropped.
   * - `on`: it writes this host's disk, and may take over from memory.
   */
  phase: "receiving" | "restoring" | "following" | "on" = "receiving";
  /** `last` is the highest entry received. `exec` is 0 before there is a machine. */
  readonly vm: RunningVm;
  /** When the last entry arrived. */
  lastEntryAt: Instant;
  /** The entry at which the guest crashed (a WebAssembly trap). */
  trappedAt: number | null = null;
  /** The checksum after the last executed entry. */
  sum: ChainSum | null = null;
  /** This host passed the VM on and has no confirmation. */
  isAwaitingTakeover = false;
  readonly #parts: Uint8Array[] = [];
  /** Entries that were received and not yet executed. */
  readonly #queue: Entry[] = [];
  #batch: { readonly entries: readonly Entry[]; readonly since: Instant } = NO_BATCH;
  /** Time per entry in the last batch. */
  #timePerEntry: Milliseconds = CATCH_UP_BATCH_MS;
  #hasDiverged = false;
  #hasTriedTakeover = false;

  constructor(vm: RunningVm, lastEntryAt: Instant) {
    this.vm = vm;
    this.lastEntryAt = lastEntryAt;
  }

  /** The VM that ran here was passed to the peer. It can be taken back until the peer confirms. */
  static ofPassed(vm: RunningVm): Shadow {
    // Counts from the last entry, since an idle VM may be taken back.
    const shadow = new Shadow(vm, vm.bootedAt + vm.lastT / 1_000);
    shadow.phase = "on";
    shadow.isAwaitingTakeover = true;
    return shadow;
  }

  /**
   * Whether the machine outlives its session. One whose guest crashed does, to report the crash.
   */
  get isKept(): boolean {
    return this.phase === "on" && !this.#hasDiverged;
  }

  /**
   * It may take over from memory: it is in lockstep, and has neither crashed nor diverged
   * (rule LS16).
   */
  get isReady(): boolean {
    return this.isKept && this.trappedAt === null;
  }

  get hasWork(): boolean {
    if (this.phase === "receiving" || this.phase === "restoring" || this.vm.exec === 0)
      return false;
    return !this.vm.isBusy && this.#queue.length > 0 && this.trappedAt === null;
  }

  /** Returns the whole copy after its last part, and null before. */
  addPart(bytes: Uint8Array, isLast: boolean): Uint8Array[] | null {
    this.#parts.push(bytes);
    if (!isLast) return null;
    this.phase = "restoring";
    return this.#parts.splice(0);
  }

  restored(): void {
    if (this.phase === "restoring") this.phase = "following";
  }

  beginLockstep(): void {
    this.phase = "on";
  }

  /** Returns false, and takes nothing, if the entries leave a gap. */
  append(entries: readonly Entry[], now: Instant): boolean {
    const { vm } = this;
    const newEntries = entries.filter(({ i }) => i > vm.last);
    if (newEntries[0] !== undefined && newEntries[0].i !== vm.last + 1) return false;
    for (const entry of newEntries) {
      this.#queue.push(entry);
      vm.last = entry.i;
      vm.lastT = Math.max(vm.lastT, entry.t);
    }
    this.lastEntryAt = now;
    return true;
  }

  beginBatch(now: Instant): readonly Entry[] {
    const catchUpSize = Math.max(
      1,
      Math.min(CATCH_UP_BATCH_MAX, Math.floor(CATCH_UP_BATCH_MS / this.#timePerEntry)),
    );
    const entries = this.#queue.splice(0, this.phase === "on" ? BATCH_MAX : catchUpSize);
    this.#batch = { entries, since: now };
    this.vm.isBusy = true;
    return entries;
  }

  /** Returns the entries of the batch. */
  endBatch(result: MachineResult, now: Instant): readonly Entry[] {
    const { entries, since } = this.#batch;
    this.#batch = NO_BATCH;
    this.#timePerEntry = (now - since) / Math.max(1, entries.length);
    this.vm.isBusy = false;
    this.vm.timerAt = result.timerAt;
    this.vm.exec = result.exec;
    this.vm.isStarting = result.isStarting === true;
    this.vm.loggedCopy = result.loggedCopy;
    if (result.trap !== null) this.trappedAt = result.trap.at;
    this.sum = result.chains.at(-1) ?? this.sum;
    return entries;
  }

  /** The entries that a takeover inherits. */
  takeQueue(): Entry[] {
    return this.#queue.splice(0);
  }

  diverged(): void {
    this.#hasDiverged = true;
  }

  passConfirmed(): void {
    this.isAwaitingTakeover = false;
  }

  /** Allows one takeover from an active host that restarted. */
  tryTakeover(): boolean {
    if (!this.isReady || this.#hasTriedTakeover) return false;
    this.#hasTriedTakeover = true;
    return true;
  }
}

const NO_BATCH = { entries: [], since: 0 } as const;

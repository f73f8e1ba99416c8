/** The standby's copy of the running VM, which executes the active host's log. */

import type { ChainSum, Entry, MachineResult } from "../../machine/entry.ts";
import type { Instant, Milliseconds } from "../../units.ts";
import type { RunningVm } from "./vm.ts";

/** Most entries in a batch. */
const RUN_MAX = 1_024;
/**
 * Limits of a batch while catching up. Progress is reported after each batch, so a long one would
 * look like a hang.
 */
const RUN_MAX_BEHIND = 64;
const RUN_BEHIND_MS: Milliseconds = 100;

export class Shadow {
  /**
   * `receiving`: its copy arrives. `restoring`: a machine is made of it. `following`: it executes
   * silently. `on`: it writes this host's copy, and may take over from memory.
   */
  phase: "receiving" | "restoring" | "following" | "on" = "receiving";
  /** `last` is the highest entry received. `exec` is 0 before there is a machine. */
  readonly vm: RunningVm;
  /** When the last entry arrived. */
  heardAt: Instant;
  trappedAt: number | null = null;
  /** The checksum after the last executed entry. */
  sum: ChainSum | null = null;
  /** This host passed the VM on and has no confirmation. */
  isAwaitingTakeover = false;
  readonly #parts: Uint8Array[] = [];
  /** Received and not given to the machine. */
  readonly #queue: Entry[] = [];
  #batch: { readonly entries: readonly Entry[]; readonly since: Instant } = NO_BATCH;
  /** Time per entry in the last batch. */
  #pace: Milliseconds = RUN_BEHIND_MS;
  #hasDiverged = false;
  #hasTriedTakeover = false;

  constructor(vm: RunningVm, heardAt: Instant) {
    this.vm = vm;
    this.heardAt = heardAt;
  }

  /** The VM that ran here was passed to the peer. It can be taken back until the peer confirms. */
  static ofPassed(vm: RunningVm): Shadow {
    // Counts from the last entry, since an idle VM may be taken back.
    const shadow = new Shadow(vm, vm.bootedAt + vm.lastT / 1_000);
    shadow.phase = "on";
    shadow.isAwaitingTakeover = true;
    return shadow;
  }

  /** Whether the machine outlives its session. A trapped one does, to report the trap. */
  get isKept(): boolean {
    return this.phase === "on" && !this.#hasDiverged;
  }

  /** It may take over from memory (LS16). */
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
    const fresh = entries.filter(({ i }) => i > vm.last);
    if (fresh[0] !== undefined && fresh[0].i !== vm.last + 1) return false;
    for (const entry of fresh) {
      this.#queue.push(entry);
      vm.last = entry.i;
      vm.lastT = Math.max(vm.lastT, entry.t);
    }
    this.heardAt = now;
    return true;
  }

  beginBatch(now: Instant): readonly Entry[] {
    const paced = Math.max(1, Math.min(RUN_MAX_BEHIND, Math.floor(RUN_BEHIND_MS / this.#pace)));
    const entries = this.#queue.splice(0, this.phase === "on" ? RUN_MAX : paced);
    this.#batch = { entries, since: now };
    this.vm.isBusy = true;
    return entries;
  }

  /** Returns the entries of the batch. */
  endBatch(result: MachineResult, now: Instant): readonly Entry[] {
    const { entries, since } = this.#batch;
    this.#batch = NO_BATCH;
    this.#pace = (now - since) / Math.max(1, entries.length);
    this.vm.isBusy = false;
    this.vm.timerAt = result.timerAt;
    this.vm.exec = result.exec;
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

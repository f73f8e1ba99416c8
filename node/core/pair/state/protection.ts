/**
 * The protection level that an operator has requested for the VM, and the progress towards it: a
 * `protect` or `unprotect` command (host/protect.ts), and the back-off between attempts to start
 * lockstep (lockstep/join.ts).
 *
 * Level 2 mirrors the disk. Level 3 also runs the VM in lockstep on the standby, which a join
 * starts.
 */

import { needsOf } from "../../admission/reservations.ts";
import { type Page, UNPROTECTED } from "../../disk/page.ts";
import type { RandomId } from "../../identity.ts";
import type { Instant, Milliseconds } from "../../units.ts";
import type { HostConfig } from "../contract/contract.ts";
import type { Level } from "../contract/frames.ts";

/** Back-off between joins, in milliseconds. It doubles after each failure. */
export const JOIN_WAIT = 1_000;

export const JOIN_WAIT_MAX = 60_000;

/** A `protect` or `unprotect` in progress (host/protect.ts). */
export type ProtectionChange = { readonly op: "protect" | "unprotect" } & (
  | { readonly phase: "connecting"; readonly level: Level; readonly deadline: Instant }
  | {
      readonly phase: "reserving";
      readonly level: Level;
      readonly session: RandomId;
      readonly deadline: Instant;
    }
  | { readonly phase: "parting"; readonly deadline: Instant }
  | { readonly phase: "persisting" }
  | { readonly phase: "copying" }
);

export class Protection {
  level: Level;
  /** An operator's `level` command awaits its result. */
  isLevelChangePending = false;
  /** No lockstep join starts before this. */
  joinAt: Instant = 0;
  postponedAt: Instant = Number.NEGATIVE_INFINITY;
  #joinWait: Milliseconds = JOIN_WAIT;
  change: ProtectionChange | null = null;
  /** The peer runs the VM without protection, so this host reserves nothing for it. */
  isPeerUnprotected = false;
  readonly #config: HostConfig;
  readonly #needs: ReturnType<typeof needsOf>;

  constructor(config: HostConfig) {
    this.level = config.level;
    this.#config = config;
    this.#needs = needsOf(config.machine.memoryPages, config.volumes);
    this.onPeerConnected(false);
  }

  /**
   * Continues a `protect` that a restart interrupted. `sole` means that this host is standalone.
   */
  resume({ right, protection = UNPROTECTED }: Page): void {
    if (right !== "sole" || protection === UNPROTECTED) return;
    this.level = protection;
    this.change = { op: "protect", phase: "copying" };
  }

  /**
   * The host's metadata holds the requested level only while that differs from the configured one.
   */
  isStoredIn({ commandedLevel }: Page): boolean {
    return commandedLevel === (this.level === this.#config.level ? undefined : this.level);
  }

  advance(change: ProtectionChange | null): void {
    this.change = change;
  }

  onPeerConnected(isUnprotected: boolean): void {
    const { reservations, vm } = this.#config;
    this.isPeerUnprotected = isUnprotected;
    if (isUnprotected) reservations?.release(vm);
    else reservations?.hold(vm, this.#needs);
  }

  /** Sets aside room for the VM, or returns what is lacking. */
  reserve(): string | null {
    const shortage = this.#config.reservations?.shortage(this.#config.vm, this.#needs) ?? null;
    if (shortage === null) this.onPeerConnected(false);
    return shortage;
  }

  request(level: Level, now: Instant): void {
    this.level = level;
    this.isLevelChangePending = true;
    this.joinAt = now;
  }

  requestAnswered(): void {
    this.isLevelChangePending = false;
  }

  /** The standby takes its level from the active host. */
  follow(level: Level): void {
    this.level = level;
  }

  postponeJoin(now: Instant): void {
    this.joinAt = now + this.#joinWait;
    this.postponedAt = now;
  }

  /** The long back-off is for a slow standby. After a link failure a shorter one applies. */
  joinBy(at: Instant): void {
    this.joinAt = Math.min(this.joinAt, at);
  }

  joinFailed(now: Instant): void {
    this.postponeJoin(now);
    this.#joinWait = Math.min(2 * this.#joinWait, JOIN_WAIT_MAX);
  }

  /** Lockstep has lasted long enough that earlier failed joins no longer count. */
  provedStable(): void {
    this.#joinWait = JOIN_WAIT;
  }
}

/**
 * output-rule, later-holder and equal-state. A takeover can abandon writes, so the ledger forks the
 * boot under a new id for each host that runs it.
 */

import type { RandomId, VmBoot } from "../../../../node/core/identity.ts";
import type { MachineResult } from "../../../../node/core/machine/entry.ts";
import type { LockstepPeek } from "../../../../node/core/pair/host/peek.ts";
import type { Micros } from "../../../record/types.ts";
import type { Ledger, ReleasedOutput } from "./ledger.ts";
import {
  type Finding,
  type HostLook,
  mayTakeIn,
  type PairLook,
  peerIn,
  successorOf,
} from "./look.ts";

interface Follower {
  readonly boot: RandomId;
  /** Results that the active host may not have reached. */
  ahead: MachineResult[];
  exec: number;
}

export class LockstepWatch {
  readonly #ledger: Ledger;
  /** Id in the ledger of a boot, by host and boot; absent: the boot's own. */
  readonly #lines = new Map<string, Map<RandomId, RandomId>>();
  /** The fork of the host that last ran each boot. */
  readonly #latest = new Map<RandomId, RandomId>();
  readonly #followers = new Map<string, Follower>();
  /** Boots that were ever in lockstep. */
  readonly #followed = new Set<RandomId>();
  /** Hosts that took over with too few entries. This is a violation only if they accept input. */
  readonly #short = new Map<string, { readonly boot: RandomId; readonly detail: string }>();
  /** Former standbys, whose disks may have writes that no active host executed. */
  #ended: Follower[] = [];
  /** The host that last took over each boot, and its entry count. */
  readonly #wentOn = new Map<RandomId, { readonly host: string; readonly last: number }>();
  #goneOn = 0;

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
  }

  /** The standby may persist this boot's writes before the active host executes them. */
  wasFollowed(boot: RandomId | undefined): boolean {
    return boot !== undefined && this.#followed.has(boot);
  }

  lineOf(host: string, boot: RandomId): RandomId {
    return this.#lines.get(host)?.get(boot) ?? boot;
  }

  /** @returns whether this is a standby's result, which counts only after a takeover */
  follow({ name, peek }: HostLook, vmBoot: VmBoot, result: MachineResult): boolean {
    const lockstep = peek?.lockstep ?? null;
    if (lockstep?.role !== "standby" || lockstep.boot.id !== vmBoot.id) {
      // After a split brain the line of the side that was given up counts no more.
      if (this.#lines.size > 0) this.#latest.set(vmBoot.id, this.lineOf(name, vmBoot.id));
      this.#forgetAhead(vmBoot.id, result.exec);
      return false;
    }
    const follower = this.#followerOf(name, lockstep);
    follower.exec = result.exec;
    follower.ahead.push(result);
    if (follower.ahead.length > AHEAD_MAX) follower.ahead.shift();
    return true;
  }

  /** Tracks a standby from its first step, since it may take over before executing anything. */
  #followerOf(name: string, { boot, last }: LockstepPeek): Follower {
    const known = this.#followers.get(name);
    if (known?.boot === boot.id) return known;
    const follower: Follower = { boot: boot.id, ahead: [], exec: last };
    this.#followers.set(name, follower);
    this.#followed.add(boot.id);
    return follower;
  }

  /** Drops results that the active host has reached. */
  #forgetAhead(boot: RandomId, exec: number): void {
    const forget = ({ boot: its, ahead }: Follower): void => {
      while (its === boot && ahead[0] !== undefined && ahead[0].exec <= exec) ahead.shift();
    };
    this.#followers.forEach(forget);
    this.#ended.forEach(forget);
  }

  /** A host died. */
  lose(name: string): void {
    const follower = this.#followers.get(name);
    if (follower === undefined) return;
    this.#followers.delete(name);
    this.#ended.push(follower);
  }

  /** Before a boot from disk, registers the writes that a standby made ahead of the active host. */
  recall(): void {
    const ended = this.#ended.filter(({ ahead }) => ahead.length > 0);
    this.#ended = [];
    for (const { boot, exec, ahead } of ended) this.#nextLine({ boot, exec }, ahead);
  }

  #nextLine({ boot, exec }: Pick<Follower, "boot" | "exec">, ahead: MachineResult[]): RandomId {
    this.#goneOn += 1;
    const line = `${boot}+${this.#goneOn}`;
    this.#ledger.goOn(line, { boot: this.#latest.get(boot) ?? boot, exec }, ahead);
    return line;
  }

  /** Asked at each step and effect of a host: did it follow until now, and runs the VM? */
  takenOver(host: HostLook, now: Micros): Finding {
    const { name, peek } = host;
    const short = this.#short.get(name);
    if (short !== undefined) {
      if (peek?.running !== true || peek.vmBoot?.id !== short.boot) this.#short.delete(name);
      else if (mayTakeIn(host, now)) return short.detail;
    }
    if (peek?.lockstep?.role === "standby") this.#followerOf(name, peek.lockstep);
    const follower = this.#followers.get(name);
    if (follower === undefined || peek === null || peek.lockstep?.role === "standby") return null;
    this.#followers.delete(name);
    const { boot, ahead } = follower;
    if (!peek.running || peek.vmBoot?.id !== boot) {
      this.#ended.push(follower);
      return null;
    }
    const from = this.#latest.get(boot) ?? boot;
    const told = this.#ledger.boot(from)?.toldCause ?? 0;
    const line = this.#nextLine(follower, ahead);
    this.#lines.set(name, (this.#lines.get(name) ?? new Map<RandomId, RandomId>()).set(boot, line));
    this.#latest.set(boot, line);
    this.#wentOn.set(boot, { host: name, last: peek.lastEntry });
    if (peek.lastEntry >= told) return null;
    const detail = `${name} takes over with ${peek.lastEntry} entries, but output of entry ${told} was already released`;
    if (mayTakeIn(host, now)) return detail;
    this.#short.set(name, { boot, detail });
    return null;
  }

  /** A replaced active host must not release output for entries that its successor lacks. */
  leftBehind(look: PairLook, { name, peek }: HostLook, output: ReleasedOutput | null): Finding {
    const boot = peek?.vmBoot?.id;
    const since = boot === undefined ? undefined : this.#wentOn.get(boot);
    if (output === null || since === undefined || since.host === name) return null;
    const successor = peerIn(look, name);
    if (successor === null || successor.peek?.vmBoot?.id !== boot) return null;
    if (output.cause <= since.last || !mayTakeIn(successor, look.now)) return null;
    return `${name} releases output of entry ${output.cause}; ${since.host} took over with ${since.last} entries`;
  }
}

/** How many batches a standby may be ahead of the active host. */
const AHEAD_MAX = 4_096;

/** LS6: what leaves in lockstep has its cause in the standby's log. */
export function outputRule(
  look: PairLook,
  runner: HostLook,
  output: ReleasedOutput | null,
): Finding {
  const standby = output === null ? null : successorOf(look, runner);
  if (output === null || standby === null || standby.last >= output.cause) return null;
  return `${runner.name} releases output of entry ${output.cause}; its standby has ${standby.last} entries`;
}

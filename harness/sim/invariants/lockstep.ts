/**
 * output-rule, later-holder, equal-state. A boot that goes on at another host may leave writes behind that never were: the ledger holds it under another id from there on,
 * one for each host that ran it.
 */

import type { RandomId, VmBoot } from "../../../node/core/identity.ts";
import type { MachineResult } from "../../../node/core/machine/entry.ts";
import type { LockstepPeek } from "../../../node/core/pair/host/peek.ts";
import type { Micros } from "../../record/types.ts";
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
  /** Results that the runner may not have come to yet. */
  ahead: MachineResult[];
  exec: number;
}

export class LockstepWatch {
  readonly #ledger: Ledger;
  /** Id in the ledger of a boot, by host and boot; absent: the boot's own. */
  readonly #lines = new Map<string, RandomId>();
  /** Of the host that ran a boot last. */
  readonly #latest = new Map<RandomId, RandomId>();
  readonly #followers = new Map<string, Follower>();
  /** Boots that were ever in lockstep. */
  readonly #followed = new Set<RandomId>();
  /** Hosts that took over with too few entries: harmless until they take in input, which a pass that came late never lets them. */
  readonly #short = new Map<string, { readonly boot: RandomId; readonly detail: string }>();
  /** Standbys that died or dropped their machine: their disks may hold what no runner has executed. */
  #ended: Follower[] = [];
  /** Who went on with a boot last, and with how many entries. */
  readonly #wentOn = new Map<RandomId, { readonly host: string; readonly last: number }>();
  #goneOn = 0;

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
  }

  /** Its writes may be on the standby's disk before the runner has made them. */
  wasFollowed(boot: RandomId | undefined): boolean {
    return boot !== undefined && this.#followed.has(boot);
  }

  lineOf(host: string, boot: RandomId): RandomId {
    if (this.#lines.size === 0) return boot;
    return this.#lines.get(`${host} ${boot}`) ?? boot;
  }

  /** @returns whether the result is of a standby's machine, and counts only when that goes on */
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

  /** From its first step with the copied machine on: it may go on before it has executed anything. */
  #followerOf(name: string, { boot, last }: LockstepPeek): Follower {
    const known = this.#followers.get(name);
    if (known?.boot === boot.id) return known;
    const follower: Follower = { boot: boot.id, ahead: [], exec: last };
    this.#followers.set(name, follower);
    this.#followed.add(boot.id);
    return follower;
  }

  /** The runner came past them. */
  #forgetAhead(boot: RandomId, exec: number): void {
    for (const follower of [...this.#followers.values(), ...this.#ended]) {
      if (follower.boot !== boot) continue;
      while (follower.ahead[0] !== undefined && follower.ahead[0].exec <= exec)
        follower.ahead.shift();
    }
  }

  /** A host died. */
  lose(name: string): void {
    const follower = this.#followers.get(name);
    if (follower === undefined) return;
    this.#followers.delete(name);
    this.#ended.push(follower);
  }

  /** A VM is about to boot from a disk: what a standby had written there ahead of its runner is known for a write from now on. */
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
    this.#lines.set(`${name} ${boot}`, line);
    this.#latest.set(boot, line);
    this.#wentOn.set(boot, { host: name, last: peek.lastEntry });
    if (peek.lastEntry >= told) return null;
    const detail = `${name} takes over with ${peek.lastEntry} entries, but output of entry ${told} was already released`;
    if (mayTakeIn(host, now)) return detail;
    this.#short.set(name, { boot, detail });
    return null;
  }

  /** A former runner may not have heard of its successor: what that one went on without does not leave either. */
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

/** A standby may be so many runs ahead of a runner that has not executed them. */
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

/** What the rules look at: the state of all hosts and services at one instant of true time. */
import type { HostPeek, LockstepPeek } from "../../../node/core/pair/host/peek.ts";
import type { QuorumRecord } from "../../../node/core/quorum/messages.ts";
import type { Micros } from "../../record/types.ts";
import type { HostClock } from "../host-clock.ts";
import type { DiskImage } from "./disk-image.ts";

export interface HostLook {
  readonly name: string;
  /** State after its last step; null: no process. */
  readonly peek: HostPeek | null;
  readonly clock: HostClock;
  readonly image: DiskImage;
  /** Its disk holds what nobody wrote there, and it has not been its peer's equal since: only what the host does counts, not what it holds. */
  readonly isForeign: boolean;
}

export interface PairLook {
  readonly now: Micros;
  /** In host order. */
  readonly hosts: readonly HostLook[];
  /** Durable record of a service for the VM; null: it has none. */
  readonly record: (service: string) => QuorumRecord | null;
}

/** Why a rule is broken, for people; null: it holds. */
export type Finding = string | null;

/**
 * It runs the VM and takes in input now that counts by its own word. In lockstep none does: what the standby lacks causes nothing that leaves
 * (`output-rule`, `later-holder`).
 */
export function takesIn(host: HostLook, now: Micros): boolean {
  return host.peek?.lockstep?.isOn !== true && mayTakeIn(host, now);
}

/** Under a lease or alone, in lockstep too. */
export function mayTakeIn({ peek, clock }: HostLook, now: Micros): boolean {
  return peek?.running === true && peek.mayIntake(clock.read(now));
}

export function peerIn(look: PairLook, name: string): HostLook | null {
  for (const host of look.hosts) if (host.name !== name) return host;
  return null;
}

/**
 * The other host's machine, where it may go on from memory in this runner's place. The runner's own word does not end that: until the standby has heard it, or this host is alone,
 * durably, what the standby lacks would be missing (LS28). Null: nobody may.
 */
export function successorOf(look: PairLook, runner: HostLook): LockstepPeek | null {
  const { peek, name } = runner;
  const standby = peerIn(look, name)?.peek?.lockstep;
  if (standby?.role !== "standby" || peek?.running !== true) return null;
  if (standby.boot.id !== peek.vmBoot?.id) return null;
  const isOn = peek.lockstep?.isOn === true || (standby.isOn && rightIn(runner) !== "sole");
  return isOn ? standby : null;
}

/** What its disk says of the right; null: no page. */
export function rightIn({ image }: HostLook): string | null {
  return image.page()?.right ?? null;
}

export function isSomebodySole(hosts: readonly HostLook[]): boolean {
  return hosts.some((host) => rightIn(host) === "sole");
}

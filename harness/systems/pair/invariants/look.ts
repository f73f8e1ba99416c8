/** The invariants' view of all hosts and quorum services at one moment of true time. */
import type { HostPeek, LockstepPeek } from "../../../../node/core/pair/host/peek.ts";
import type { QuorumRecord } from "../../../../node/core/quorum/messages.ts";
import type { Instant } from "../../../../node/core/units.ts";
import type { Micros } from "../../../record/types.ts";
import type { DiskImage } from "./disk-image.ts";

export interface HostLook {
  readonly name: string;
  /** State after its last step; null: no process. */
  readonly peek: HostPeek | null;
  /** Converts between true time and the host's clock. */
  readonly clock: { read(at: Micros): Instant; when(instant: Instant): number };
  readonly image: DiskImage;
  /** The disk was damaged or replaced and is not yet resynced, so its contents are not checked. */
  readonly isForeign: boolean;
}

export interface PairLook {
  readonly now: Micros;
  /** In host order. */
  readonly hosts: readonly HostLook[];
  /** Durable record of a service for the VM; null: it has none. */
  readonly record: (service: string) => QuorumRecord | null;
}

/** Describes a violation; null if the invariant holds. */
export type Finding = string | null;

/**
 * The host accepts input on its own authority. Lockstep is excluded, because there output waits for
 * the standby (`output-rule`, `later-holder`).
 */
export function takesIn(host: HostLook, now: Micros): boolean {
  return host.peek?.lockstep?.isOn !== true && mayTakeIn(host, now);
}

/** The host may accept input, under a lease or standalone, including in lockstep. */
export function mayTakeIn({ peek, clock }: HostLook, now: Micros): boolean {
  return peek?.running === true && peek.mayIntake(clock.read(now));
}

export function peerIn(look: PairLook, name: string): HostLook | null {
  for (const host of look.hosts) if (host.name !== name) return host;
  return null;
}

/**
 * The standby that could take over from memory, or null. It remains one until it learns that
 * lockstep ended or the active host is durably standalone (LS28).
 */
export function successorOf(look: PairLook, runner: HostLook): LockstepPeek | null {
  const { peek, name } = runner;
  const standby = peerIn(look, name)?.peek?.lockstep;
  if (standby?.role !== "standby" || peek?.running !== true) return null;
  if (standby.boot.id !== peek.vmBoot?.id) return null;
  const isOn = peek.lockstep?.isOn === true || (standby.isOn && rightIn(runner) !== "sole");
  return isOn ? standby : null;
}

/** The persisted right; null without a page. */
export function rightIn({ image }: HostLook): string | null {
  return image.page()?.right ?? null;
}

export function isSomebodySole(hosts: readonly HostLook[]): boolean {
  return hosts.some((host) => rightIn(host) === "sole");
}

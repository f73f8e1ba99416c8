/**
 * What the invariants read: all hosts and quorum services at one moment of simulated time. That
 * time is the true one, from which each host's own clock may drift.
 */
import type { HostPeek, LockstepPeek } from "../../../../node/core/pair/host/peek.ts";
import type { QuorumRecord } from "../../../../node/core/quorum/messages.ts";
import type { Instant } from "../../../../node/core/units.ts";
import type { Micros } from "../../../record/types.ts";
import type { DiskImage } from "./disk-image.ts";
import type { HeldWrites } from "./held-writes.ts";

export interface HostView {
  readonly name: string;
  /** The host's state after its last step; null while its process is down. */
  readonly peek: HostPeek | null;
  /** Converts between true time and the host's clock. */
  readonly clock: { read(at: Micros): Instant; when(instant: Instant): number };
  readonly image: Pick<DiskImage, keyof DiskImage>;
  readonly writes: Pick<HeldWrites, "at">;
  /** The disk was damaged or replaced and is not yet resynced, so its contents are not checked. */
  readonly isUntrusted: boolean;
  /** The peer was standalone when its disk was damaged, and the hosts have not paired since. */
  readonly isOutdated?: boolean;
}

export interface PairView {
  readonly now: Micros;
  /** In host order. */
  readonly hosts: readonly HostView[];
  /** A quorum service's durable record for the VM; null if it has none. */
  readonly record: (service: string) => QuorumRecord | null;
}

/** Describes a violation; null if the invariant holds. */
export type Finding = string | null;

/**
 * The host accepts input on its own authority. Lockstep is excluded, because there output waits for
 * the standby (`output-rule`, `later-holder`).
 */
export function acceptsInput(host: HostView, now: Micros): boolean {
  return host.peek?.lockstep?.isOn !== true && mayAcceptInput(host, now);
}

/** The host may accept input, under a lease or standalone, including in lockstep. */
export function mayAcceptInput({ peek, clock }: HostView, now: Micros): boolean {
  return peek?.running === true && peek.mayAcceptInput(clock.read(now));
}

export function peerIn(view: PairView, name: string): HostView | null {
  return view.hosts.find((host) => host.name !== name) ?? null;
}

/**
 * The lockstep standby that could take over from memory, or null. It remains one until it learns
 * that lockstep ended or the active host is durably standalone (LS28 in
 * docs/internals/protocol/lockstep.md).
 */
export function successorOf(view: PairView, active: HostView): LockstepPeek | null {
  const { peek, name } = active;
  const standby = peerIn(view, name)?.peek?.lockstep;
  if (standby?.role !== "standby" || peek?.running !== true) return null;
  if (standby.boot.id !== peek.vmBoot?.id) return null;
  const isOn = peek.lockstep?.isOn === true || (standby.isOn && rightIn(active) !== "sole");
  return isOn ? standby : null;
}

/** What the host may do without its peer (see rights.ts); null if its disk has no metadata. */
export function rightIn({ image }: HostView): string | null {
  return image.page()?.right ?? null;
}

export function isAnyStandalone(hosts: readonly HostView[]): boolean {
  return hosts.some((host) => rightIn(host) === "sole");
}

/**
 * Helpers that all of the pair's modules use: functions that emit effects, and questions about the
 * host's state.
 *
 * A host's failover right says what it may do without its peer, and is stored in its metadata.
 * `host.page` is the durable metadata, and `host.pageNext` the version last submitted to the disk.
 *
 * - `open`: it may ask a quorum service for permission to continue standalone.
 * - `elected`: it may continue without asking, because its peer has ceded.
 * - `ceded`: it has agreed not to continue without its peer.
 * - `sole`: it is standalone.
 * - `none`: its copy is blank or cannot be trusted.
 *
 * The session is the connection to the peer, and its `verdict` is what their handshake decided.
 * Level 2 mirrors the disk. Level 3 adds lockstep: the standby executes the same input on its own
 * instance of the VM, `host.shadow`.
 */

import { type CopyState, type Right, UNPROTECTED } from "../../disk/page.ts";
import type { HostId } from "../../identity.ts";
import type { HostEffect, HostNote } from "../contract/contract.ts";
import type { HostState } from "./host-state.ts";
import type { OpenSession } from "./session.ts";

export function emit(host: HostState, effect: HostEffect): void {
  host.out.push(effect);
}

export function note(host: HostState, what: HostNote): void {
  emit(host, { kind: "note", note: what });
}

export function alert(host: HostState, code: string, detail: string): void {
  note(host, { what: "alert", code, detail });
}

type Operator = Extract<HostNote, { readonly what: "operator" }>;

export function noteOperator(
  host: HostState,
  op: Operator["op"],
  state: Operator["state"],
  why: string,
): void {
  note(host, { what: "operator", op, state, why });
}

/**
 * After the two VMs in lockstep have diverged, nothing runs, boots or claims until an operator's
 * choice is durable.
 */
export function isHalted({ page, pageNext }: HostState): boolean {
  return page.hold?.kind === "mismatch" || pageNext.hold?.kind === "mismatch";
}

/** Durably standalone, with no change in flight. */
export function isStandalone(host: HostState): boolean {
  return host.page.right === "sole" && host.pageNext.right === "sole";
}

const RIGHT_RANK = { none: 0, ceded: 1, open: 2, elected: 3, sole: 4 } as const satisfies Record<
  Right,
  number
>;

/** The right this host may act on: the weaker of the durable page and the one in flight. */
export function failoverRightOf(host: HostState): Right {
  const { page, pageNext } = host;
  if (page.right === pageNext.right) return page.right;
  return RIGHT_RANK[pageNext.right] < RIGHT_RANK[page.right] ? pageNext.right : page.right;
}

/**
 * The copy as this host may present it: in sync only if both the durable page and the one in flight
 * say so.
 */
export function copyStateOf(host: HostState): CopyState {
  const { page, pageNext } = host;
  return page.copy === "in-sync" || page.copy === "ahead" ? pageNext.copy : page.copy;
}

/** A change of right, copy state or generation is not yet durable. */
export function isPersistingTransition(host: HostState): boolean {
  return (
    host.page.right !== host.pageNext.right ||
    host.page.copy !== host.pageNext.copy ||
    host.page.gen?.id !== host.pageNext.gen?.id
  );
}

/**
 * The session, if it carries the VM's writes: the hosts are in sync, the VM uses the peer's disk,
 * or a resync has begun to copy.
 */
export function replicationSession(host: HostState): OpenSession | null {
  const { session } = host;
  if (session.kind !== "open") return null;
  switch (session.verdict.kind) {
    case "in-sync":
    case "redirect":
      return session;
    case "resync":
      return session.verdict.activeHost !== undefined || isResyncMirroring(session)
        ? session
        : null;
    case "refuse":
    case "protect":
    case "split-brain":
    case "discard":
      return null;
  }
}

function isResyncMirroring({ resync }: OpenSession): boolean {
  if (resync === null) return false;
  return resync.side === "source"
    ? resync.phase === "copying"
    : resync.phase === "merging" || resync.phase === "receiving";
}

/** The session, if it is open and its hosts are in sync. */
export function syncedSession(host: HostState): OpenSession | null {
  const { session } = host;
  return session.kind === "open" && session.verdict.kind === "in-sync" ? session : null;
}

/** The host whose VM runs on its peer's copy in this session, if there is one. */
export function redirectedHostOf({ verdict }: OpenSession): HostId | undefined {
  return verdict.kind === "redirect" || verdict.kind === "resync" ? verdict.activeHost : undefined;
}

/** The VM runs on the peer's copy. This host's disk has failed, or is being resynced. */
export function isRedirected({ session, config }: HostState): boolean {
  return session.kind === "open" && redirectedHostOf(session) === config.host;
}

/** A VM that reads its disk runs here, and this host's copy lacks some of its writes. */
export function isDetached({ vm }: HostState): boolean {
  return vm.kind === "running" && vm.detachedSums !== null;
}

/** This host's disk works, and takes the writes of any VM that runs here. */
export function hasOwnDisk(host: HostState): boolean {
  return host.disk.isGood && !isDetached(host);
}

/** Lockstep serves Level 3 and live migration. A move by reboot ends it. */
export function isLockstepWanted(host: HostState): boolean {
  const { level } = host.protection;
  const { handover } = host.move;
  return handover === null ? level === 3 : handover.isLive;
}

/** Whether the VM has the requested protection. Level 3 needs lockstep to be on. */
export function isAtLevel(host: HostState): boolean {
  const { vm, shadow } = host;
  const { level } = host.protection;
  if (level === 2) return true;
  return vm.kind === "running" ? vm.lockstep?.phase === "on" : shadow?.phase === "on";
}

/** The session, if it allows lockstep: the hosts are in sync, or the VM uses the peer's disk. */
export function lockstepSession(host: HostState): OpenSession | null {
  const { session } = host;
  return session.kind === "open" && session.verdict.kind === "redirect"
    ? session
    : syncedSession(host);
}

/** This host has the only current copy, and its operator wants no other. */
export function isUnprotected({ page, pageNext }: HostState): boolean {
  const isSet = page.protection === UNPROTECTED || pageNext.protection === UNPROTECTED;
  return isSet && pageNext.right === "sole";
}

/** The `DiskHealth.flushMs` that the peer last reported; 0 without a session. */
export function peerFlushMs({ session }: HostState): number {
  return session.kind === "open" ? session.peerFlushMs : 0;
}

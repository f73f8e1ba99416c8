/**
 * Ends the session with the peer, along with any resync or lockstep join in it. Modules call
 * `closeSession` whenever the session is in doubt, since the next handshake restores a known state.
 * A host whose VM has failed also withdraws here, so that its peer takes over.
 */

import { alert, note } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import type { OpenSession } from "../state/session.ts";
import { markUnackedDirty } from "../storage/complete.ts";
import { dropShadow, suspendLockstep } from "./end-lockstep.ts";
import { noteSilentPaths, pathOf } from "./paths.ts";
import { sendUnordered } from "./send.ts";

/**
 * Takes this host out of service: it stops booting the VM, asking a quorum service and sending, so
 * that the peer takes over.
 */
export function withdrawFromService(host: HostState, why: string): void {
  host.eligibility.bar("own", why);
  host.handshake.dropPending();
  // The peer's silence means nothing until the next handshake.
  host.handshake.require();
  dropShadow(host, why);
  closeSession(host, why);
}

/**
 * The VM failed here, so the peer gets a chance to run it. This host tries again after a back-off
 * in case the peer cannot. Repeated failures leave the VM down until a restart or a resync.
 */
export function backOff(host: HostState, why: string): void {
  const boot = host.pageNext.vmBoot?.id ?? null;
  if (host.eligibility.vmFailed(boot, host.now, host.config.timing.stepTimeout)) {
    const detail =
      "the VM keeps failing: it stays down here until this host restarts or has resynced its peer";
    alert(host, "vm-left-down", detail);
  }

  withdrawFromService(host, why);
}

export function endBackOffIfDue(host: HostState): void {
  if (!host.eligibility.isBackingOff || host.now < host.eligibility.backOff.until) return;
  host.eligibility.lift();
  host.handshake.schedule(host.now);
}

/** Closes the session, and lets the next handshake begin at once. */
export function reopenSession(host: HostState, why: string): void {
  closeSession(host, why);
  host.handshake.schedule(host.now);
}

/** Ends the session and drops the peer's queued writes. */
export function closeSession(host: HostState, why: string): void {
  const { session } = host;
  if (session.kind === "none") return;
  if (session.kind === "open") {
    const path = pathOf(host, session.path);
    if (path?.conn === session.conn)
      sendUnordered(host, path, session.id, { kind: "bye", reason: why });
    note(host, { what: "session", state: "closed", verdict: session.verdict.row, why });
    noteSilentPaths(host);
    host.handshake.begin(host.now);
    host.rejoin.sessionClosed(host.now);
    if (path?.conn !== session.conn || path.silentFor >= host.config.timing.silence) linkLost(host);
  } else host.handshake.abandon(session);
  host.session = { kind: "none" };
  host.lease.sessionClosed();
  host.writer.hold(false);
  if (session.kind === "open" && session.resync !== null) leaveResync(host, session);
  suspendLockstep(host);
  // A standby in lockstep keeps its own machine's writes.
  if (host.vm.kind !== "running" && host.shadow === null) host.writer.dropQueued();
}

/**
 * The next resync waits longer if the path flaps: a session lost again, to the same process of the
 * peer.
 */
function leaveResync(host: HostState, { resync, verdict }: OpenSession): void {
  if (resync?.side === "source" && verdict.kind === "resync") {
    note(host, { what: "resync", state: "interrupted", isFull: resync.isFull, percent: 0 });
    markUnackedDirty(host);
  }
  host.rejoin.interrupted(host.pageNext.peer?.startId ?? null, host.now);
}

function linkLost(host: HostState): void {
  const { flapBackOffMaxMs } = host.policy;
  host.protection.joinBy(host.now + flapBackOffMaxMs);
  if (!host.rejoin.linkLost(host.pageNext.peer?.startId ?? null, host.now)) return;
  const detail = `the A-links keep failing: a resync waits until they have been stable for up to ${flapBackOffMaxMs} ms`;
  alert(host, "link-flapping", detail);
}

/**
 * Decides when a guest write is complete, so that replies which depend on it may go to clients. A
 * write is complete once it is durable here, and either the peer has acknowledged it or the dirty
 * map records that the peer lacks it. The host calls `completeWrites` whenever one of those
 * changes.
 *
 * A redirected VM runs here on the peer's disk, because this host's disk has failed. Its writes
 * need only the peer's acknowledgement.
 */

import { markCoverage } from "../../vm/host.ts";
import { commit } from "../state/commits.ts";
import { isRedirected, isStandalone } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import type { RunningVm } from "../state/vm.ts";

/** Advances the number of the last complete write. */
export function completeWrites(host: HostState): void {
  const { mirror, writer } = host;
  mirror.settle(isRedirected(host) ? mirror.lastWrite : writer.durable);
}

/** Whether every write and flush of the VM is complete. */
function isAllComplete(host: HostState): boolean {
  const { mirror } = host;
  return (
    (host.writer.isIdle || isRedirected(host)) &&
    mirror.completed >= mirror.lastWrite &&
    mirror.completedFlush >= mirror.flushes
  );
}

/** Stops waiting for the peer, once the dirty map covers these writes. */
export function stopAwaitingPeer(host: HostState, upTo: number): void {
  host.mirror.forgetUnacked(upTo);
  completeWrites(host);
}

/**
 * Call this when a resync is interrupted. Writes that the peer has not acknowledged complete once
 * they are marked dirty. Writes that are not yet on this disk are marked too, since the next
 * comparison of the copies would not show them.
 */
export function markUnackedDirty(host: HostState): void {
  const { writer } = host;
  const { unacked } = host.mirror;
  if (!isStandalone(host)) return;
  const dirtyOps = host.dirty.addWrites([...(writer.round?.writes ?? []), ...writer.queued]);
  if (dirtyOps.length > 0) commit(host, dirtyOps, { kind: "clear" });
  const last = unacked.at(-1);
  if (last === undefined) return;
  markCoverage(host, "mirrored-writes-marked");
  commit(host, host.dirty.addWrites(unacked), { kind: "marked", upTo: last.number });
}

/** Handles the active host's message that writes up to `upTo` are durable on both hosts. */
export function onCleanTo(host: HostState, upTo: number): void {
  const runsStandbyMachine = host.shadow !== null;
  host.mirror.cleanedTo(upTo, runsStandbyMachine);
  if (runsStandbyMachine) completeWrites(host);
}

/** Whether any write is not yet durable here, or not yet acknowledged by the peer. */
export function hasPendingWrites(host: HostState): boolean {
  return host.mirror.unacked.length > 0 || !host.writer.isIdle;
}

/**
 * Whether the VM has executed all its input, completed all its writes and released all its output.
 */
export function isQuiescent(host: HostState, vm: RunningVm): boolean {
  return (
    !vm.isBusy &&
    vm.backlog.length === 0 &&
    vm.held.length === 0 &&
    (vm.lockstep === null || !vm.lockstep.hasHeldReceipts) &&
    isAllComplete(host)
  );
}

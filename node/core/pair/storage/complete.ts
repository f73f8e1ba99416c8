/**
 * When a write of the active host is complete, and what becomes of writes that the peer never
 * answered.
 */

import { mark } from "../../vm/host.ts";
import { commit } from "../state/commits.ts";
import { isRedirected, isStandalone } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import type { RunningVm } from "../state/vm.ts";

/**
 * Advances the completed writes: those durable here and not in `unacked`. A redirected VM needs
 * only the peer's copy.
 */
export function completeWrites(host: HostState): void {
  const { mirror, writer } = host;
  mirror.settle(isRedirected(host) ? mirror.lastWrite : writer.durable);
}

/** Every write and flush of the VM is where it must be. */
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
 * A resync was interrupted. Unacknowledged writes complete once they are marked dirty. Writes not
 * yet on this disk are marked too, since no digest shows them.
 */
export function markUnackedDirty(host: HostState): void {
  const { writer } = host;
  const { unacked } = host.mirror;
  if (!isStandalone(host)) return;
  const underWay = host.dirty.addWrites([...(writer.round?.writes ?? []), ...writer.queued]);
  if (underWay.length > 0) commit(host, underWay, { kind: "clear" });
  const last = unacked.at(-1);
  if (last === undefined) return;
  mark(host, "mirrored-writes-marked");
  commit(host, host.dirty.addWrites(unacked), { kind: "marked", upTo: last.number });
}

/** Writes up to `upTo` are durable on both hosts. */
export function onCleanTo(host: HostState, upTo: number): void {
  host.mirror.cleanedTo(upTo, host.shadow !== null);
  if (host.shadow !== null) completeWrites(host);
}

/** Writes of this host that are not durable here, or for which the peer has not answered. */
export function hasPendingWrites(host: HostState): boolean {
  return host.mirror.unacked.length > 0 || !host.writer.isIdle;
}

/**
 * Nothing is in flight that only one host has: every entry executed, every write complete, every
 * output released.
 */
export function isQuiescent(host: HostState, vm: RunningVm): boolean {
  return (
    !vm.isBusy &&
    vm.backlog.length === 0 &&
    vm.held.length === 0 &&
    (vm.lock === null || !vm.lock.hasHeldMarks) &&
    isAllComplete(host)
  );
}

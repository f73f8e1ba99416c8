/**
 * When a write of the active host is complete, and what becomes of writes that the peer never
 * answered.
 */

import { mark } from "../../vm/host.ts";
import { commit } from "../state/commits.ts";
import { isOverPeer } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import type { RunningVm } from "../state/vm.ts";
import { addDirtyWrites, isStandalone } from "./dirty.ts";
import { isWriterIdle } from "./writer.ts";

/**
 * Advances the completed writes: those durable here and not in `unacked`. A redirected VM needs
 * only the peer's copy.
 */
export function settle(host: HostState): void {
  const { mirror } = host;
  const here = isOverPeer(host) ? mirror.lastWrite : mirror.writer.durable;
  const [first] = mirror.unacked;
  const completed = Math.min(here, first === undefined ? here : first.number - 1);
  if (completed > mirror.completed) mirror.completed = completed;
  const ended = mirror.flushEnds.findIndex(({ upTo }) => upTo > mirror.completed);
  const done = ended === -1 ? mirror.flushEnds.length : ended;
  const last = done === 0 ? undefined : mirror.flushEnds[done - 1];
  if (last === undefined) return;
  mirror.completedFlush = last.flush;
  mirror.flushEnds = mirror.flushEnds.slice(done);
}

/** Every write and flush of the VM is where it must be. */
function isAllComplete(host: HostState): boolean {
  const { mirror } = host;
  return (
    (isWriterIdle(host) || isOverPeer(host)) &&
    mirror.completed >= mirror.lastWrite &&
    mirror.completedFlush >= mirror.flushes
  );
}

/** Stops waiting for the peer, once the dirty map covers these writes. */
export function forgetUnacked(host: HostState, upTo: number): void {
  const { mirror } = host;
  mirror.unacked = mirror.unacked.filter(({ number }) => number > upTo);
  if (mirror.unacked.length === 0) mirror.differsFrom = Number.POSITIVE_INFINITY;
  mirror.sums.clear();
  settle(host);
}

/**
 * A resync was interrupted. Unacknowledged writes complete once they are marked dirty. Writes not
 * yet on this disk are marked too, since no digest shows them.
 */
export function markUnacked(host: HostState): void {
  const { unacked, writer } = host.mirror;
  if (!isStandalone(host)) return;
  const underWay = addDirtyWrites(host, [...(writer.round?.writes ?? []), ...writer.queue]);
  if (underWay.length > 0) commit(host, underWay, { kind: "clear" });
  const last = unacked.at(-1);
  if (last === undefined) return;
  mark(host, "mirrored-writes-marked");
  commit(host, addDirtyWrites(host, unacked), { kind: "marked", upTo: last.number });
}

/** Writes of this host that are not durable here, or for which the peer has not answered. */
export function isOwing(host: HostState): boolean {
  return host.mirror.unacked.length > 0 || !isWriterIdle(host);
}

/**
 * Nothing is in flight that only one host has: every entry executed, every write complete, every
 * output released.
 */
export function isSettled(host: HostState, vm: RunningVm): boolean {
  return (
    !vm.isBusy &&
    vm.backlog.length === 0 &&
    vm.held.length === 0 &&
    (vm.lock === null || vm.lock.receives.length === 0) &&
    isAllComplete(host)
  );
}

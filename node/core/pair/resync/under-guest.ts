/**
 * The steps that a resync adds when its target runs the VM (docs/internals/protocol/guest-disk.md).
 *
 * The VM stays on the source's disk throughout. The source marks each of its writes dirty and
 * copies it back like any other block, so the target's disk is an ordinary target. For the last
 * blocks and the pairing, the source pauses the VM's writes.
 */
import { BLOCK_SIZE } from "../../units.ts";
import { markCoverage } from "../../vm/host.ts";
import { reopenSession } from "../session/close.ts";
import { sendStream } from "../session/send.ts";
import { stopWithoutCopy } from "../session/stop-vm.ts";
import { isRedirected } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import type { OpenSession } from "../state/session.ts";
import { holdsEveryWrite } from "../storage/detach.ts";

/** A disk was reloaded under the VM. Once its metadata is durable, a handshake reports it. */
export function offerDiskIfDue(host: HostState): void {
  const { session } = host;
  if (session.kind !== "open" || session.verdict.kind !== "redirect" || !isRedirected(host)) return;
  if (host.disk.isGood && host.pages.length === 0) reopenSession(host, "the disk is back");
}

/** On the source: pauses or resumes the VM's writes (rule P43). */
export function paceWritesIfDue(host: HostState): void {
  const { session, writer } = host;
  if (session.kind !== "open" || session.resync?.side !== "source") return;
  const { resync } = session;
  const { pace } = resync;
  if (pace === null || pace.flow === "pausing") return;
  // Only a write can replace a corrupt block, so a pause would never end.
  if (resync.hasCorrupt) pace.isFinal = false;
  else pace.isFinal ||= resync.hasCaughtUp((key) => writer.isPending(key));
  if (!resync.hasQueued) pace.queueEmptied();
  const mustPause = pace.isFinal || pace.isGuestAhead(resync.bytesInFlight / BLOCK_SIZE);
  if (mustPause === (pace.flow === "paused")) return;
  pace.flow = mustPause ? "pausing" : "flowing";
  sendStream(host, session, { kind: mustPause ? "pause-writes" : "resume-writes" });
}

export function onPauseRequest({ resync }: OpenSession, isWanted: boolean): void {
  if (resync?.side === "target") resync.setFlow(isWanted ? "pausing" : "flowing");
}

/** On the target: confirms the pause once the source has stored every write. */
export function confirmPauseIfDue(host: HostState): void {
  const { session, vm, mirror } = host;
  if (session.kind !== "open" || session.resync?.side !== "target") return;
  if (session.resync.flow !== "pausing" || vm.kind !== "running") return;
  if (vm.isBusy || mirror.unacked.length > 0) return;
  session.resync.setFlow("paused");
  sendStream(host, session, { kind: "writes-paused" });
}

export function onWritesPaused({ resync }: OpenSession): void {
  if (resync?.side === "source" && resync.pace?.flow === "pausing") resync.pace.flow = "paused";
}

/**
 * On the target, before it pairs: checks the finished copy against the guest's own writes
 * (rule P44). Returns false if it had to stop the VM, which ends the session.
 */
export function acceptCopy(host: HostState): boolean {
  const { vm } = host;
  if (vm.kind !== "running" || holdsEveryWrite(host, vm)) return true;
  stopWithoutCopy(host, "the peer's disk has lost writes that this VM made");
  return false;
}

/** The copy is durably in sync, so the VM uses it again. */
export function reattachVm(host: HostState): void {
  const { vm } = host;
  if (vm.kind !== "running" || vm.detachedSums === null) return;
  markCoverage(host, "reattached-under-guest");
  vm.detachedSums = null;
  host.writer.startFrom(host.mirror.lastWrite);
}

/**
 * Takes a disk out of service when it fails, or stays stalled, slow or unreadable
 * (docs/internals/protocol/storage.md, "Disk failure"). The host calls `diskFailed` for an I/O
 * error, `watchDisk` at every tick, and `onPeerDiskDead` when the peer reports its own disk. A disk
 * that is only slow or stalled is kept if the peer could not take over.
 */

import type { Milliseconds } from "../../units.ts";
import { markCoverage } from "../../vm/host.ts";
import { cancelClaim, mayStayArmed } from "../authority/claims.ts";
import { closeSession, reopenSession } from "../session/close.ts";
import { isReplicationLinkUp, pathOf } from "../session/paths.ts";
import { sendStream } from "../session/send.ts";
import { stopVm, stopWithoutCopy } from "../session/stop-vm.ts";
import { abandonPages } from "../state/commits.ts";
import { alert, failoverRightOf, isDetached, peerFlushMs } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { detachVm } from "../storage/detach.ts";

/**
 * Takes the disk out of service, and tells the peer. The metadata on it (`host.page`) no longer
 * gives this host permission to serve. A running VM stays in memory, and may continue on the peer's
 * copy.
 */
export function diskFailed(host: HostState, code: string): void {
  if (!host.disk.isGood) return;
  host.disk.fail(code, host.now);
  detachVm(host);
  host.handshake.dropPending();
  abandonPages(host);
  // A pending request to the quorum service would block the handshake that reports the failure.
  cancelClaim(host, "the disk failed");
  alert(host, "disk-dead", code);
  if (host.vm.kind === "booting") host.vm = { kind: "none" };
  const { session } = host;
  if (session.kind === "open") {
    sendStream(host, session, { kind: "disk-dead" });
    // The peer ignores handshakes while it claims the VM. A retry must arrive before it boots.
    host.handshake.capRoundTrip(pathOf(host, session.path)?.roundTrip ?? null);
  }
  reopenSession(host, "the disk failed");
}

/**
 * Fails a disk that has been stalled, slow or unreadable for too long.
 *
 * @param elapsed the time since the last tick, or 0 if this process was stalled itself
 */
export function watchDisk(host: HostState, elapsed: Milliseconds): void {
  host.disk.tick(elapsed, peerFlushMs(host));
  if (host.disk.unfitFor === 0) {
    host.disk.resetGrace();
    return;
  }
  const { diskStall, silence } = host.config.timing;
  const { disk, vm } = host;
  // If both disks are in trouble, the standby fails its own first.
  const standbyHeadStart = vm.kind === "none" ? 0 : silence;
  const stallDetail = `nothing became durable for ${Math.round(disk.silentFor)} ms`;
  // Giving up a slow disk for one that is no faster would only cost the redundancy (rule P35).
  const isPeerNoFaster = disk.readError === null && disk.outpacedFor < diskStall;
  if (disk.unfitFor < diskStall || isPeerUnableToTakeOver(host) || isPeerNoFaster) {
    // The head start begins when the peer could take over, which may happen for both hosts at once.
    host.disk.resetGrace();
    const why = isPeerUnableToTakeOver(host)
      ? "the peer cannot take over"
      : "the peer's is no faster";
    const detail = `${stallDetail}; waiting for the disk because ${why}`;
    const limit = diskStall + standbyHeadStart;
    const hasJustReachedLimit = disk.silentFor >= limit && disk.silentFor - elapsed < limit;
    if (hasJustReachedLimit) alert(host, "disk-stands-still", detail);
    if (
      isStalledTooLong(host) &&
      isPeerUnableToTakeOver(host) &&
      host.paths.some(isReplicationLinkUp)
    ) {
      stopVm(host, "the disk is stalled");
      // A required handshake prevents a new claim, and a pending claim would prevent the handshake.
      cancelClaim(host, "the disk is stalled");
      closeSession(host, "the disk is stalled");
      host.handshake.require();
    }
    return;
  }
  if (!host.disk.countGrace(elapsed, standbyHeadStart)) return;
  markCoverage(host, "disk-stalled");
  const slowDetail = `flushes take ${host.policy.slowDiskMs} ms or more`;
  diskFailed(host, disk.readError ?? (disk.silentFor >= diskStall ? stallDetail : slowDetail));
}

/**
 * The peer cannot take over if this host is standalone (`sole`) or was chosen in advance to survive
 * (`elected`). Nor can it if it needs a quorum service (`open`) and reaches none. Both the durable
 * metadata and that being written count, as either may be on the disk. Without a session there is
 * no peer to hand over to: it takes over by timeout, if it can.
 */
function isPeerUnableToTakeOver(host: HostState): boolean {
  const { page, pageNext, pages, session, config } = host;
  // The VM does not depend on this disk.
  if (isDetached(host)) return false;
  if (session.kind !== "open") return true;
  if ([page, pageNext].some(({ right }) => right === "sole" || right === "elected")) return true;
  // The peer may not continue until this host has told it that the quorum service decides again.
  if (pages.some(({ after }) => after.kind === "say-armed")) return true;
  const { right, arbiter } = page;
  if (arbiter === null) return right === "open" && !mayStayArmed(config);
  return right === "open" && !session.peerServices.includes(arbiter.service);
}

/**
 * The host with the working disk tries to become standalone at once (rule P23), if its peer's
 * consent or a quorum service allows that.
 */
export function onPeerDiskDead(host: HostState): void {
  markCoverage(host, "peer-disk-dead");
  if (isDetached(host)) {
    stopWithoutCopy(host, "the peer's disk has failed, and it held the only current copy");
    return;
  }
  alert(host, "peer-disk-dead", "this host will try to continue standalone");
  const right = failoverRightOf(host);
  if (right !== "open" && right !== "elected") return;
  host.suspicion.excludeAsGone("its disk is dead", host.now);
}

/** After a stall this long, the host stops standing in the way of a forced boot on its peer. */
const STALL_LIMIT: Milliseconds = 5_000;

/**
 * After a long stall the host stops serving and connecting, so that an operator can force the peer.
 * A standalone host keeps waiting, since only it has the latest data.
 */
export function isStalledTooLong(host: HostState): boolean {
  const { page, pageNext, disk } = host;
  return disk.silentFor >= STALL_LIMIT && page.right !== "sole" && pageNext.right !== "sole";
}

/** A failed, stalled or slow disk, here or at the peer. */

import { mark } from "../../vm/host.ts";
import { cancelClaim, mayStayArmed } from "../authority/claims.ts";
import { closeSession, reopenSession } from "../session/close.ts";
import { isUpAlink, pathOf } from "../session/paths.ts";
import { sendStream } from "../session/send.ts";
import { stopVm } from "../session/stop-vm.ts";
import { abandonPages } from "../state/commits.ts";
import { alert, peerFlushMs, rightOf } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";

/**
 * A failed disk's page no longer counts. A running VM stays in memory and may continue on the
 * peer's copy.
 */
export function diskFailed(host: HostState, code: string): void {
  if (!host.disk.isGood) return;
  host.disk.fail(code, host.now);
  host.handshake.dropPending();
  abandonPages(host);
  // A pending claim would block the handshake that reports the failure.
  cancelClaim(host, "the disk failed");
  alert(host, "disk-dead", code);
  if (host.vm.kind === "booting") host.vm = { kind: "none" };
  const { session } = host;
  if (session.kind === "open") {
    sendStream(host, session, { kind: "disk-dead" });
    // The peer ignores hellos while it claims. A retry must arrive before it boots the VM.
    host.handshake.capRoundTrip(pathOf(host, session.path)?.roundTrip ?? null);
  }
  reopenSession(host, "the disk failed");
}

/** Fails a stalled, slow or unreadable disk. Only on-time ticks count against it. */
export function watchDisk(host: HostState, counted: number): void {
  host.disk.tick(counted, peerFlushMs(host));
  if (host.disk.unfitFor === 0) {
    host.disk.keep();
    return;
  }
  const { diskStall, silence } = host.config.timing;
  const { disk, vm } = host;
  // If both disks are unfit, the standby fails its own first.
  const lead = vm.kind === "none" ? 0 : silence;
  const silent = `nothing became durable for ${Math.round(disk.silentFor)} ms`;
  // P35: giving up a slow disk for one that is no faster costs the redundancy and gains nothing.
  const isPeerNoFaster = disk.readError === null && disk.outpacedFor < diskStall;
  if (disk.unfitFor < diskStall || isNeeded(host) || isPeerNoFaster) {
    // The lead starts when the peer could take over, which may happen for both hosts at once.
    host.disk.keep();
    const why = isNeeded(host) ? "the peer cannot take over" : "the peer's is no faster";
    const detail = `${silent}; waiting for the disk because ${why}`;
    const limit = diskStall + lead;
    const isFirst = disk.silentFor >= limit && disk.silentFor - counted < limit;
    if (isFirst) alert(host, "disk-stands-still", detail);
    if (isStalledTooLong(host) && isNeeded(host) && host.paths.some(isUpAlink)) {
      stopVm(host, "the disk is stalled");
      // A required hello prevents a new claim, and a pending claim would prevent the hello.
      cancelClaim(host, "the disk is stalled");
      closeSession(host, "the disk is stalled");
      host.handshake.require();
    }
    return;
  }
  if (!host.disk.spare(counted, lead)) return;
  mark(host, "disk-stalled");
  const slow = `flushes take ${host.policy.slowDiskMs} ms or more`;
  diskFailed(host, disk.readError ?? (disk.silentFor >= diskStall ? silent : slow));
}

/**
 * Whether a stalled disk must be kept because the peer could not take over. The stronger of the two
 * pages counts, as either may be on disk. Without a session the peer takes over by timeout.
 */
function isNeeded({ page, pageNext, pages, session, config }: HostState): boolean {
  if (session.kind !== "open") return true;
  if ([page, pageNext].some(({ right }) => right === "sole" || right === "elected")) return true;
  // The peer stays ceded until it receives T5.
  if (pages.some(({ after }) => after.kind === "say-armed")) return true;
  const { right, arbiter } = page;
  if (arbiter === null) return right === "open" && !mayStayArmed(config);
  return right === "open" && !session.peerSeen.includes(arbiter.service);
}

/** P23: the host with the good disk claims. Only a boot has to wait for its promise. */
export function onPeerDiskDead(host: HostState): void {
  mark(host, "peer-disk-dead");
  alert(host, "peer-disk-dead", "this host will try to continue standalone");
  const right = rightOf(host);
  if (right !== "open" && right !== "elected") return;
  host.suspicion.excludeAsGone("its disk is dead", host.now);
}

/** Unit: milliseconds. */
const GIVEN_UP_AFTER = 5_000;

/**
 * After a long stall the host stops serving and connecting, so that an operator can force the peer.
 * A standalone host keeps waiting, since only it has the latest data.
 */
export function isStalledTooLong(host: HostState): boolean {
  const { page, pageNext, disk } = host;
  return disk.silentFor >= GIVEN_UP_AFTER && page.right !== "sole" && pageNext.right !== "sole";
}

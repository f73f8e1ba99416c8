/**
 * Heartbeats between the hosts, and the lease that they carry. The active host sends one on every
 * network path. An acknowledgement renews its lease, and is the peer's promise not to boot the VM
 * meanwhile (state/lease.ts, rules P4 to P6).
 *
 * The host calls `heartbeatIfDue` after every event, and asks `mayAcceptInput` before it gives the
 * VM any input. Rule numbers refer to docs/internals/protocol.
 */

import { sameBoot, type VmBoot } from "../../identity.ts";
import { markCoverage } from "../../vm/host.ts";
import type { BodyOf } from "../contract/frames.ts";
import { persistMetadata } from "../state/commits.ts";
import {
  copyStateOf,
  failoverRightOf,
  hasOwnDisk,
  isHalted,
  isRedirected,
  redirectedHostOf,
} from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import type { OpenSession, PathState } from "../state/session.ts";
import { resetWriteNumbers } from "../storage/writer.ts";
import { closeSession } from "./close.ts";
import { hasLowerName, isPeerRunning, sendUnordered } from "./send.ts";
import { favoursPeer, reachableServices } from "./services.ts";

/** The active host sends the heartbeats. While no VM runs, the host that is to boot it does. */
function isHeartbeatSender(host: HostState, session: OpenSession): boolean {
  if (host.vm.kind !== "none") return true;
  return session.bootHost === host.config.host && !isPeerRunning(session, host);
}

export function heartbeatIfDue(host: HostState): void {
  const { session } = host;
  if (
    session.kind !== "open" ||
    host.now < host.lease.heartbeatAt ||
    !isHeartbeatSender(host, session)
  )
    return;
  sendHeartbeat(host, session);
}

export function sendHeartbeat(host: HostState, session: OpenSession): void {
  const seq = host.lease.beat(host.now);
  const vmBoot = host.vm.kind === "running" ? host.vm.vmBoot : null;
  const seen = reachableServices(host);
  const body = {
    kind: "beat",
    seq,
    vmBoot,
    seen,
    favoursPeer: favoursPeer(host, session),
    flushMs: host.disk.flushMs || undefined,
  } as const;
  session.hasFavouredPeer ||= body.favoursPeer;
  for (const path of host.paths) sendUnordered(host, path, session.id, body);
}

export function onHeartbeat(
  host: HostState,
  session: OpenSession,
  path: PathState,
  beat: BodyOf<"beat">,
): void {
  if (beat.vmBoot !== null && beat.vmBoot.id === session.endedBoot) {
    markCoverage(host, "beat-of-an-ended-boot");
    return;
  }
  if (beat.seq < session.peerHeartbeatSeq) markCoverage(host, "beat-overtaken");
  else applyHeartbeat(host, session, beat);
  if (host.session !== session) return;
  const promised = mayPromise(host, session, beat.vmBoot);
  if (promised) host.lease.promise(host.now);
  sendUnordered(host, path, session.id, {
    kind: "beat-ok",
    seq: beat.seq,
    promised,
    gen: host.page.gen,
    right: failoverRightOf(host),
    vmBoot: host.page.vmBoot,
    intentsEmpty: host.intents.count === 0,
    seen: reachableServices(host),
    lanSilentFor: Math.round(host.lan.silentFor),
    flushMs: host.disk.flushMs || undefined,
  });
}

/** Only the newest heartbeat counts. One from a slower path could name an earlier boot. */
function applyHeartbeat(host: HostState, session: OpenSession, beat: BodyOf<"beat">): void {
  session.peerHeartbeatSeq = beat.seq;
  session.peerServices = beat.seen;
  session.peerFlushMs = beat.flushMs ?? 0;
  session.isFavoured = beat.favoursPeer;
  session.peerBoot = beat.vmBoot;
  if (beat.vmBoot !== null && isFollowing(session)) followBoot(host, beat.vmBoot);
}

/**
 * Whether this copy accepts the writes of the boot that the heartbeats name: it is in sync, or a
 * resync target that has stepped down.
 */
function isFollowing({ verdict, resync }: OpenSession): boolean {
  if (verdict.kind === "in-sync") return true;
  return resync?.side === "target" && resync.phase !== "stopping";
}

/**
 * Whether to give the peer a lease. Only a standby with a healthy, in-sync disk and no pending
 * quorum request does (rule P6). A host that sends heartbeats itself does not, or each would wait
 * for the other.
 */
function mayPromise(host: HostState, session: OpenSession, vmBoot: VmBoot | null): boolean {
  const { verdict } = session;
  if (host.vm.kind !== "none" || host.claim.pending !== null || !host.disk.isGood) return false;
  // This heartbeat may have opened the session, whose verdict has excluded its sender.
  if (host.suspicion.exclusion !== null) return false;
  // If both hosts are configured as preferred, the one with the lower name boots.
  if (vmBoot === null && session.bootHost === host.config.host && hasLowerName(host)) return false;
  if (redirectedHostOf(session) !== undefined)
    return host.page.right === "sole" && sameBoot(host.page.vmBoot, vmBoot);
  return (
    verdict.kind === "in-sync" &&
    verdict.resyncSource === null &&
    host.eligibility.barred === null &&
    copyStateOf(host) === "in-sync"
  );
}

/**
 * Switches the copy to a new boot of the VM. This precedes the boot's first write, because write
 * numbers restart with each boot.
 */
export function followBoot(host: HostState, vmBoot: VmBoot): void {
  if (sameBoot(host.pageNext.vmBoot, vmBoot) || host.vm.kind !== "none") return;
  if (!host.writer.isIdle) {
    markCoverage(host, "boot-amid-writes");
    closeSession(host, "the peer boots anew while writes of its last boot are under way");
    return;
  }
  resetWriteNumbers(host);
  persistMetadata(host, { ...host.pageNext, vmBoot }, { kind: "nothing" });
}

export function onHeartbeatAck(
  host: HostState,
  session: OpenSession,
  path: PathState,
  ack: BodyOf<"beat-ok">,
): void {
  session.peerServices = ack.seen;
  session.peerFlushMs = ack.flushMs ?? 0;
  session.peerLanSilentFor = ack.lanSilentFor;
  session.peerIntentsEmpty = ack.intentsEmpty;
  const sentAt = host.lease.answered(ack.seq, host.now);
  if (sentAt === undefined) {
    markCoverage(host, "beat-ok-late");
    return;
  }
  path.roundTrip = host.now - sentAt;
  if (ack.gen?.id === session.peerGen?.id) session.peerRight = ack.right;
  // The peer has paired too, so it will not boot under its standalone generation (rule P45).
  if (host.vm.kind === "running" && hasOwnDisk(host) && ack.gen?.id === host.page.gen?.id)
    host.vm.redirectGen = null;
  if (!ack.promised || !isAckValid(host, session, ack)) return;
  host.lease.extend(sentAt);
}

function isAckValid(
  host: HostState,
  { verdict, bootHost }: OpenSession,
  ack: BodyOf<"beat-ok">,
): boolean {
  if (isRedirected(host)) return host.vm.kind === "running" && sameBoot(ack.vmBoot, host.vm.vmBoot);
  // After a handover the peer's lease counts, not this host's.
  const isHandedOver = host.vm.kind === "none" && bootHost !== host.config.host;
  return verdict.kind === "in-sync" && !isHandedOver && copyStateOf(host) === "in-sync";
}

/**
 * Whether this host may accept input for its VM now. That depends on its failover right (rule P2).
 * A standalone host (`sole`) needs no lease, nor does one whose peer has agreed not to take over
 * (`elected`). A host that the peer could replace (`open`, `ceded`) does.
 */
export function mayAcceptInput(host: HostState, now: number): boolean {
  if (host.vm.kind !== "running" || isHalted(host)) return false;
  if (!hasOwnDisk(host)) return isRedirected(host) && host.lease.isHeld(now);
  switch (failoverRightOf(host)) {
    case "sole":
      return true;
    case "elected":
      return copyStateOf(host) === "in-sync";
    case "open":
    case "ceded":
      return copyStateOf(host) === "in-sync" && host.lease.isHeld(now);
    case "none":
      return false;
  }
}

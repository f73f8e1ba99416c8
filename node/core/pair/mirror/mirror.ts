/**
 * Synchronous replication of guest writes, like DRBD's protocol C
 * (docs/internals/protocol/storage.md, "Mirroring"). The host calls these functions for its VM's
 * results and for the peer's messages:
 *
 * - The active host queues each write for its own disk and sends it to the standby (`onWrites`).
 * - The standby persists it (`onMirrored`) and replies `wrote` with its checksum
 *   (`onRoundDurable`).
 * - The active host verifies that checksum and completes the write (`onWrote`).
 *
 * In lockstep (Level 3) the standby's own instance of the VM (its machine) produces the same writes
 * itself, so only the replies are sent. An epoch is the writes between two guest flushes.
 */

import { sameBoot } from "../../identity.ts";
import type { GuestWrite, MachineResult } from "../../machine/entry.ts";
import { markCoverage } from "../../vm/host.ts";
import type { BodyOf, ReportedState } from "../contract/frames.ts";
import { closeSession } from "../session/close.ts";
import { sendStream } from "../session/send.ts";
import { isLockstepOn } from "../state/active-lockstep.ts";
import { alert, hasOwnDisk, isHalted, isStandalone, replicationSession } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { blockKey } from "../state/keys.ts";
import type { OpenSession } from "../state/session.ts";
import { clearIdleIntents } from "../storage/bitmaps.ts";
import { completeWrites } from "../storage/complete.ts";
import { enqueue } from "../storage/writer.ts";
import { sendMismatch } from "./divergence.ts";

/**
 * Input waits while this many epochs are incomplete. The input that has queued up then shares a
 * flush.
 */
export const EPOCHS_MAX = 8;
/** Input also waits at this many incomplete writes (16 MiB), for a guest that never flushes. */
export const WRITES_MAX = 4_096;

/** Sends the VM's writes to the disk and the peer in parallel. */
export function onWrites(host: HostState, result: MachineResult): void {
  const { mirror } = host;
  if (result.writes.length > 0) mirror.guestWrote(host.now);
  const session = replicationSession(host);
  const toSend = result.writes.filter((write) => shouldMirror(host, session, write));
  if (host.vm.kind === "running" && isLockstepOn(host.vm)) {
    mirror.awaitPeer(toSend.filter((write) => !isStoredByStandby(host, write)));
  } else {
    mirror.awaitPeer(toSend);
    if (session !== null) sendWrites(host, session, toSend);
  }
  mirror.executed(result);
  if (hasOwnDisk(host)) enqueue(host, result.writes);
  completeWrites(host);
}

/** In lockstep the standby may have stored and acknowledged a write before this machine made it. */
function isStoredByStandby(host: HostState, write: GuestWrite): boolean {
  const outcome = host.mirror.compareWithStandby(write);
  if (outcome === "differs") excludePeer(host, write.number);
  return outcome === "stored";
}

/**
 * A host in sync mirrors every write. A standalone host (`sole`) mirrors only to blocks that its
 * resync target already has. Once the metadata that ends the resync is being written (`pageNext`),
 * it mirrors all writes, since they may complete after that.
 */
function shouldMirror(host: HostState, session: OpenSession | null, write: GuestWrite): boolean {
  if (host.page.right !== "sole") return true;
  if (host.pageNext.right !== "sole") {
    host.writer.markMirrored(write);
    return true;
  }
  const resync = session?.resync;
  if (resync?.side !== "source") return false;
  if (host.dirty.has(write.volume, write.lba)) {
    resync.touch(blockKey(write.volume, write.lba));
    return false;
  }
  host.writer.markMirrored(write);
  return true;
}

function sendWrites(host: HostState, session: OpenSession, writes: readonly GuestWrite[]): void {
  for (const [index, write] of writes.entries()) {
    host.mirror.sent(write);
    const isMoreDue = writes[index + 1]?.epoch === write.epoch;
    sendStream(host, session, { kind: "write", write, isMoreDue });
  }
}

export function onWrote(host: HostState, body: BodyOf<"wrote">): void {
  const { mirror } = host;
  // After a mismatch, acknowledging a later write would also complete the one that differs.
  if (isHalted(host)) return;
  const differing = mirror.firstDifference(body);
  if (differing !== undefined) excludePeer(host, differing);
  else if (mirror.acknowledged(body)) completeWrites(host);
}

/**
 * Excludes a peer that stored different data. Resending would reorder writes to the block, and a
 * later `wrote` would complete the write unverified.
 */
function excludePeer(host: HostState, number: number): void {
  const { vm } = host;
  if (isHalted(host)) return;
  markCoverage(host, "sums-differ");
  alert(host, "sums-differ", `write ${number} is stored differently at the peer`);
  const isInLockstep = vm.kind === "running" && isLockstepOn(vm);
  if (isInLockstep && sendMismatch(host, vm, `in write ${number}`)) return;
  host.mirror.storedDifferently(number);
  if (isStandalone(host)) {
    closeSession(host, "the target stored something else");
    return;
  }
  // If the hosts reconnect instead, the peer's applied count would hide the bad write.
  host.mismatch.setPeerCopy("wrong");
  host.suspicion.exclude("it stored something else", host.now);
}

/** The last write of the running VM that the peer reports as durable. */
export function lastWriteAtPeer(host: HostState, peer: ReportedState): number {
  const { vm } = host;
  return vm.kind === "running" && sameBoot(peer.vmBoot, vm.vmBoot) ? peer.applied : 0;
}

/**
 * Resends writes after `lastAtPeer` in a new session. Within an epoch only a block's last version
 * is sent (rule P17), since a power failure could leave an older one on top.
 */
export function resend(host: HostState, session: OpenSession, lastAtPeer: number): void {
  const { mirror, vm } = host;
  if (vm.kind !== "running") return;
  mirror.resume(lastAtPeer);
  const newest = new Map<string, number>();
  for (const { epoch, volume, lba, number } of mirror.unacked) {
    newest.set(`${epoch}/${volume}/${lba}`, number);
  }
  const toSend = mirror.unacked.filter(
    ({ epoch, volume, lba, number }) => newest.get(`${epoch}/${volume}/${lba}`) === number,
  );
  if (toSend.length > 0) markCoverage(host, "writes-sent-again");
  sendWrites(host, session, toSend);
  completeWrites(host);
}

/** The standby queues a mirrored write for its disk. */
export function onMirrored(host: HostState, { write, isMoreDue }: BodyOf<"write">): void {
  const session = replicationSession(host);
  if (
    session === null ||
    host.vm.kind !== "none" ||
    !host.disk.isGood ||
    host.pageNext.vmBoot === null
  ) {
    markCoverage(host, "write-not-taken");
    closeSession(host, "a write came that this host cannot take");
    return;
  }
  host.writer.expectMirrored(write, isMoreDue ? session.id : null, host.now);
  enqueue(host, [write]);
}

/**
 * These writes are durable here. The active host completes them, and the standby acknowledges them.
 */
export function onRoundDurable(host: HostState, writes: readonly GuestWrite[]): void {
  if (writes.length === 0) return;
  if (host.vm.kind === "running") completeWrites(host);
  else sendWrote(host, writes);
}

function sendWrote(host: HostState, writes: readonly GuestWrite[]): void {
  const session = replicationSession(host);
  if (session === null) return;
  sendStream(host, session, {
    kind: "wrote",
    upTo: host.writer.durable,
    sums: writes.map(({ number, sum }) => [number, sum] as const),
  });
}

/** At intervals, tells the peer which writes are complete and clears idle write-intent bits. */
export function maintainIntents(host: HostState): void {
  if (!host.mirror.takeIntentSweep(host.now)) return;
  sendCleanTo(host);
  clearIdleIntents(host, host.config.timing.intentWarm);
}

/** Tells the standby that all writes up to a number are durable on both hosts. */
export function sendCleanTo(host: HostState): void {
  const session = replicationSession(host);
  if (host.vm.kind !== "running" || session === null) return;
  const number = host.mirror.takeClean();
  if (number !== null) sendStream(host, session, { kind: "clean-to", number });
}

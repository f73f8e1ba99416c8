/**
 * The mirror between two hosts: what the active host sends, what the peer answers, and when a write
 * is complete.
 */

import { sameBoot } from "../../identity.ts";
import type { GuestWrite, MachineResult } from "../../machine/entry.ts";
import type { Milliseconds } from "../../units.ts";
import { mark } from "../../vm/host.ts";
import type { HelloView, PeerBody } from "../contract/frames.ts";
import { closeSession } from "../session/close.ts";
import { sendStream } from "../session/send.ts";
import { flowSession, isHalted, note } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { blockKey } from "../state/keys.ts";
import { isLockstepOn } from "../state/lockstep.ts";
import { touch } from "../state/resync.ts";
import type { OpenSession } from "../state/session.ts";
import { settle } from "../storage/complete.ts";
import { isDirty, isStandalone } from "../storage/dirty.ts";
import { clearIdleIntents } from "../storage/intents.ts";
import { enqueue } from "../storage/writer.ts";
import { sendMismatch } from "./divergence.ts";

/** Incomplete epochs at most: beyond it input waits, and the next batch shares one flush. */
export const EPOCHS_MAX = 8;
/** Incomplete writes at most, for a guest that does not flush them: 16 MiB. */
export const WRITES_MAX = 4_096;
const TIDY_EVERY: Milliseconds = 250;

/**
 * Sends the VM's writes to the disk and the peer in parallel. In lockstep the standby makes its
 * own.
 */
export function takeWrites(host: HostState, result: MachineResult): void {
  const { mirror } = host;
  if (result.writes.length > 0) mirror.wroteAt = host.now;
  const session = flowSession(host);
  const due = result.writes.filter((write) => isMirrored(host, session, write));
  if (host.vm.kind === "running" && isLockstepOn(host.vm)) {
    mirror.unacked.push(...due.filter((write) => !isAnswered(host, write)));
  } else {
    mirror.unacked.push(...due);
    if (session !== null) sendWrites(host, session, due);
  }
  noteWrites(host, result);
  if (host.disk.isGood) enqueue(host, result.writes);
  settle(host);
}

/**
 * In lockstep the standby may have made and stored a write before this host's machine has made it.
 */
function isAnswered(host: HostState, { number, sum }: GuestWrite): boolean {
  const { sums, peerDurable } = host.mirror;
  const told = sums.get(number);
  if (told !== undefined && told !== sum) {
    giveUpPeer(host, number);
    return false;
  }
  if (number > peerDurable) sums.set(number, sum);
  else sums.delete(number);
  return number <= peerDurable;
}

/** Numbers of the last write, and of the last one before each flush. */
export function noteWrites({ mirror }: HostState, { writes, flushes }: MachineResult): void {
  const before = mirror.lastWrite;
  mirror.lastWrite = writes.at(-1)?.number ?? before;
  for (let flush = mirror.flushes + 1; flush <= flushes; flush += 1) {
    const inside = writes.findLast(({ epoch }) => epoch <= flush);
    mirror.flushEnds.push({ flush, upTo: inside?.number ?? before });
  }
  mirror.flushes = flushes;
}

/**
 * A standalone host mirrors only writes to blocks that its resync target already has. Once the page
 * that ends the resync is in flight it mirrors all, since they may complete after that page.
 */
function isMirrored(host: HostState, session: OpenSession | null, write: GuestWrite): boolean {
  if (host.page.right !== "sole") return true;
  if (host.pageNext.right !== "sole") {
    host.mirror.writer.mirrored.add(write.number);
    return true;
  }
  const resync = session?.resync;
  if (resync?.side !== "source") return false;
  if (isDirty(host, write.volume, write.lba)) {
    touch(resync, blockKey(write.volume, write.lba));
    return false;
  }
  host.mirror.writer.mirrored.add(write.number);
  return true;
}

function sendWrites(host: HostState, session: OpenSession, writes: readonly GuestWrite[]): void {
  for (const [index, write] of writes.entries()) {
    host.mirror.sums.set(write.number, write.sum);
    const isMoreDue = writes[index + 1]?.epoch === write.epoch;
    sendStream(host, session, { kind: "write", write, isMoreDue });
  }
}

export function takeWrote(host: HostState, body: PeerBody & { kind: "wrote" }): void {
  const { mirror } = host;
  // A later number would complete the write that differs.
  if (isHalted(host)) return;
  for (const [number, sum] of body.sums) {
    const expected = mirror.sums.get(number);
    if (expected === undefined || expected === sum) continue;
    giveUpPeer(host, number);
    return;
  }
  for (const [number, sum] of body.sums) {
    if (number > mirror.lastWrite) mirror.sums.set(number, sum);
    else mirror.sums.delete(number);
  }
  if (body.upTo >= mirror.differsFrom) mirror.differsFrom = Number.POSITIVE_INFINITY;
  if (body.upTo <= mirror.peerDurable) return;
  mirror.peerDurable = body.upTo;
  const rest = mirror.unacked.findIndex(({ number }) => number > body.upTo);
  mirror.unacked = rest === -1 ? [] : mirror.unacked.slice(rest);
  settle(host);
}

/**
 * Excludes a peer that stored different data. Resending would reorder writes to the block, and a
 * later `wrote` would complete the write unverified.
 */
function giveUpPeer(host: HostState, number: number): void {
  const { vm } = host;
  if (isHalted(host)) return;
  mark(host, "sums-differ");
  note(host, {
    what: "alert",
    code: "sums-differ",
    detail: `write ${number} is stored differently at the peer`,
  });
  const isLocked = vm.kind === "running" && isLockstepOn(vm);
  if (isLocked && sendMismatch(host, vm, `in write ${number}`)) return;
  const { mirror } = host;
  mirror.differsFrom = Math.min(mirror.differsFrom, number);
  // A standby in lockstep may have answered before this host's machine made the write.
  mirror.peerDurable = Math.min(mirror.peerDurable, number - 1);
  if (isStandalone(host)) {
    closeSession(host, "the target stored something else");
    return;
  }
  // If the hosts reconnect instead, the peer's applied count would hide the bad write.
  host.mismatch.rateCopy("wrong");
  host.suspicion.exclude("it stored something else", host.now);
}

/** The last write of the running VM that the peer reports as durable. */
export function appliedOf(host: HostState, peer: HelloView): number {
  const { vm } = host;
  return vm.kind === "running" && sameBoot(peer.vmBoot, vm.vmBoot) ? peer.applied : 0;
}

/**
 * Resends writes after `stated` in a new session. Within an epoch only a block's last version is
 * sent (P17), since a power failure could leave an older one on top.
 */
export function resend(host: HostState, session: OpenSession, stated: number): void {
  const { mirror, vm } = host;
  if (vm.kind !== "running") return;
  // Writes that the standby's machine made ahead of this one will be sent again.
  const believed = Math.min(stated, mirror.differsFrom - 1);
  mirror.peerDurable = Math.min(Math.max(mirror.peerDurable, believed), mirror.lastWrite);
  mirror.unacked = mirror.unacked.filter(({ number }) => number > mirror.peerDurable);
  mirror.sums.clear();
  mirror.cleanSent = 0;
  const newest = new Map<string, number>();
  for (const { epoch, volume, lba, number } of mirror.unacked) {
    newest.set(`${epoch}/${volume}/${lba}`, number);
  }
  const due = mirror.unacked.filter(
    ({ epoch, volume, lba, number }) => newest.get(`${epoch}/${volume}/${lba}`) === number,
  );
  if (due.length > 0) mark(host, "writes-sent-again");
  sendWrites(host, session, due);
  settle(host);
}

/** The standby takes a mirrored write onto its disk. */
export function takeMirrored(
  host: HostState,
  { write, isMoreDue }: PeerBody & { kind: "write" },
): void {
  const session = flowSession(host);
  if (
    session === null ||
    host.vm.kind !== "none" ||
    !host.disk.isGood ||
    host.pageNext.vmBoot === null
  ) {
    mark(host, "write-not-taken");
    closeSession(host, "a write came that this host cannot take");
    return;
  }
  const { writer } = host.mirror;
  if (writer.queue.length === 0) writer.partSince = host.now;
  writer.moreDueFrom = isMoreDue ? session.id : null;
  // A write that this host's machine already made counts only once it is stored again.
  writer.durable = Math.min(writer.durable, write.number - 1);
  enqueue(host, [write]);
}

/** A round of this host's copy is durable. */
export function roundSettled(host: HostState, writes: readonly GuestWrite[]): void {
  if (writes.length === 0) return;
  if (host.vm.kind === "running") settle(host);
  else sendWrote(host, writes);
}

function sendWrote(host: HostState, writes: readonly GuestWrite[]): void {
  const session = flowSession(host);
  if (session === null) return;
  sendStream(host, session, {
    kind: "wrote",
    upTo: host.mirror.writer.durable,
    sums: writes.map(({ number, sum }) => [number, sum] as const),
  });
}

/** Tells the peer which writes are complete, and clears idle intents (P16). */
export function tidyIntents(host: HostState): void {
  if (host.now - host.mirror.tidyAt < TIDY_EVERY) return;
  host.mirror.tidyAt = host.now;
  sendClean(host);
  clearIdleIntents(host, host.config.timing.intentWarm);
}

/** Tells the standby that all writes up to a number are durable on both hosts. */
export function sendClean(host: HostState): void {
  const { mirror } = host;
  const session = flowSession(host);
  if (host.vm.kind !== "running" || session === null || mirror.completed <= mirror.cleanSent)
    return;
  mirror.cleanSent = mirror.completed;
  sendStream(host, session, { kind: "clean-to", number: mirror.completed });
}

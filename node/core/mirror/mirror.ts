/** The mirror between two hosts: what the runner sends, what the peer answers, and when a write is complete. */
import { barPeer, flowSession, isStopped, mark, note } from "../host/context.ts";
import type { HostState, OpenSession } from "../host/state.ts";
import { sameBoot } from "../identity.ts";
import { sayMismatch } from "../lockstep/mismatch.ts";
import { isLockstepOn } from "../lockstep/state.ts";
import type { GuestWrite, MachineResult } from "../machine/entry.ts";
import { closeSession } from "../pair/close.ts";
import type { HelloView, PeerBody } from "../pair/frames.ts";
import { sendStream } from "../pair/send.ts";
import { touch } from "../resync/source.ts";
import { settle } from "./complete.ts";
import { isAlone, isDirty } from "./dirty.ts";
import { clearIdleIntents } from "./intents.ts";
import { blockKey } from "./keys.ts";
import { enqueue } from "./writer.ts";

/** Incomplete epochs at most: beyond it input waits, and the next batch shares one flush. */
export const EPOCHS_MAX = 8;
/** Incomplete writes at most, for a guest that does not flush them: 16 MiB. */
export const WRITES_MAX = 4_096;

/** The runner's new writes: onto its own disk and to the peer, in parallel. In lockstep the peer's machine makes its own. */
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
  if (host.isDiskGood) enqueue(host, result.writes);
  settle(host);
}

/** In lockstep the standby may have made and stored a write before this host's machine has made it. */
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
 * A host that is alone sends what goes to blocks that its target holds; any other sends everything, now or when the peer is back. One whose page says on
 * its way to the disk that it is not alone any more counts as the other kind: the write may be durable after that page, and the session may be gone.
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
  if (isStopped(host)) return;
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
 * The peer stored something else: it counts as lost at once. To send the write again would put it behind newer ones of the same block, and a
 * later `wrote` would complete it unproven.
 */
function giveUpPeer(host: HostState, number: number): void {
  const { vm } = host;
  if (isStopped(host)) return;
  mark(host, "sums-differ");
  note(host, {
    what: "alert",
    code: "sums-differ",
    detail: `write ${number} is stored differently at the peer`,
  });
  const isLocked = vm.kind === "running" && isLockstepOn(vm);
  if (isLocked && sayMismatch(host, vm, `in write ${number}`)) return;
  const { mirror } = host;
  mirror.differsFrom = Math.min(mirror.differsFrom, number);
  // A standby in lockstep may have answered before this host's machine made the write.
  mirror.peerDurable = Math.min(mirror.peerDurable, number - 1);
  if (isAlone(host)) {
    closeSession(host, "the target stored something else");
    return;
  }
  // If this host cannot go alone they meet again, and what the peer says it has applied covers that very write.
  host.peerCopy = "wrong";
  barPeer(host, "it stored something else");
}

/** What a hello says of the writes of the VM in memory here. */
export function appliedOf(host: HostState, peer: HelloView): number {
  const { vm } = host;
  return vm.kind === "running" && sameBoot(peer.vmBoot, vm.vmBoot) ? peer.applied : 0;
}

/**
 * On a new session at par the runner sends again what the peer may lack: epoch by epoch, of each block only the last version inside an
 * epoch (P17). `stated`: up to here the peer says that it has them. An older version sent after a newer one has landed, with the power failing in between, would undo the newer one.
 */
export function resend(host: HostState, session: OpenSession, stated: number): void {
  const { mirror, vm } = host;
  if (vm.kind !== "running") return;
  // What its machine made ahead of this one is made here yet, and then sent.
  const believed = Math.min(stated, mirror.differsFrom - 1);
  mirror.peerDurable = Math.min(Math.max(mirror.peerDurable, believed), mirror.lastWrite);
  mirror.unacked = mirror.unacked.filter(({ number }) => number > mirror.peerDurable);
  mirror.sums.clear();
  mirror.cleanSaid = 0;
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
    !host.isDiskGood ||
    host.pageNext.vmBoot === null
  ) {
    mark(host, "write-not-taken");
    closeSession(host, "a write came that this host cannot take");
    return;
  }
  const { writer } = host.mirror;
  if (writer.queue.length === 0) writer.partSince = host.now;
  writer.moreDueFrom = isMoreDue ? session.id : null;
  // It comes again if this host's machine had made it ahead of the runner's: until it is stored anew it counts as not stored.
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

/** Says how far both copies are equal, and clears what is idle (P16). */
export function tidyIntents(host: HostState): void {
  sayClean(host);
  clearIdleIntents(host, host.config.timing.intentWarm);
}

/** The runner's word that every write up to here is durable on both. */
export function sayClean(host: HostState): void {
  const { mirror } = host;
  const session = flowSession(host);
  if (host.vm.kind !== "running" || session === null || mirror.completed <= mirror.cleanSaid)
    return;
  mirror.cleanSaid = mirror.completed;
  sendStream(host, session, { kind: "clean-to", number: mirror.completed });
}

/**
 * Answers the reads of a guest that reads its volume as it runs (rules P37 to P39). Each block
 * comes from a pending write, else from this host's disk, else from the peer.
 *
 * A write that is made while a read waits answers that part of the read. So the checksum that a
 * missing block must have never changes. Rule numbers refer to docs/internals/protocol.
 */
import { sameBoot } from "../../identity.ts";
import type { GuestWrite } from "../../machine/entry.ts";
import { markCoverage } from "../../vm/host.ts";
import type { EventOf } from "../contract/contract.ts";
import type { BodyOf } from "../contract/frames.ts";
import { diskFailed } from "../health/failed-disk.ts";
import { requestRepairs } from "../health/scrub.ts";
import { backOff } from "../session/close.ts";
import { countFetched, fetchBlocks, fetchSession } from "../session/fetch.ts";
import { stopWithoutCopy } from "../session/stop-vm.ts";
import { emit, hasOwnDisk, isStandalone } from "../state/context.ts";
import { GuestRead } from "../state/guest-read.ts";
import type { HostState } from "../state/host-state.ts";
import type { OpenSession } from "../state/session.ts";
import type { RunningVm } from "../state/vm.ts";
import { expectedSum, recordSums } from "../storage/detach.ts";

export function onGuestRead(host: HostState, { vmBoot, request }: EventOf<"guest-read">): void {
  const { vm } = host;
  if (vm.kind !== "running" || !sameBoot(vm.vmBoot, vmBoot)) return;
  const read = new GuestRead(request);
  vm.reads.set(request.id, read);
  offerPendingWrites(host, vm, read);
  if (read.isComplete || !hasOwnDisk(host)) return;
  read.isOnDisk = true;
  emit(host, { kind: "read-range", request });
}

/** Offers the writes that either disk may lack. */
function offerPendingWrites(host: HostState, vm: RunningVm, read: GuestRead): void {
  const { mirror, writer } = host;
  for (const write of mirror.unacked) {
    // A later write to the block may be complete already, if a resync did not mirror it.
    if (read.covers(write) && write.sum === expectedSum(host, vm, write.volume, write.lba))
      read.offer(write);
  }
  if (!hasOwnDisk(host)) return;
  for (const write of writer.round?.writes ?? []) read.offer(write);
  for (const write of writer.queued) read.offer(write);
}

/** Call this with every write of the running VM. */
export function showWrites(vm: RunningVm, writes: readonly GuestWrite[]): void {
  recordSums(vm, writes);
  for (const read of vm.reads.values()) {
    for (const write of writes) read.offer(write);
  }
}

export function onRangeRead(host: HostState, { id, result }: EventOf<"range-read">): void {
  const read = host.vm.kind === "running" ? host.vm.reads.get(id) : undefined;
  if (read === undefined || !read.isOnDisk) return;
  read.isOnDisk = false;
  if ("error" in result) {
    read.diskError = result.error;
    host.disk.readBack(result.error);
    return;
  }
  const { bytes, corrupt } = result;
  read.takeStored(
    bytes,
    corrupt.map(({ lba }) => lba),
  );
  if (corrupt.length > 0) requestRepairs(host, read.request.volume, corrupt, "a read");
}

export function onBlockFetched(
  host: HostState,
  session: OpenSession,
  { volume, lba, block }: BodyOf<"fetched">,
): void {
  const { vm } = host;
  const isLastReply = countFetched(session, volume, lba);
  if (vm.kind !== "running") return;
  for (const read of vm.reads.values()) {
    if (read.fetchedIn !== session.id || !read.lacks({ volume, lba })) continue;
    if (block?.sum === expectedSum(host, vm, volume, lba)) read.offer({ volume, ...block });
    else if (isLastReply) {
      giveUp(host, read, lba, `the peer's copy is ${block === null ? "corrupt" : "out of date"}`);
      return;
    }
  }
}

/** Replies to the reads that are complete, and asks the peer for what the others lack. */
export function answerReadsIfDue(host: HostState): void {
  const { vm } = host;
  if (vm.kind !== "running" || vm.reads.size === 0) return;
  for (const [id, read] of vm.reads) {
    if (read.isComplete) {
      vm.reads.delete(id);
      emit(host, { kind: "guest-data", id, bytes: read.assemble() });
    } else if (!read.isOnDisk) askPeer(host, read);
    if (host.vm !== vm) return;
  }
}

/** Without a session, a paired host waits: it soon reconnects, goes standalone or is replaced. */
function askPeer(host: HostState, read: GuestRead): void {
  const session = fetchSession(host);
  if (session === null) {
    if (isStandalone(host)) giveUp(host, read, read.missing()[0] ?? 0, "this host is standalone");
    return;
  }
  if (read.fetchedIn === session.id) return;
  markCoverage(host, "read-from-peer");
  read.fetchedIn = session.id;
  fetchBlocks(host, session, read.request.volume, read.missing());
}

function giveUp(host: HostState, read: GuestRead, lba: number, whyNotPeer: string): void {
  const { diskError, request } = read;
  const isCorrupt = hasOwnDisk(host) && diskError === null;
  const here = isCorrupt ? "is corrupt on" : "cannot be read from";
  stopWithoutCopy(host, `block ${request.volume}/${lba} ${here} this disk, and ${whyNotPeer}`);
  if (diskError !== null) diskFailed(host, diskError);
  else if (isCorrupt) backOff(host, "bad-block");
}

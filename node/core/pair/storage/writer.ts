/**
 * Persists guest writes on this host's disk, in rounds. A round is a batch of queued writes with no
 * guest flush between them. It takes up to two commits: first any missing bits of the write-intent
 * log, then the blocks. Only one round is in flight, which keeps the order that the guest's flushes
 * require.
 *
 * mirror/mirror.ts calls `enqueue` on both hosts. The host calls `onRoundCommitted` after each
 * commit of a round, which starts the next.
 */

import type { DiskOp } from "../../disk/ops.ts";
import { invariant } from "../../invariant.ts";
import type { GuestWrite } from "../../machine/entry.ts";
import { commit } from "../state/commits.ts";
import { isStandalone } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { blockKey } from "../state/keys.ts";
import { evictIntentsIfFull } from "./bitmaps.ts";

export function enqueue(host: HostState, writes: readonly GuestWrite[]): void {
  host.writer.add(writes);
  host.intents.keep(writes, host.now);
  startRoundIfDue(host);
}

/** Call this before a new boot, which numbers its writes from 1. */
export function resetWriteNumbers(host: HostState): void {
  const { writer } = host;
  invariant(writer.isIdle, "a boot begins with no write of an older one under way");
  writer.startFrom(0);
  writer.forgetMirrored();
  host.mirror.newBoot();
  host.intents.forgetNumbers(isStandalone(host));
}

/**
 * A block is written only after its intent bit is durable, so a crash leaves no unmarked
 * difference.
 */
export function startRoundIfDue(host: HostState): void {
  const { writer } = host;
  if (writer.round !== null || writer.isIdle || writer.isHeld || !host.disk.isGood) return;
  if (host.isMoreDue || isEpochPartial(host)) return;
  const writes = writer.takeRound();
  const intentOps = host.intents.register(writes, host.now);
  if (intentOps.length === 0) {
    commitBlocks(host, writes);
    return;
  }
  const ops = [...evictIntentsIfFull(host), ...intentOps];
  const token = commit(host, ops, { kind: "round" });
  writer.submitted({ phase: "intents", token, writes });
}

/**
 * An epoch is the writes between two guest flushes. The standby waits for the rest of one to save a
 * flush, but not so long that the active host times out.
 */
function isEpochPartial({ writer, session, now, config }: HostState): boolean {
  return (
    session.kind === "open" && writer.isEpochPartial(session.id, config.timing.silence / 4, now)
  );
}

function commitBlocks(host: HostState, writes: readonly GuestWrite[]): void {
  const { writer, checksums } = host;
  const boot = host.pageNext.vmBoot;
  invariant(boot !== null, "a copy knows the boot whose writes it takes");
  const ops: DiskOp[] = [...dirtyOps(host, writes)];
  for (const { volume, lba, data, sum } of writes) {
    checksums.set(volume, lba, sum);
    ops.push({ op: "block", volume, lba, data, sum });
  }
  ops.push({ op: "applied", boot: boot.id, number: writer.durable });
  const token = commit(host, ops, { kind: "round" });
  writer.submitted({ phase: "data", token, writes });
}

/**
 * While this host is standalone (`sole`), or becoming so, the dirty bit of a write that the peer
 * does not get goes into the same flush as its data.
 */
function dirtyOps(host: HostState, writes: readonly GuestWrite[]): readonly DiskOp[] {
  if (host.page.right !== "sole" && host.pageNext.right !== "sole") return [];
  copyBack(host, writes);
  return host.dirty.addWrites(host.writer.unmirrored(writes));
}

/** The writes of a guest on a resync's target reach that host's disk only through the copy. */
function copyBack({ session, dirty }: HostState, writes: readonly GuestWrite[]): void {
  const resync = session.kind === "open" ? session.resync : null;
  if (resync?.side !== "source" || resync.pace === null) return;
  for (const write of writes) {
    if (dirty.has(write.volume, write.lba)) resync.touch(blockKey(write.volume, write.lba));
    else resync.dirtied(write);
  }
}

/** Returns the writes that are now durable: none after the commit of the intent bits. */
export function onRoundCommitted(host: HostState, token: number): readonly GuestWrite[] {
  const { phase, writes } = host.writer.committed(token);
  if (phase === "intents") {
    commitBlocks(host, writes);
    return [];
  }
  startRoundIfDue(host);
  return writes;
}

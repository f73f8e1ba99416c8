/** Submits the rounds of the write queue to the disk. */

import type { DiskOp } from "../../disk/ops.ts";
import { invariant } from "../../invariant.ts";
import type { GuestWrite } from "../../machine/entry.ts";
import { commit } from "../state/commits.ts";
import { isStandalone } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { makeRoom } from "./bitmaps.ts";

export function enqueue(host: HostState, writes: readonly GuestWrite[]): void {
  host.writer.add(writes);
  host.intents.keep(writes, host.now);
  startRoundIfDue(host);
}

/** A new boot counts its writes from 1. */
export function resetWriteNumbers(host: HostState): void {
  const { writer } = host;
  invariant(writer.isIdle, "a boot begins with no write of an older one under way");
  writer.startFrom(0);
  writer.forgetMirrored();
  host.mirror.newBoot();
  host.intents.forgetNumbers(isStandalone(host));
}

/** Intent bits are durable before their blocks are written (P1). */
export function startRoundIfDue(host: HostState): void {
  const { writer } = host;
  if (writer.round !== null || writer.isIdle || writer.isHeld || !host.disk.isGood) return;
  if (host.isMoreDue || isEpochPartial(host)) return;
  const writes = writer.takeRound();
  const cold = host.intents.register(writes, host.now);
  if (cold.length === 0) {
    startData(host, writes);
    return;
  }
  const ops = [...makeRoom(host), ...cold];
  const token = commit(host, ops, { kind: "round" });
  writer.submitted({ phase: "intents", token, writes });
}

/** Waits for the rest of an epoch to save a flush, but not so long that the peer times out. */
function isEpochPartial({ writer, session, now, config }: HostState): boolean {
  return (
    session.kind === "open" && writer.isEpochPartial(session.id, config.timing.silence / 4, now)
  );
}

function startData(host: HostState, writes: readonly GuestWrite[]): void {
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
 * While this host is standalone, or becoming so, the dirty bit of a write that the peer does not
 * get goes into the same flush as its data.
 */
function dirtyOps(host: HostState, writes: readonly GuestWrite[]): readonly DiskOp[] {
  if (host.page.right !== "sole" && host.pageNext.right !== "sole") return [];
  return host.dirty.addWrites(host.writer.unmirrored(writes));
}

/** A commit of the round in flight ended. Returns the writes that are now durable. */
export function onRoundCommitted(host: HostState, token: number): readonly GuestWrite[] {
  const { phase, writes } = host.writer.committed(token);
  if (phase === "intents") {
    startData(host, writes);
    return [];
  }
  startRoundIfDue(host);
  return writes;
}

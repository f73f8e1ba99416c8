/**
 * Decides when the bits of a host's two bitmaps may be cleared, and commits that.
 *
 * - The write-intent log has a bit for each extent (64 blocks) with recent writes. After a crash,
 *   the copies can differ only there.
 * - The dirty map has a bit for each block that the peer lacks while this host is standalone.
 *
 * The writer, the mirror and the resync call these functions. Those that return ops leave the
 * commit to the caller. Rule numbers refer to docs/internals/protocol.
 */

import type { DiskOp } from "../../disk/ops.ts";
import type { Milliseconds } from "../../units.ts";
import { markCoverage } from "../../vm/host.ts";
import { commit } from "../state/commits.ts";
import { isStandalone } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";

/**
 * Marks every extent in which the copies may differ as dirty. Intent bits that were found at start
 * can then expire like any other.
 */
export function markIntentsDirty({ intents, dirty }: HostState): DiskOp[] {
  const ops = [...intents.byVolume()].flatMap(([volume, set]) => dirty.addExtents(volume, set));
  intents.assignUnknown(0);
  return [...ops, ...dirty.addSuspects()];
}

/**
 * Clears idle intent bits early once the log holds too many, which bounds a resync after a crash.
 */
export function evictIntentsIfFull(host: HostState): readonly DiskOp[] {
  if (!host.intents.isOverfull) return [];
  markCoverage(host, "intents-full");
  return host.intents.clearIdle(lastReplicatedWrite(host), 0, host.now);
}

/**
 * Writes up to this number are durable on every copy in use, so their intent bits may be cleared
 * (rule P16). A standby learns the number from the active host's `clean-to` message.
 */
function lastReplicatedWrite(host: HostState): number {
  if (host.vm.kind === "running") return host.mirror.completed;
  return isStandalone(host) ? host.writer.durable : host.mirror.cleanTo;
}

/** Extents written within `idleFor` keep their bit. */
export function clearIdleIntents(host: HostState, idleFor: Milliseconds): void {
  // Without its bit, a torn block would count as corrupt after the next start.
  if (host.corrupt.torn.count > 0) return;
  commitIfAny(host, host.intents.clearIdle(lastReplicatedWrite(host), idleFor, host.now));
}

/** Only for copies that are known to be equal. */
export function clearAllIntents(host: HostState): void {
  commitIfAny(host, host.intents.clearAll());
}

/** Only for copies that are known to be equal. */
export function clearDirty(host: HostState): void {
  commitIfAny(host, host.dirty.clearAll());
}

function commitIfAny(host: HostState, ops: readonly DiskOp[]): void {
  if (ops.length > 0) commit(host, ops, { kind: "clear" });
}

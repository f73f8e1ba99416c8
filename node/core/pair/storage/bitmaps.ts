/** Decides when bits of the intent log and the dirty map are cleared, and commits that. */

import type { DiskOp } from "../../disk/ops.ts";
import type { Milliseconds } from "../../units.ts";
import { mark } from "../../vm/host.ts";
import { commit } from "../state/commits.ts";
import { isStandalone } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";

/** Marks all intent and suspect extents dirty. Intents found at start can then expire normally. */
export function markIntentsDirty({ intents, dirty }: HostState): DiskOp[] {
  const ops = [...intents.byVolume()].flatMap(([volume, set]) => dirty.addExtents(volume, set));
  intents.numberUnknown(0);
  return [...ops, ...dirty.addSuspects()];
}

export function makeRoom(host: HostState): readonly DiskOp[] {
  if (!host.intents.isOverfull) return [];
  mark(host, "intents-full");
  return host.intents.clearIdle(clearableTo(host), 0, host.now);
}

/**
 * Writes up to this number are durable on every copy that counts (P16). A standby relies on the
 * active host's `clean-to`.
 */
function clearableTo(host: HostState): number {
  if (host.vm.kind === "running") return host.mirror.completed;
  return isStandalone(host) ? host.writer.durable : host.mirror.cleanTo;
}

/** Extents written within `warmFor` keep their bit. */
export function clearIdleIntents(host: HostState, warmFor: Milliseconds): void {
  // Without its bit, a torn block would count as corrupt after the next start.
  if (host.corrupt.torn.count > 0) return;
  commitAny(host, host.intents.clearIdle(clearableTo(host), warmFor, host.now));
}

/** Only for copies that are known to be equal. */
export function clearAllIntents(host: HostState): void {
  commitAny(host, host.intents.clearAll());
}

/** Only for copies that are known to be equal. */
export function clearDirty(host: HostState): void {
  commitAny(host, host.dirty.clearAll());
}

function commitAny(host: HostState, ops: readonly DiskOp[]): void {
  if (ops.length > 0) commit(host, ops, { kind: "clear" });
}

/** The topology field `dr`, and the settings that it cannot be combined with. */

import * as v from "valibot";
import type { ClusterSpec } from "../../harness/rig/rig.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { duration } from "../../harness/support/input/quantities.ts";
import { hasCapability } from "../../harness/systems/registry.ts";

/** A connection's handshake takes two round trips and must end within a second. */
export const DR_RTT_MAX_MS = 400;
/** 500 MiB. The journal is as large as the volume, and a VM's volumes may total 1 GiB. */
const VOLUME_BLOCKS_MAX = 128_000;

export const drEntries = {
  /** Adds a recovery site at this round trip. */
  dr: v.optional(duration({ max: DR_RTT_MAX_MS, fractions: true })),
};

/** @throws HarnessError BAD_SCENARIO */
export function admitDr(spec: ClusterSpec): void {
  const need = spec.dr === undefined ? null : unmetNeed(spec);
  if (need === null) return;
  throw new HarnessError("BAD_SCENARIO", `a recovery site (dr) needs ${need}`, {
    hint: "See the limits in docs/guides/disaster-recovery.md.",
  });
}

function unmetNeed({ system, vms = [], peerLoss, volumeBlocks }: ClusterSpec): string | null {
  if (!hasCapability({ system }, "pair")) return "a pair at Level 2 or 3";
  if (vms.length > 1) return `a cluster with one VM, not ${vms.length}`;
  if (peerLoss === "continue") return "peerLoss: preferred, because it cannot follow a split brain";
  return volumeBlocks > VOLUME_BLOCKS_MAX ? `volumeBlocks of at most ${VOLUME_BLOCKS_MAX}` : null;
}

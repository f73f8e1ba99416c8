/** What a recovery site adds to a pair's cluster, on every bed. */

import type { DrConfig } from "../../../../node/core/dr/contract/messages.ts";
import { RECOVERY_HOST } from "../../../record/dr.ts";
import type { ClusterSpec } from "../../../rig/spec.ts";
import type { Topology } from "../../../rig/system.ts";

type Spec = Pick<ClusterSpec, "dr">;

export function drConfigOf({ dr }: Spec, host: string): { readonly dr?: DrConfig } {
  if (dr === undefined) return {};
  return { dr: { site: host === RECOVERY_HOST ? "recovery" : "primary", rttMs: dr } };
}

/** The recovery host, if there is one. It is not among `topology.hosts`, which are the pair. */
export function recoveryHostsOf({ others = [] }: Pick<Topology, "others">): readonly string[] {
  return others.filter((name) => name === RECOVERY_HOST);
}

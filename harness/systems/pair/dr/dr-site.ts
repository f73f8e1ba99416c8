/** What a recovery site adds to a pair's cluster, on every bed. */

import type { DrConfig } from "../../../../node/core/dr/contract/messages.ts";
import { DR_VOLUME, drVolumeBlocks, GUEST_VOLUME } from "../../../../node/core/dr/copy.ts";
import type { VolumeShape } from "../../../../node/core/machine/entry.ts";
import { RECOVERY_HOST } from "../../../record/dr.ts";
import type { ClusterSpec } from "../../../rig/spec.ts";
import type { LinkName, Topology } from "../../../rig/system.ts";

type Spec = Pick<ClusterSpec, "dr">;

export function volumesOf(spec: Spec & Pick<ClusterSpec, "volumeBlocks">): readonly VolumeShape[] {
  const guest = { id: GUEST_VOLUME, blocks: spec.volumeBlocks };
  if (spec.dr === undefined) return [guest];
  return [guest, { id: DR_VOLUME, blocks: drVolumeBlocks(guest.blocks) }];
}

export function drConfigOf({ dr }: Spec, host: string): { readonly dr?: DrConfig } {
  if (dr === undefined) return {};
  return { dr: { site: host === RECOVERY_HOST ? "recovery" : "primary", rttMs: dr } };
}

/** The switches stand for a global address, so the WAN's delay does not apply to clients. */
export function drLinksOf(
  { dr }: Spec,
  { hosts, switches }: Pick<Topology, "hosts" | "switches">,
): readonly LinkName[] {
  if (dr === undefined) return [];
  return [
    ...hosts.map((dialler) => ({
      dialler,
      listener: RECOVERY_HOST,
      channel: "wan",
      delayMs: dr / 2,
    })),
    ...switches.map((listener) => ({
      dialler: RECOVERY_HOST,
      listener,
      channel: "lan",
      delayMs: 0,
    })),
  ].map((link) => ({ id: `${link.dialler}>${link.listener}/${link.channel}`, ...link }));
}

export function hasRecoverySite({ links }: Pick<Topology, "links">): boolean {
  return links.some(({ listener, channel }) => listener === RECOVERY_HOST && channel === "wan");
}

/** The recovery host, if there is one. It is not among `topology.hosts`, which are the pair. */
export function recoveryHostsOf(topology: Pick<Topology, "links">): readonly string[] {
  return hasRecoverySite(topology) ? [RECOVERY_HOST] : [];
}

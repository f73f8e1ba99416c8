/** The VMs of a cluster, with defaults applied. */

import { DR_VOLUME, drVolumeBlocks, GUEST_VOLUME } from "../../node/core/dr/copy.ts";
import type { VolumeShape } from "../../node/core/machine/entry.ts";
import { vmName } from "../record/by-vm.ts";
import type { ClusterSpec } from "../rig/spec.ts";

export interface Vm extends Pick<ClusterSpec, "level" | "preferred"> {
  readonly vm: string;
  readonly startsUnprotected: boolean;
}

export function vmsOf(spec: Pick<ClusterSpec, "vms" | "level" | "preferred">): readonly Vm[] {
  return (spec.vms ?? [{}]).map((own, index) => ({
    vm: vmName(index),
    level: own.level ?? spec.level,
    preferred: own.preferred ?? spec.preferred,
    startsUnprotected: own.protected === false,
  }));
}

export function vmNamesOf({ vms = [{}] }: Pick<ClusterSpec, "vms">): readonly string[] {
  return vms.map((_, index) => vmName(index));
}

/** A VM that is replicated to a recovery site has a second volume for that state. */
export function volumesOf(spec: Pick<ClusterSpec, "dr" | "volumeBlocks">): readonly VolumeShape[] {
  const guest = { id: GUEST_VOLUME, blocks: spec.volumeBlocks };
  if (spec.dr === undefined) return [guest];
  return [guest, { id: DR_VOLUME, blocks: drVolumeBlocks(guest.blocks) }];
}

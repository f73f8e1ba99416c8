/** The VMs of a cluster, with defaults applied. */
import { vmName } from "../../record/by-vm.ts";
import type { ClusterSpec } from "../../rig/spec.ts";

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

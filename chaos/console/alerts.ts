/** What needs an operator's attention, the most urgent first. */
import type { ClusterStatus, FaultView, VmStatus } from "../../harness/cluster/control.ts";
import type { Alert } from "../../reports/console/view.ts";
import { command, isActive } from "./actions.ts";
import { hasDiverged } from "./vm-view.ts";

export function alertsOf({ vms = [], faults }: ClusterStatus): readonly Alert[] {
  return [
    ...vms.filter(hasDiverged).map(divergenceAlert),
    ...faults.filter(isActive).map(faultAlert),
  ];
}

function divergenceAlert({ vm, hosts }: VmStatus): Alert {
  return {
    message: `The copies of ${vm} have diverged`,
    hint: "Choose the host whose data is kept.",
    actions: hosts.map(({ host, alive }) => ({
      label: `Keep ${host}`,
      title: `Keep ${host}'s copy of ${vm}`,
      warning: "The VM loses the writes that only the other host has.",
      request: command(alive ? host : null, { operator: "resolve", keep: host }),
    })),
  };
}

function faultAlert({ id, fault, target, proof }: FaultView): Alert {
  return {
    message: `Fault ${id}: ${fault} of ${target}`,
    hint: proof?.why ?? "",
    actions: [{ label: "Heal", title: `Heal fault ${id}`, request: { op: "heal", id } }],
  };
}

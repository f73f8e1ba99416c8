/** What needs an operator's attention, the most urgent first. */

import type { Alert } from "../../../reports/console/view.ts";
import type { FaultView } from "../../run/timeline/by-hand.ts";
import { type CommandPlace, withCommandsAt } from "../commands.ts";
import type { ClusterStatus, VmStatus } from "../control/control.ts";
import { command, isActive } from "./actions.ts";
import { needsResolve } from "./vm-view.ts";

export function alertItems(
  { vms = [], faults, alerts = [] }: ClusterStatus,
  place: CommandPlace,
): readonly Alert[] {
  return [
    ...vms.filter(needsResolve).map(divergenceAlert),
    ...faults.filter(isActive).map(faultAlert),
    ...alerts.map(({ code, details, hint }) => ({
      message: code,
      hint: `${details.join("; ")}. ${withCommandsAt(hint, place)}`,
      actions: [],
    })),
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
      request: command(alive ? host : null, { operator: "resolve", vm, keep: host }),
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

/** What needs an operator's attention, the most urgent first. */
import type { ClusterStatus, FaultView, VmStatus } from "../../../harness/cluster/control.ts";
import type { Alert } from "../../../reports/console/view.ts";
import { command, isActive } from "./actions.ts";
import { needsResolve } from "./vm-view.ts";

const OVERCOMMITTED: Alert = {
  message: "The pool tolerates fewer host failures than required",
  hint: "Restore the failed hosts or the storage.",
  actions: [],
};

export function alertsOf({ vms = [], faults, pool }: ClusterStatus): readonly Alert[] {
  return [
    ...vms.filter(needsResolve).map(divergenceAlert),
    ...faults.filter(isActive).map(faultAlert),
    ...healthAlerts(vms),
    ...(pool !== undefined && pool.tolerates < pool.required ? [OVERCOMMITTED] : []),
  ];
}

/** One alert for each code, however many VMs and links report it. */
function healthAlerts(vms: readonly VmStatus[]): readonly Alert[] {
  const problems = vms
    .flatMap(({ health = [] }) => health)
    .flatMap(({ host, components }) => components.map((it) => ({ ...it, host: `host ${host}` })))
    .filter(({ state }) => state !== "ok");
  return [...new Set(problems.map(({ code }) => code))].map((code) => {
    const own = problems.filter((it) => it.code === code);
    const all = (field: "host" | "detail" | "hint", separator: string): string =>
      [...new Set(own.map((it) => it[field]))].join(separator);
    const hint = `${all("detail", "; ")}. ${all("hint", " ")}`;
    return { message: `${code} on ${all("host", " and ")}`, hint, actions: [] };
  });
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

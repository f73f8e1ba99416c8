/** The VMs of a live cluster as text. */

import type { Paint } from "../../../reports/support/screen.ts";
import type { VmStatus } from "../../live/control/control.ts";

export function vmState({ active, level, redundant, resyncPercent, hosts }: VmStatus): string {
  const reports = (state: string): boolean => hosts.some(({ derived }) => derived === state);
  if (reports("split-brain")) return "split brain";
  if (active === null) return "not serving";
  if (level === null) return "unprotected";
  if (redundant) return "redundant";
  if (resyncPercent !== null) return `copying, ${resyncPercent} %`;
  return reports("joining") ? "joining lockstep" : "not redundant";
}

export function vmTable(vms: readonly VmStatus[], paint: Paint): readonly string[] {
  const row = (vm: string, level: string, host: string, rest: string): string =>
    `  ${vm.padEnd(12)}${level.padEnd(7)}${host.padEnd(6)}${rest}`;
  const rows = vms.map((status) => {
    const {
      vm,
      level,
      active,
      redundant,
      clients: [client],
    } = status;
    const style = redundant ? "green" : active === null ? "red" : "yellow";
    const address = client === undefined ? "" : `${client.address}:${client.port}`;
    return row(
      vm,
      `${level ?? "-"}`,
      active ?? "-",
      paint(style, vmState(status).padEnd(18)) + address,
    );
  });
  return [paint("dim", row("VM", "level", "host", `${"state".padEnd(18)}address`)), ...rows];
}

/** Groups the VMs that are alike: `vm1 vm3 redundant on a`. */
export function vmSummary(vms: readonly VmStatus[]): readonly string[] {
  const groups = new Map<string, string>();
  for (const status of vms) {
    const state = vmState(status) + (status.active === null ? "" : ` on ${status.active}`);
    groups.set(state, `${groups.get(state) ?? ""}${status.vm} `);
  }
  return [...groups].map(([state, names]) => names + state);
}

/** The Level 1 part of a cluster's status. */

import type { painter } from "../../../reports/support/screen.ts";
import type { ClusterStatus, PoolStatus } from "../../live/control/control.ts";

export function poolLines(
  { vms = [] }: ClusterStatus,
  pool: PoolStatus,
  paint: ReturnType<typeof painter>,
): readonly string[] {
  const rows = pool.vms.map(({ vm, priority, memoryMiB }, index) => {
    const { active = null, clients = [] } = vms[index] ?? {};
    const place = active === null ? paint("red", "down     ") : paint("green", `on host ${active}`);
    const [address] = clients.map((it) => `${it.address}:${it.port}`);
    return `  ${vm.padEnd(12)}${place}      ${priority} priority, ${memoryMiB} MiB, ${address}`;
  });
  const style = pool.tolerates >= pool.required ? "green" : "red";
  return [...rows, `  planner     ${paint(style, toleranceOf(pool))}`];
}

/** The phrases of the one-line status. */
export function poolSummary(
  { vms = [], hosts }: ClusterStatus,
  pool: PoolStatus,
): readonly string[] {
  const outside = hosts.filter(({ derived }) => derived !== "member");
  return [
    ...vms.map(({ vm, active }) => `${vm} ${active === null ? "down" : `on ${active}`}`),
    ...outside.map(
      ({ host, alive, derived }) => `${host} ${alive ? (derived ?? "starting") : "dead"}`,
    ),
    toleranceOf(pool),
  ];
}

function toleranceOf({ tolerates, required }: PoolStatus): string {
  if (tolerates < 0) return "cannot run all VMs";
  return `tolerates ${tolerates} host failure${tolerates === 1 ? "" : "s"} (${required} required)`;
}

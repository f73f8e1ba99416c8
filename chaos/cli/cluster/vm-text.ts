/**
 * Renders the VMs of a running cluster for `status` and `up`: their states, the health of their
 * hosts' components and, at Level 1, the spare capacity of the pool of hosts.
 */

import type { Capacity } from "../../../harness/rig/system.ts";
import { type Paint, painter, type Screen } from "../../../reports/support/screen.ts";
import { stateName } from "../../../reports/trace/columns.ts";
import type { ClusterStatus, VmStatus } from "../../uses/cluster/control/control.ts";
import { outageOf } from "../../uses/cluster/status.ts";

export function vmState(status: VmStatus): string {
  const { level, redundant, resyncPercent, hosts } = status;
  const reports = (state: string): boolean => hosts.some(({ derived }) => derived === state);
  if (reports("split-brain")) return "split brain";
  if (!status.serving) return "not serving";
  if (status.unchecked !== undefined && (redundant || level === null)) return "not checked";
  if (level === null) return "unprotected";
  if (redundant) return "redundant";
  if (resyncPercent !== null) return `resync ${resyncPercent} %`;
  return reports("joining") ? "joining lockstep" : "not redundant";
}

export function vmTable(vms: readonly VmStatus[], paint: Paint): readonly string[] {
  const row = (vm: string, level: string, host: string, rest: string): string =>
    `  ${vm.padEnd(12)}${level.padEnd(7)}${host.padEnd(6)}${rest}`;
  const rows = vms.map((status) => {
    const { vm, level, active, redundant } = status;
    const [client] = status.clients;
    const isWell = redundant && status.unchecked === undefined;
    const style = isWell ? "green" : status.serving ? "yellow" : "red";
    const address = client === undefined ? "" : `${client.address}:${client.port}`;
    const state = paint(style, vmState(status).padEnd(18));
    return row(vm, `${level ?? "-"}`, active ?? "-", state + address);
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

export function poolLines(
  { vms = [] }: ClusterStatus,
  pool: Capacity,
  paint: ReturnType<typeof painter>,
): readonly string[] {
  const rows = pool.vms.map(({ vm, priority, memoryMiB }, index) => {
    const { active = null, clients = [], serving, unchecked, inSync, redundant } = vms[index] ?? {};
    const place = active === null ? paint("red", "down     ") : paint("green", `on host ${active}`);
    const isExposed = inSync === true && redundant === false;
    const doubt = unchecked === undefined ? null : "not checked";
    const trouble = serving === false ? "not serving" : isExposed ? "not redundant" : doubt;
    const remark = active === null || trouble === null ? "" : `, ${paint("red", trouble)}`;
    const [address] = clients.map((client) => `${client.address}:${client.port}`);
    return `  ${vm.padEnd(12)}${place}      ${priority} priority, ${memoryMiB} MiB, ${address}${remark}`;
  });
  const style = pool.tolerates >= pool.required ? "green" : "red";
  return [...rows, `  planner     ${paint(style, toleranceOf(pool))}`];
}

/** A pool's part of the one-line status: its VMs, its absent hosts and its spare capacity. */
export function poolSummary(status: ClusterStatus, pool: Capacity): readonly string[] {
  const { vms = [], hosts } = status;
  const outside = hosts.filter(({ derived }) => derived !== "member");
  return [
    ...vms.map(({ vm, active }) => `${vm} ${active === null ? "down" : `on ${active}`}`),
    ...outside.map(
      ({ host, alive, derived }) =>
        `${host} ${outageOf(host, alive, status) ?? stateName(derived ?? "starting")}`,
    ),
    toleranceOf(pool),
  ];
}

function toleranceOf({ tolerates, required }: Capacity): string {
  if (tolerates < 0) return "cannot run all VMs";
  return `tolerates ${tolerates} host failure${tolerates === 1 ? "" : "s"} (${required} required)`;
}

const STYLES = { failed: "red", degraded: "yellow", ok: "green" } as const;
const WORST_FIRST = ["failed", "degraded", "ok"] as const;
const COLUMN = 12;

const distinct = <Value>(values: readonly Value[]): readonly Value[] => [...new Set(values)];

/** A table of components by host. With several VMs, it shows the worst state that any reports. */
export function healthLines(vms: readonly VmStatus[], screen: Screen): readonly string[] {
  const paint = painter(screen);
  const findings = vms.flatMap(({ health = [] }) =>
    health.flatMap(({ host, components }) =>
      components.map((component) => ({ ...component, host })),
    ),
  );
  if (findings.length === 0) return [];
  const hosts = distinct(findings.map(({ host }) => host));
  const head = ["component", ...hosts.map((host) => `host ${host}`)].map((title) =>
    title.padEnd(COLUMN),
  );
  const rows = distinct(findings.map(({ name }) => name)).map((name) => {
    const cells = hosts.map((host) => {
      const own = findings.filter((finding) => finding.name === name && finding.host === host);
      const worst = WORST_FIRST.find((state) => own.some((copy) => copy.state === state));
      return worst === undefined ? "-".padEnd(COLUMN) : paint(STYLES[worst], worst.padEnd(COLUMN));
    });
    return `  ${name.padEnd(COLUMN)}${cells.join("")}`.trimEnd();
  });
  return ["", `  ${paint("dim", head.join("").trimEnd())}`, ...rows, ""];
}

/**
 * Builds each VM's row in the web console: its state, addresses and buttons. A host's `derived` is
 * the state that it last reported. `simplex` means that it serves without its peer. In a `pool`,
 * hosts restart VMs from shared storage, in order of priority.
 */

import { clientCommandOf, type GuestDefinition } from "../../../../harness/guests/guest.ts";
import type { Action, State, VmItem } from "../../../../reports/console/view.ts";
import type { ClusterStatus, VmStatus } from "../control/control.ts";
import { command } from "./actions.ts";
import { bad, busy, degraded, good, neutral } from "./states.ts";

const LEVELS: Readonly<Record<number, string>> = {
  1: "restart",
  2: "mirrored disk",
  3: "lockstep",
};

/** @param canRestart the cluster can restart to change between Level 1 and the other levels */
export function vmItems(
  { vms = [], pool, dr }: ClusterStatus,
  canRestart: boolean,
  guest: GuestDefinition,
): readonly VmItem[] {
  const levels: typeof LEVELS =
    guest.checkpoints !== undefined ? { ...LEVELS, 3: "checkpoints" } : LEVELS;
  const isSupported = ({ label }: Action): boolean =>
    !(label === "Migrate"
      ? "migrate" in guest.refusedSteps
      : /Level [13]/.test(label) && "level" in guest.refusedSteps);
  return vms.map((status) => {
    const { vm, level, active, resyncPercent, clients } = status;
    const priority = pool?.vms.find((other) => other.vm === vm)?.priority;
    const detail = [
      level === null ? "One copy" : `Level ${level} (${levels[level]})`,
      ...(priority === undefined ? [] : [`${priority} priority`]),
      ...(active === null ? [] : [`on host ${active}`]),
    ];
    // A container's service name means nothing where the browser runs.
    const local = clients.filter(({ address }) => address.startsWith("127."));
    return {
      name: vm,
      state: stateOf(status),
      detail: detail.join(", "),
      addresses: local.map(({ address, port }) => `${address}:${port}`),
      connect: local[0] === undefined ? null : clientCommandOf(guest, local[0]),
      resyncPercent,
      actions: [
        ...(canRestart && vms.length === 1 && level !== null ? [restartAction(status)] : []),
        ...(pool === undefined && dr?.active?.site !== "recovery" ? pairActions(status) : []),
      ].filter(isSupported),
    };
  });
}

/** The disks or the two lockstep copies of the VM differ, and an operator must choose one. */
export function needsResolve({ hosts }: VmStatus): boolean {
  return hosts.some(({ derived }) => derived === "split-brain" || derived === "stopped");
}

/** Also true during a partition, when two standalone hosts do not yet know of each other. */
export function hasDiverged(status: VmStatus): boolean {
  return needsResolve(status) || status.hosts.filter(isStandalone).length > 1;
}

export function isStandalone({ derived, runs }: VmStatus["hosts"][number]): boolean {
  return runs && (derived === "simplex" || derived === "split-brain");
}

function stateOf(status: VmStatus): State {
  const { level, redundant, resyncPercent } = status;
  if (hasDiverged(status)) return bad("split brain");
  if (!status.serving) return bad("not serving");
  if (resyncPercent !== null) return busy(`resync ${resyncPercent} %`);
  if (status.unchecked !== undefined && (redundant || level === null))
    return degraded("not checked");
  if (level === null) return neutral("unprotected");
  return redundant ? good("redundant") : degraded("not redundant");
}

function pairActions({ vm, level, active, inSync }: VmStatus): readonly Action[] {
  if (level === null) {
    return [2, 3].map((wanted) => ({
      label: `Protect at Level ${wanted}`,
      title: `Protect ${vm} at Level ${wanted}`,
      request: command(active, { operator: "protect", vm, level: wanted }),
    }));
  }
  const other = level === 2 ? 3 : 2;
  return [
    {
      label: `Set Level ${other}`,
      title: `Set Level ${other} for ${vm}`,
      request: command(active, { operator: "level", vm, level: other }),
    },
    {
      label: "Migrate",
      title: `Migrate ${vm}`,
      request: command(inSync ? active : null, { operator: "migrate", vm }),
    },
    {
      label: "Unprotect",
      title: `Unprotect ${vm}`,
      warning: "The VM keeps running on one copy, and stops if its host fails.",
      request: command(active, { operator: "unprotect", vm }),
    },
  ];
}

function restartAction({ vm, level: current, inSync }: VmStatus): Action {
  const level = current === 1 ? 2 : 1;
  return {
    label: `Set Level ${level}`,
    title: `Set Level ${level} for ${vm}`,
    warning: "The whole cluster restarts. The VM keeps its data and is down for a few seconds.",
    request: inSync ? { op: "restart-at-level", level } : null,
  };
}

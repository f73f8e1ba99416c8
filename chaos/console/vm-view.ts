/** A VM's row in the console. */
import type { VmStatus } from "../../harness/cluster/control.ts";
import type { Action, State, VmItem } from "../../reports/console/view.ts";
import { command } from "./actions.ts";
import { bad, busy, degraded, good, neutral } from "./states.ts";

const LEVELS: Readonly<Record<number, string>> = {
  1: "restart",
  2: "mirrored disk",
  3: "lockstep",
};

export function vmItem(status: VmStatus): VmItem {
  const { vm, level, active, resyncPercent } = status;
  const protection = level === null ? "One copy" : `Level ${level} (${LEVELS[level]})`;
  const detail = active === null ? protection : `${protection}, on host ${active}`;
  return { name: vm, state: stateOf(status), detail, resyncPercent, actions: actionsOf(status) };
}

/** The copies or the machines differ, and an operator must choose one. */
export function hasDiverged({ hosts }: VmStatus): boolean {
  return hosts.some(({ derived }) => derived === "split-brain" || derived === "stopped");
}

function stateOf(status: VmStatus): State {
  const { active, level, redundant, resyncPercent } = status;
  if (hasDiverged(status)) return bad("diverged");
  if (active === null) return bad("not serving");
  if (resyncPercent !== null) return busy(`resync ${resyncPercent} %`);
  if (level === null) return neutral("unprotected");
  return redundant ? good("redundant") : degraded("not redundant");
}

function actionsOf({ vm, level, active, redundant }: VmStatus): readonly Action[] {
  const other = level === 2 ? 3 : 2;
  return [
    {
      label: "Migrate",
      title: `Migrate ${vm}`,
      request: command(redundant ? active : null, { operator: "migrate" }),
    },
    {
      label: `Set Level ${other}`,
      title: `Set Level ${other} for ${vm}`,
      request: command(active, { operator: "level", level: other }),
    },
  ];
}

import { eventFold } from "../../harness/record/event-fold.ts";
import type { HostView, Rig } from "../../harness/rig/rig.ts";
import type { LiveContext } from "./context.ts";
import type { PoolStatus, VmStatus } from "./control/control.ts";
import { healthOf } from "./health.ts";

const resyncPercentOf = eventFold(
  () => 0,
  (percent, event) => {
    if (event.what === "session") return 0;
    if (event.what !== "resync") return percent;
    if (event.state === "done") return 100;
    return event.state === "progress" ? Number(event.percent) : 0;
  },
);

const levelsOf = eventFold(
  () => new Map<string, number>(),
  (levels, { what, source, level }) =>
    what === "state" && typeof level === "number" ? levels.set(source, level) : levels,
);

/** The level at the host that runs the VM. */
export function runningLevelOf(rig: Rig): number | undefined {
  const active = rig.hosts().find(({ host, runs }) => runs && !rig.isPaused(host));
  return active && levelsOf(rig).get(`host ${active.host}`);
}

/** The status of one VM on a pair, or in a pool. */
export function vmStatusOf(
  rig: LiveContext["rig"],
  vm: string,
  level: number | null,
  pool?: PoolStatus,
): VmStatus {
  const hosts = rig.hosts();
  // A paused host cannot report that it has lost the VM.
  const awake = hosts.filter(({ host, alive }) => alive && !rig.isPaused(host));
  const active = awake.find(({ runs, suspended }) => runs && !suspended)?.host ?? null;
  const isCopying = awake.some(({ derived }) => derived === "resync-source");
  return {
    vm,
    level: hosts.some(({ derived }) => derived === "unprotected") ? null : level,
    active,
    redundant:
      active !== null &&
      (pool === undefined ? awake.filter(isInSync).length >= 2 : pool.tolerates > 0),
    resyncPercent: isCopying ? resyncPercentOf(rig) : null,
    health: healthOf(rig),
    clients: rig.clients(),
    hosts,
  };
}

function isInSync({ derived }: HostView): boolean {
  return derived === "duplex" || derived === "pre-elected";
}

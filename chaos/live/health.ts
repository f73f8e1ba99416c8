/** Each host's latest report on its components. */

import { eventFold } from "../../harness/record/event-fold.ts";
import type { Rig } from "../../harness/rig/rig.ts";
import { type ComponentHealth, HINTS } from "../../node/core/pair/contract/health.ts";
import type { HostHealth } from "./control/control.ts";

const reportsOf = eventFold(
  () => new Map<string, HostHealth["components"]>(),
  (reports, event) => {
    if (event.what !== "health") return reports;
    const components = event.components as readonly ComponentHealth[];
    return reports.set(
      event.source,
      components.map((it) => (it.state === "ok" ? it : { ...it, hint: HINTS[it.code] })),
    );
  },
);

/** A dead or paused host is left out, because its last report is stale. */
export function healthOf(rig: Rig): readonly HostHealth[] {
  const reports = reportsOf(rig);
  return rig.topology.hosts.flatMap((host) => {
    const components = reports.get(`host ${host}`);
    return components === undefined || !rig.alive(host) || rig.isPaused(host)
      ? []
      : { host, components };
  });
}

/** What a recovery site adds to the console. */

import { type DrStatus, isReplicating, RECOVERY_HOST } from "../../../harness/record/dr.ts";
import type { Action, Alert, Site } from "../../../reports/console/view.ts";
import type { Fact } from "../../../reports/model/fact.ts";
import { whole } from "../../../reports/model/format.ts";
import type { ClusterStatus } from "../control/control.ts";
import { command, faultActions } from "./actions.ts";
import { bad, degraded, good } from "./states.ts";

export function drFacts({ dr }: ClusterStatus): readonly Fact[] {
  if (dr === undefined) return [];
  const { lagMs, link, sites } = dr;
  return [
    {
      label: "DR lag",
      value: lagMs === null ? "unknown" : `${whole(lagMs)} ms`,
      detail: `${link}; primary ${sites.primary}, recovery ${sites.recovery}`,
      tone: isReplicating(dr) ? undefined : "unknown",
    },
  ];
}

export function drAlerts({ dr, alerts = [] }: ClusterStatus): readonly Alert[] {
  const isExplained = alerts.some(
    ({ code }) => code === "dr-site-down" || code === "dr-copy-stale",
  );
  if (dr === undefined || isReplicating(dr) || isExplained) return [];
  const hint = "Restore the WAN and both sites. If the active site is lost, force the move.";
  return [{ message: "The DR copy is not current", hint, actions: [] }];
}

export function recoverySites({ dr, vm, faults }: ClusterStatus): readonly Site[] {
  if (dr === undefined) return [];
  const role = dr.sites.recovery;
  const losses = (["primary", "recovery"] as const).flatMap((on) => {
    const warning = "Every host of the site is killed, and the WAN is cut.";
    const button = { fault: "lose-site", label: `Lose ${on}`, undo: `Restore ${on}`, warning };
    return faultActions([button], { on, name: "site", isUp: true }, faults);
  });
  const host = {
    id: RECOVERY_HOST,
    name: `host ${RECOVERY_HOST}`,
    state: role === "down" ? bad(role) : isReplicating(dr) ? good(role) : degraded(role),
    detail: "",
    vms: role === "active" ? [vm] : [],
    components: [],
    actions: [...moves(dr), ...losses],
  };
  return [{ name: "Recovery site", nodes: [host], actions: [] }];
}

/** The planned and the forced promotion of whichever site is the replica. */
function moves(dr: DrStatus): readonly Action[] {
  const isBack = dr.sites.recovery === "active" || dr.sites.primary === "replica";
  const [way, site, host] = isBack
    ? ["back", "primary", "active"]
    : ["over", "recovery", RECOVERY_HOST];
  const operator = `dr-fail${way}`;
  return [
    {
      label: `Fail ${way}`,
      title: `Fail ${way} to the ${site} site`,
      warning: "The VM stops, ships its last writes and boots at the other site.",
      request: command(isReplicating(dr) ? host : null, { operator }),
    },
    {
      label: `Force fail${way}`,
      title: `Force fail${way} to the ${site} site`,
      warning: "Acknowledged writes that have not reached that site are lost.",
      request: command(host, { operator, force: true }),
    },
  ];
}

/** Turns a live cluster's status into what the console shows. */
import type { ClusterStatus, FaultView } from "../../harness/cluster/control.ts";
import type { ClusterView, LinkItem, State } from "../../reports/console/view.ts";
import type { Fact } from "../../reports/model/fact.ts";
import { counted, ms } from "../../reports/model/format.ts";
import type { LiveContext } from "../live/context.ts";
import { distanceNow } from "../live/distance.ts";
import { statusOf } from "../live/status.ts";
import { FAULT_BUTTONS, faultActions, isActive } from "./actions.ts";
import { logOf } from "./activity.ts";
import { alertsOf } from "./alerts.ts";
import type { LinkReading } from "./link-meter.ts";
import { sitesOf } from "./site-view.ts";
import { bad, degraded, good, neutral } from "./states.ts";
import { hasDiverged, vmItems } from "./vm-view.ts";

export function clusterView(context: LiveContext, readings: readonly LinkReading[]): ClusterView {
  const status = statusOf(context);
  const { name, faults } = status;
  const alerts = alertsOf(status);
  const links = readings.map((link) => linkItem(link, faults));
  const request = faults.some(isActive) ? { op: "heal", id: null } : null;
  return {
    name,
    state: overallState(status, alerts.length > 0 || links.some(({ isDown }) => isDown)),
    facts: [...roundTripFacts(status, links), ...poolFacts(status), redundancyFact(status)],
    sites: sitesOf(status, context.rig),
    vms: vmItems(status, context.planRestart !== undefined),
    links,
    alerts,
    healAll: { label: "Heal all", title: "Heal all faults", request },
    distance: distanceNow(context),
    log: logOf(context.rig),
  };
}

function overallState({ vms = [] }: ClusterStatus, hasProblem: boolean): State {
  if (vms.some(hasDiverged)) return bad("diverged");
  if (vms.some(({ active }) => active === null)) return bad("outage");
  const isExposed = vms.some(({ level, redundant }) => level !== null && !redundant);
  return isExposed || hasProblem ? degraded("degraded") : good("healthy");
}

function redundancyFact({ vms = [] }: ClusterStatus): Fact {
  const count = vms.filter(({ redundant }) => redundant).length;
  return {
    label: "redundant VMs",
    value: `${count} of ${vms.length}`,
    detail: "VMs that another host is ready to take over",
    tone: count === vms.length ? "pass" : "unknown",
  };
}

function poolFacts({ pool }: ClusterStatus): readonly Fact[] {
  if (pool === undefined) return [];
  const { tolerates, required } = pool;
  const detail = tolerates < 0 ? "the pool cannot run all VMs" : `${required} required`;
  const tone = tolerates >= required ? "pass" : "fail";
  return [
    { label: "failures tolerated", value: counted(Math.max(0, tolerates), "host"), detail, tone },
  ];
}

function roundTripFacts({ hosts, proxy }: ClusterStatus, links: readonly LinkItem[]): Fact[] {
  const isHost = (name: string): boolean => hosts.some(({ host }) => host === name);
  const between = links.filter(({ ends }) => ends.every(isHost));
  if (between.length === 0) return [];
  const times = between.flatMap(({ rttMs }) => rttMs ?? []);
  const value = times.length === 0 ? "no reply" : ms(Math.min(...times));
  return [{ label: "round trip", value, detail: `between the hosts, measured through ${proxy}` }];
}

function linkItem(link: LinkReading, faults: readonly FaultView[]): LinkItem {
  const { id, dialler, listener, state, rttMs } = link;
  const isDown = state !== "up" && state !== "measuring";
  const target = { on: id, name: `link ${id}`, isUp: state !== "cut" };
  return {
    name: id,
    ends: [dialler, listener],
    state: isDown ? bad(state) : state === "up" ? good(state) : neutral(state),
    detail: rttMs === null ? "" : ms(rttMs),
    rttMs,
    isDown,
    actions: faultActions(FAULT_BUTTONS.link, target, faults),
  };
}

/**
 * A live cluster's Prometheus metrics (docs/guides/monitoring.md). Gauges are read from the status
 * at each scrape. A value that is unknown has no series, so an old report never looks current.
 */

import { Counter, Gauge, Histogram, Registry } from "prom-client";
import { isReplicating, RECOVERY_HOST } from "../../../harness/record/dr.ts";
import { writeTotalOf } from "../../../reports/model/game-day.ts";
import { isFinal } from "../../../reports/model/lost-writes.ts";
import { isServed } from "../../run/steps/converge.ts";
import { isUnchecked } from "./availability.ts";
import type { LiveContext } from "./context.ts";
import type { ClusterStatus, VmStatus } from "./control/control.ts";
import { healthOf, outageOf, statusOf } from "./status.ts";

type Sample = readonly [labelValues: readonly string[], value: number | boolean | null | undefined];
type Reader = (status: ClusterStatus, context: LiveContext) => readonly Sample[];

interface GaugeDefinition {
  readonly help: string;
  readonly labelNames: readonly string[];
  readonly read: Reader;
}

const LATENCY_BUCKETS = [0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5];

function ofVm(
  help: string,
  read: (vm: VmStatus, context: LiveContext) => Sample[1],
): GaugeDefinition {
  return {
    help,
    labelNames: ["vm"],
    read: ({ vms = [] }, context) => vms.map((vm) => [[vm.vm], read(vm, context)]),
  };
}

/** A write that a queue may still deliver must not raise an alert, so only final figures count. */
function ofWrites(help: string, kind: "lost" | "halfDone"): GaugeDefinition {
  return {
    help,
    labelNames: ["vm"],
    read: ({ vm, incidents = [] }) => {
      const settled = incidents.filter(({ writes }) => writes !== undefined && isFinal(writes));
      return [[[vm], writeTotalOf(settled, kind).count]];
    },
  };
}

const GAUGES: Readonly<Record<string, GaugeDefinition>> = {
  process_up: {
    help: "1 if the process runs and replies.",
    labelNames: ["process"],
    read: (status) =>
      [...status.hosts.map(({ host, alive }) => ({ name: host, alive })), ...status.others].map(
        ({ name, alive }) => [[name], outageOf(name, alive, status) === null],
      ),
  },
  host_active: {
    help: "1 if the host reports that it runs the VM.",
    labelNames: ["vm", "host"],
    read: ({ vms = [], dr }) =>
      vms.flatMap(({ vm, hosts, active }): readonly Sample[] => [
        ...hosts.map(({ host, runs, suspended }): Sample => [[vm, host], runs && !suspended]),
        [[vm, RECOVERY_HOST], dr && active === RECOVERY_HOST],
      ]),
  },
  host_state: {
    help: "1 for the host's present state.",
    labelNames: ["vm", "host", "state"],
    read: (status, { rig }) =>
      (status.vms?.length ? status.vms : [status]).flatMap(({ vm, hosts }) =>
        [...hosts, ...recoveryHostOf(status, rig)].map(
          ({ host, alive, derived }): Sample => [
            [vm, host, outageOf(host, alive, status) ?? derived ?? "starting"],
            1,
          ],
        ),
      ),
  },
  component_healthy: {
    help: "1 if the host's check of the component passes.",
    labelNames: ["vm", "host", "component"],
    read: ({ vms = [], dr }, { rig, dataDir }) => {
      const recovery = dr === undefined ? [] : healthOf(rig, dataDir, [RECOVERY_HOST]);
      return vms.flatMap(({ vm, health = [] }) =>
        [...health, ...recovery].flatMap(({ host, components }) =>
          components.map(({ name, state }): Sample => [[vm, host, name], state === "ok"]),
        ),
      );
    },
  },
  vm_serving: ofVm("1 if clients at some site get replies.", (vm) => vm.serving),
  vm_checked: ofVm(
    "1 if the probe can tell whether the guest serves.",
    ({ vm }, { incidents }) => incidents.whyUnchecked(vm) === undefined,
  ),
  vm_redundant: ofVm(
    "1 if clients would be served after the loss of either host.",
    ({ redundant }) => redundant,
  ),
  vm_level: ofVm("The protection level; 0 if unprotected.", ({ level }) => level ?? 0),
  divergence_blocks: ofVm(
    "Blocks of 4 KiB that differ between the copies.",
    ({ vm }, { incidents }) => incidents.recentCurve(vm).at(-1)?.blocks,
  ),
  resync_running: ofVm("1 during a resync.", ({ resyncPercent }) => resyncPercent !== null),
  resync_progress_ratio: ofVm(
    "The progress of a running resync, from 0 to 1.",
    ({ resyncPercent }) => (resyncPercent === null ? null : resyncPercent / 100),
  ),
  dr_replicating: {
    help: "1 if one site runs the VM and the other follows its writes.",
    labelNames: ["vm"],
    read: ({ vm, dr }) => [[[vm], dr && isReplicating(dr)]],
  },
  dr_lag_seconds: {
    help: "The age of the oldest write that the recovery site has not confirmed.",
    labelNames: ["vm"],
    read: ({ vm, dr }) => (dr?.active && dr.lagMs !== null ? [[[vm], dr.lagMs / 1_000]] : []),
  },
  application_serving: {
    help: "1 if the application acknowledges the writes of the request file.",
    labelNames: ["site"],
    read: ({ application }) =>
      application?.writes === undefined || application.writes === "not-checked"
        ? []
        : [[[application.site], application.writes === "serving"]],
  },
  application_downtime_seconds: {
    help: "The longest time without an acknowledged write in the last incident.",
    labelNames: ["site"],
    read: ({ incidents = [] }) => {
      const last = incidents.at(-1);
      const sites = last?.pings === undefined ? [] : Object.entries(last.downtimeBySiteMs);
      return sites.map(([site, downtimeMs]) => [[site], downtimeMs / 1_000]);
    },
  },
  lost_writes: ofWrites("Acknowledged writes that are lost, over the recorded incidents.", "lost"),
  half_done_writes: ofWrites(
    "Unacknowledged writes that are half done, over the recorded incidents.",
    "halfDone",
  ),
  unchecked_incidents: {
    help: "The recorded incidents that are not checked for lost writes, or not yet.",
    labelNames: ["vm"],
    read: ({ vm, incidents = [], application }) =>
      application?.readBack ? [[[vm], writeTotalOf(incidents, "lost").unchecked]] : [],
  },
  alert: {
    help: "1 for each alert that faultline status shows.",
    labelNames: ["code"],
    read: ({ alerts = [] }) => alerts.map(({ code }) => [[code], 1]),
  },
};

/** The recovery host has no peer, so its state is its site's role. */
function recoveryHostOf(
  { dr }: ClusterStatus,
  rig: LiveContext["rig"],
): readonly Pick<VmStatus["hosts"][number], "host" | "alive" | "derived">[] {
  if (dr === undefined) return [];
  return [{ host: RECOVERY_HOST, alive: rig.alive(RECOVERY_HOST), derived: dr.sites.recovery }];
}

export interface Reply {
  readonly status: number;
  readonly type: string;
  readonly body: string;
}

/** Read-only HTTP endpoints by path. They need no token, so they must show no secret. */
export type Endpoints = ReadonlyMap<string, () => Promise<Reply>>;

/** Starts counting, and returns `/metrics` and `/healthz`. */
export function startMonitoring(context: LiveContext): Endpoints {
  const registry = new Registry();
  const gauges = Object.entries(GAUGES).map(([name, { read, ...definition }]) => ({
    read,
    gauge: new Gauge({ ...definition, name: `faultline_${name}`, registers: [registry] }),
  }));
  startCounters(context, registry);
  const metrics = async (): Promise<Reply> => {
    const status = statusOf(context);
    for (const { gauge, read } of gauges) {
      gauge.reset();
      for (const [labels, value = null] of read(status, context))
        if (value !== null) gauge.labels(...labels).set(Number(value));
    }
    return { status: 200, type: "text/plain; version=0.0.4", body: await registry.metrics() };
  };
  const health = async (): Promise<Reply> => {
    const status = statusOf(context);
    const problem = problemOf(status, context);
    const answer = problem ?? (isUnchecked(status) ? "not checked" : "serving");
    return { status: problem === null ? 200 : 503, type: "text/plain", body: `${answer}\n` };
  };
  return new Map([
    ["/metrics", metrics],
    ["/healthz", health],
  ]);
}

/** Why `/healthz` fails, or null. */
function problemOf({ vms = [], application }: ClusterStatus, { rig }: LiveContext): string | null {
  const isServingAll = vms.length === 0 ? isServed(rig) : vms.every((vm) => vm.serving);
  if (!isServingAll) return "not serving";
  if (application?.isDown === true) return "not serving the application";
  return null;
}

function startCounters(context: LiveContext, registry: Registry): void {
  const shared = { labelNames: ["vm"], registers: [registry] };
  const failovers = new Counter({
    ...shared,
    name: "faultline_failovers_total",
    help: "Times that another host took over the VM without a command, or by force.",
  });
  const moves = new Counter({
    ...shared,
    name: "faultline_planned_moves_total",
    help: "Times that a command moved the VM to another host.",
  });
  const latency = new Histogram({
    name: "faultline_probe_latency_seconds",
    help: "The latency of the probe's answered pings.",
    labelNames: ["vm", "site"],
    buckets: LATENCY_BUCKETS,
    registers: [registry],
  });
  const writes = new Histogram({
    name: "faultline_application_write_latency_seconds",
    help: "The latency of the application's acknowledged writes.",
    labelNames: ["site"],
    buckets: LATENCY_BUCKETS,
    registers: [registry],
  });
  const { site = "" } = context.incidents.application() ?? {};
  // Without a zero, `increase` would miss the first one.
  for (const { vm } of statusOf(context).vms ?? []) {
    failovers.inc({ vm }, 0);
    moves.inc({ vm }, 0);
  }
  context.incidents.listeners.add({
    replied: (vm, from, latencyMs) => latency.observe({ vm, site: from }, latencyMs / 1_000),
    acknowledged: (latencyMs) => writes.observe({ site }, latencyMs / 1_000),
    moved: (vm, isPlanned) => (isPlanned ? moves : failovers).inc({ vm }),
  });
}

/**
 * A probe is the client that feeds the web console's latency chart, by writing at a fixed rate. It
 * connects through the rig, the harness's handle on the running cluster.
 * It must not overload what it measures, so it waits for a reply before it writes again. If the
 * reply is overdue it writes anyway, slowly and to another key: one hung request must not hide a
 * recovery, and writes to one row would queue for its lock.
 */

import { configuredGuestOf } from "../../../../harness/guests/registry.ts";
import type { Endpoint, SystemSession } from "../../../../harness/rig/connection.ts";
import type { ClusterSpec, RealRig, Rig, SiteName } from "../../../../harness/rig/rig.ts";
import { siteOf } from "../../../../harness/rig/sites.ts";
import { operationsOfSystem } from "../../../../harness/systems/registry.ts";
import { vmsOfRig } from "../../../../harness/vm/vm-view.ts";
import {
  DRIVER_PACE,
  operationsOfClient,
} from "../../../../harness/workload/clients/guest-endpoint.ts";
import { httpEndpoint } from "../../../../harness/workload/clients/http.ts";
import { startTimetable } from "../../../../harness/workload/pacing/loops.ts";
import { traitsOf } from "../../../../harness/workload/traits.ts";
import {
  LatencySeries,
  PROBE_OVERDUE_MS,
  PROBE_PERIOD_MS,
} from "../../../../reports/console/latency-series.ts";
import { seconds } from "../../../../reports/model/format.ts";
import type { LiveContext } from "../context.ts";
import type { ClusterStatus } from "../control/control.ts";
import { hasTwoSites } from "../distance.ts";
import { WRITE_PACE } from "../incidents/pace.ts";

/** In a key-value guest the keys expire, so the console leaves nothing in the user's data. */
const KEY = "faultline:console";
/** An application's request costs far more than a write of one key. */
const REQUEST_PERIOD_MS = 100;

/** What feeds one of the console's charts. */
export interface ChartSource {
  readonly name: string;
  readonly series: LatencySeries;
  /** Null for a system without VMs. */
  readonly target: { readonly vm: string; readonly site: string } | null;
  /** Idempotent, like `stop`. */
  start(): void;
  stop(): void;
}

/**
 * Charts the writes that the cluster sends anyway, so that an open page adds none. It also records
 * them while no page is open, so a new page has the last minute.
 */
export function applicationSource(
  { incidents, rig }: LiveContext,
  { vm, vms = [], application }: ClusterStatus,
): ChartSource | undefined {
  if (application?.writes === undefined) return undefined;
  const { site } = application;
  const series = new LatencySeries("request", WRITE_PACE.slowMs);
  let isShown = false;
  series.restart(seconds(rig.now()));
  incidents.listeners.add({
    acknowledged(latencyMs) {
      const now = seconds(rig.now());
      if (!isShown) series.catchUp(now);
      series.acknowledge(now - latencyMs / 1_000, now);
    },
  });
  return {
    name: `the application at site ${site}`,
    series,
    target: { vm: vms[0]?.vm ?? vm, site },
    start() {
      if (!isShown) series.catchUp(seconds(rig.now()));
      isShown = true;
    },
    stop() {
      isShown = false;
    },
  };
}

type Timing = Pick<RealRig, "now" | "clientClock">;

/** Creates a probe for each VM at each site, or one per site without VMs. None is started yet. */
export function probesFor(
  { vms = [], vm: system }: ClusterStatus,
  rig: RealRig,
  client: ProbeClient | undefined,
): LatencyProbe[] {
  if (client === undefined) return [];
  if (vmsOfRig(rig).length === 0) {
    const hasSites = hasTwoSites(rig.topology) && rig.topology.clientLinks !== undefined;
    return (hasSites ? (["a", "b"] as const) : (["a"] as const)).map((site) => {
      const name = hasSites ? `${system} from site ${site}` : system;
      return new LatencyProbe(name, rig, () => client.dial(site), client.noun);
    });
  }
  return vms.flatMap(({ vm, clients }) =>
    clients.map((address, index) => {
      const site = siteOf(address.site, rig.topology);
      const name = site === null ? vm : `${vm} from site ${site}`;
      const from = index === 0 ? "a" : "b";
      const probe = new LatencyProbe(name, rig, () => client.dial(from, vm), client.noun);
      probe.pendingMax = client.pendingMax ?? Infinity;
      probe.target = { vm, site: from };
      return probe;
    }),
  );
}

export class LatencyProbe implements ChartSource {
  readonly name: string;
  readonly series: LatencySeries;
  target: ChartSource["target"] = null;
  pendingMax = Infinity;
  readonly #rig: Timing;
  readonly #connect: () => SystemSession;
  #stop: (() => void) | undefined;

  constructor(name: string, rig: Timing, connect: () => SystemSession, noun = "write") {
    this.series = new LatencySeries(noun, noun === "write" ? PROBE_PERIOD_MS : REQUEST_PERIOD_MS);
    this.name = name;
    this.#rig = rig;
    this.#connect = connect;
  }

  start(): void {
    if (this.#stop !== undefined) return;
    const now = (): number => seconds(this.#rig.now());
    const session = this.#connect();
    this.series.restart(now());
    const prefix = `${KEY}:${this.name.replaceAll(/\W+/g, "-")}`;
    const busyKeys = new Set<number>();
    let lastSent = { at: 0, isPending: false };
    const stop = startTimetable(this.#rig.clientClock, this.series.periodMs * 1_000, () => {
      const isDue = 1_000 * (now() - lastSent.at) > PROBE_OVERDUE_MS - this.series.periodMs / 2;
      if ((lastSent.isPending && !isDue) || busyKeys.size >= this.pendingMax) return;
      const sent = { at: now(), isPending: true };
      lastSent = sent;
      let key = 0;
      while (busyKeys.has(key)) key += 1;
      busyKeys.add(key);
      session.invoke("touch", [`${prefix}:${key}`], ({ kind }) => {
        sent.isPending = false;
        busyKeys.delete(key);
        if (kind === "ok") this.series.acknowledge(sent.at, now());
        else this.series.fail();
      });
    });
    this.#stop = () => {
      stop();
      session.close();
    };
  }

  stop(): void {
    this.#stop?.();
    this.#stop = undefined;
  }
}

export interface ProbeClient {
  /** What one call is, in the console's words. */
  readonly noun: "write" | "request";
  /** The most calls in flight. Each may need a login, which an emulated VM takes seconds for. */
  readonly pendingMax?: number;
  readonly dial: (site: SiteName, vm?: string) => SystemSession;
}

const GET = { method: "GET", body: "", status: 200 };

/**
 * @param url is requested in place of a write. It may be the path of a request file
 * @returns undefined for a system that has no client
 */
export function probeClientOf(
  rig: Rig,
  spec: ClusterSpec,
  url: string | undefined,
): ProbeClient | undefined {
  const { clientTimeoutMs: timeoutMs } = configuredGuestOf(spec);
  const patience = timeoutMs === undefined ? {} : { timeoutMs };
  const pace = timeoutMs === undefined ? {} : { pendingMax: 1 };
  if (url === undefined) {
    const offered = operationsOfSystem(spec) ?? operationsOfClient(configuredGuestOf(spec).client);
    if (!offered.includes("write")) return undefined;
    return { noun: "write", dial: (site, vm) => rig.connect(site, patience, vm), ...pace };
  }
  const [first, second = first] = rig.tunnel === undefined ? (rig.clients?.() ?? []) : [];
  const from = (site: SiteName): Endpoint => ({
    operations: [],
    pace: DRIVER_PACE,
    dial: (options) => rig.connect(site, options),
    tunnel: rig.tunnel?.bind(rig, site),
    ...(first && second && { address: () => (site === "a" ? first : second) }),
  });
  const setting = { clock: rig.clientClock, target: from("a") };
  const file = traitsOf(url).requests?.open(setting);
  const dial = (site: SiteName): SystemSession =>
    (file?.endpoint(from(site)) ?? httpEndpoint(new URL(url), GET, from(site))).dial({
      ...patience,
      keepAlive: false,
    });
  return { noun: "request", dial, ...pace };
}

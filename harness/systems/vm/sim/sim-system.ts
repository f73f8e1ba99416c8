/** What every simulated system of Faultline VMs provides, whatever protects them. */
import { invariant } from "../../../../node/core/invariant.ts";
import type { SimBed } from "../../../bed/sim/sim-bed.ts";
import { drawsOf, millis } from "../../../bed/sim/world.ts";
import type { HistoryLine } from "../../../record/types.ts";
import type { Bed } from "../../../rig/bed.ts";
import type { Client } from "../../../rig/client.ts";
import type { Topology, Workload, WorkloadSpec } from "../../../rig/rig.ts";
import type { System } from "../../../rig/system.ts";
import { switchesOf } from "../../../workload/places.ts";
import { createHostViews } from "../host-views.ts";
import { placementOf } from "../placement.ts";
import { vmsInTopology } from "../vm-view.ts";
import { createSimConnection } from "./sim-connection.ts";
import type { SimSwitch } from "./sim-switch.ts";
import { startSimWorkload } from "./sim-workload.ts";

export interface SimSystemOptions {
  readonly topology: Topology;
  /** What clients connect to, by the names in `topology.switches`. */
  readonly switches: ReadonlyMap<string, SimSwitch>;
  /** Default 10. */
  readonly probePeriodMs?: number | undefined;
}

export interface SimSystem extends Omit<System, "isRedundant">, Client, Pick<Bed, "start"> {
  readonly history: readonly HistoryLine[];
  /** Of the workload; 0 before it starts. */
  inFlightWrites(): number;
}

/** Call it before the nodes start, so that it sees all their events. */
export function simSystemOf(bed: SimBed, options: SimSystemOptions): SimSystem {
  const { topology, switches } = options;
  const views = createHostViews(topology.hosts, vmsInTopology(topology));
  bed.world.log.observe((event) => views.take(event));
  let workload: Workload | null = null;
  return {
    ...placementOf(bed, topology, views, drawsOf(bed.world, "targets")),
    history: bed.history,
    async start(name) {
      if (!bed.alive(name)) views.begin(name);
      return bed.start(name);
    },
    quiesce: () => bed.quiesce(0),
    release: () => bed.release(),
    connect(site, events) {
      const target = [...switches.values()][site === "a" ? 0 : 1];
      invariant(target !== undefined, "the site has a switch");
      return createSimConnection(bed.world, target, events);
    },
    async startWorkload(spec) {
      invariant(workload === null, "a run has one workload: it has one history");
      workload = startClients(bed, options, spec);
      return workload;
    },
    inFlightWrites: () => workload?.inFlightWrites() ?? 0,
  };
}

function startClients(bed: SimBed, options: SimSystemOptions, spec: WorkloadSpec): Workload {
  const { topology, switches, probePeriodMs = 10 } = options;
  const targets = switchesOf(spec, topology).flatMap((site) => {
    const target = switches.get(site);
    invariant(target !== undefined, "every site has its switch");
    return (topology.vms ?? [undefined]).map((vm) => ({ site, vm, target }));
  });
  return startSimWorkload(bed.world, {
    spec,
    targets,
    runUntil: (condition, deadline) => bed.runUntil(condition, deadline),
    probePeriodUs: millis(probePeriodMs),
  });
}

/**
 * The methods that the mirrored pair and the shared-storage pool both use in the simulator: finding
 * the active host, connecting clients, starting the workload, and quiescing for an audit. Each
 * spreads `simSystemOf` into the object that faults and the scenario runner use.
 */

import { invariant } from "../../../node/core/invariant.ts";
import type { SimBed } from "../../bed/sim/sim-bed.ts";
import { drawsOf } from "../../bed/sim/world.ts";
import { guestOf } from "../../guests/registry.ts";
import type { HistoryLine } from "../../record/types.ts";
import type { Bed } from "../../rig/bed.ts";
import type { Client } from "../../rig/client.ts";
import type { Workload } from "../../rig/rig.ts";
import type { System } from "../../rig/system.ts";
import { createHostViews } from "../host-views.ts";
import { placementOf } from "../placement.ts";
import { vmsInTopology } from "../vm-view.ts";
import { loadOf, type SimSystemOptions, simClock, simEndpoint } from "./sim-workload.ts";

export interface SimSystem extends Omit<System, "isRedundant">, Client, Pick<Bed, "start"> {
  readonly runsVms: true;
  readonly history: readonly HistoryLine[];
  /** The workload's writes in flight; 0 before it starts. */
  readonly inFlightWrites: () => number;
}

/** Call it before the nodes start, so that it sees all their events. */
export function simSystemOf(bed: SimBed, options: SimSystemOptions): SimSystem {
  const { topology, switches } = options;
  const views = createHostViews(topology.hosts, vmsInTopology(topology));
  bed.world.log.observe((event) => views.take(event));
  let workload: Workload | null = null;
  return {
    ...placementOf(bed, topology, views, drawsOf(bed.world, "targets")),
    runsVms: true,
    history: bed.history,
    async start(name) {
      if (!bed.alive(name)) views.begin(name);
      return bed.start(name);
    },
    quiesce: () => bed.quiesce(0),
    release: () => bed.release(),
    clientClock: simClock(bed),
    connect(site, dial, vm = bed.world.vm) {
      const target = [...switches.values()][site === "a" ? 0 : 1];
      invariant(target !== undefined, "the site has a switch");
      return simEndpoint({ ...bed.world, vm }, target, guestOf(options.spec).client).dial(dial);
    },
    async startWorkload(spec) {
      invariant(workload === null, "a run has one workload: it has one history");
      const load = loadOf(bed, options, spec);
      workload = load;
      await load.start();
      return load;
    },
    inFlightWrites: () => workload?.inFlightWrites() ?? 0,
  };
}

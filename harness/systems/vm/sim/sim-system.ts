/** What every simulated system of Faultline VMs provides, whatever protects them. */
import { invariant } from "../../../../node/core/invariant.ts";
import type { SimBed } from "../../../bed/sim/sim-bed.ts";
import { drawsOf, type World } from "../../../bed/sim/world.ts";
import type { HistoryLine } from "../../../record/types.ts";
import type { Bed } from "../../../rig/bed.ts";
import type { Client } from "../../../rig/client.ts";
import type { Clock, Endpoint } from "../../../rig/connection.ts";
import type { ClusterSpec, Topology, Workload, WorkloadSpec } from "../../../rig/rig.ts";
import type { System } from "../../../rig/system.ts";
import { DIALECTS, respSession } from "../../../workload/clients/dialects.ts";
import { KV_CLIENT } from "../../../workload/clients/guest-endpoint.ts";
import type { GuestClient } from "../../../workload/contract.ts";
import { switchesOf } from "../../../workload/places.ts";
import { createRecorder } from "../../../workload/recorder.ts";
import { RunningLoad } from "../../../workload/workload.ts";
import { guestOf } from "../guests/registry.ts";
import { createHostViews, placementOf } from "../host-views.ts";
import { vmsInTopology } from "../vm-view.ts";
import { SimConnection } from "./sim-connection.ts";
import type { SimSwitch } from "./sim-switch.ts";

export interface SimSystemOptions {
  readonly spec: ClusterSpec;
  readonly topology: Topology;
  /** What clients connect to, by the names in `topology.switches`. */
  readonly switches: ReadonlyMap<string, SimSwitch>;
  /** Default 10. */
  readonly probePeriodMs?: number | undefined;
}

export interface SimSystem extends Omit<System, "isRedundant">, Client, Pick<Bed, "start"> {
  readonly runsVms: true;
  readonly history: readonly HistoryLine[];
  /** Of the workload; 0 before it starts. */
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

function loadOf(bed: SimBed, options: SimSystemOptions, spec: WorkloadSpec): RunningLoad {
  const { topology, switches, probePeriodMs = 10 } = options;
  const { world } = bed;
  const { client } = guestOf(options.spec);
  const targets = switchesOf(spec, topology).flatMap((site) => {
    const via = switches.get(site);
    invariant(via !== undefined, "every site has its switch");
    return (topology.vms ?? [undefined]).map((vm) => {
      return { site, vm, target: simEndpoint({ ...world, vm: vm ?? world.vm }, via, client) };
    });
  });
  const clock = simClock(bed);
  return new RunningLoad({
    spec: { ...spec, probePeriodMs: spec.probePeriodMs ?? probePeriodMs },
    targets,
    recorder: createRecorder((line) => world.log.record(line), clock.now),
    clock,
    // Thrown from a step of its own, so that it ends the run instead of a simulated process.
    onError: (error) =>
      clock.after(0, () => {
        throw error;
      }),
  });
}

function simClock(bed: SimBed): Clock {
  const { clock } = bed.world;
  return {
    isReal: false,
    now: () => clock.now(),
    after: (span, act) => clock.after(span, act),
    until: (condition, deadline) => bed.waitFor(condition, deadline),
    awaitPromises: () => bed.awaitPromises(),
  };
}

/** @param world its `vm` is the one to reach */
function simEndpoint(world: World, target: SimSwitch, client: GuestClient = KV_CLIENT): Endpoint {
  invariant("dialect" in client, "a simulated guest speaks RESP");
  const dialect = DIALECTS[client.dialect];
  return {
    operations: Object.keys(dialect),
    pace: { connections: 4, window: 16, retryMs: 5 },
    dial(options = {}) {
      invariant(options.driver === undefined, "a workload's own client needs real sockets");
      return respSession(new SimConnection(world, target, options), dialect);
    },
  };
}

/**
 * Connects a workload's clients to the simulated switches, in virtual time. sim-system.ts starts
 * the load that `loadOf` returns.
 */

import { invariant } from "../../../node/core/invariant.ts";
import type { SimBed } from "../../bed/sim/sim-bed.ts";
import type { World } from "../../bed/sim/world.ts";
import { guestOf } from "../../guests/registry.ts";
import type { Clock, Endpoint } from "../../rig/connection.ts";
import type { ClusterSpec, Topology, WorkloadSpec } from "../../rig/rig.ts";
import { DIALECTS, respSession } from "../../workload/clients/dialects.ts";
import { KV_CLIENT } from "../../workload/clients/guest-endpoint.ts";
import type { GuestClient } from "../../workload/contract.ts";
import { createRecorder } from "../../workload/history/recorder.ts";
import { switchesOf } from "../../workload/places.ts";
import { RunningLoad } from "../../workload/workload.ts";
import { SimConnection } from "./sim-connection.ts";
import type { SimSwitch } from "./sim-switch.ts";

export interface SimSystemOptions {
  readonly spec: ClusterSpec;
  readonly topology: Topology;
  /** What clients connect to, by the names in `topology.switches`. */
  readonly switches: ReadonlyMap<string, SimSwitch>;
  /** Milliseconds between two writes of the client that measures downtime. Default 10. */
  readonly probePeriodMs?: number | undefined;
}

export function loadOf(bed: SimBed, options: SimSystemOptions, spec: WorkloadSpec): RunningLoad {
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

export function simClock(bed: SimBed): Clock {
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
export function simEndpoint(
  world: World,
  target: SimSwitch,
  client: GuestClient = KV_CLIENT,
): Endpoint {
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

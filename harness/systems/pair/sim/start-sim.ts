/**
 * Starts a pair in the deterministic simulator, with its invariants checked at every step.
 * `startSim` returns a rig, the object through which faults and the scenario runner control it.
 */
import type { MachineFactory } from "../../../../node/ports/machine.ts";
import { SimBed, type SimBedOptions } from "../../../bed/sim/sim-bed.ts";
import { millis, type World } from "../../../bed/sim/world.ts";
import { simulatedTraitsOf } from "../../../guests/guest.ts";
import { guestOf } from "../../../guests/registry.ts";
import type { ClusterSpec } from "../../../rig/rig.ts";
import { moduleFactoryOf } from "../../../vm/sim/guest.ts";
import { RuleWatch } from "../invariants/rule-watch.ts";
import { SitesWatch } from "../invariants/sites.ts";
import { buildCluster, type Cluster, type ClusterOptions } from "./cluster.ts";
import { type MakeCore, makeCore } from "./core.ts";
import { type SimPairRig, simRigOf } from "./sim-rig.ts";

export interface SimOptions extends Omit<SimBedOptions, "seed"> {
  /** Milliseconds between two writes of the client that measures downtime. Default 10. */
  readonly probePeriodMs?: number;
  /** Per mille of host kills that fall between two actions for one event. Default 500. */
  readonly killAtEffectPerMille?: number;
  /** Default: the built guest. */
  readonly factory?: MachineFactory;
  /** Creates a host's protocol state machine. Tests substitute a faulty one. */
  readonly makeCore?: MakeCore;
}

/**
 * Starts a simulated pair. The same seed gives the same record, byte for byte.
 * @throws HarnessError NOT_BUILT if the guest is not built
 */
export function startSim(spec: ClusterSpec, options: SimOptions): Promise<SimPairRig> {
  return Promise.resolve(startParts(spec, options).rig);
}

export interface SimParts {
  readonly rig: SimPairRig;
  readonly world: World;
  readonly cluster: Cluster;
}

/** Like `startSim`, but also returns the internals, so that a test can attach its own clients. */
export function startParts(spec: ClusterSpec, options: SimOptions): SimParts {
  const bed = new SimBed({ ...options, seed: spec.seed });
  const watchOf: ClusterOptions["watchOf"] = ({ clock, log, vm }, hosts) =>
    new RuleWatch({
      now: () => clock.now(),
      hosts: () => [...hosts.values()],
      record: (service) =>
        cluster.services
          .get(service)
          ?.durable()
          .find((record) => record.vm === vm) ?? null,
      stepUs: SLOWEST_STEP_US,
      silenceUs: millis(spec.failureTimeout ?? 0),
      mayFlip: () => rig.machinesOf(vm).hasFlipped,
      maySplit: spec.peerLoss === "continue" && spec.quorum === "none",
      readsDisk: simulatedTraitsOf(guestOf(spec))?.readsDisk,
      isCompared: spec.release === "compared",
      violated: (name, detail) => bed.violated(name, detail, log),
    });
  const cluster: Cluster = buildCluster(bed, {
    spec,
    factory: options.factory ?? moduleFactoryOf(spec),
    makeCore: options.makeCore ?? makeCore,
    watchOf,
    sites: new SitesWatch({
      refusesReplacedData: spec.seed % 2 === 0,
      violated: (name, detail) => bed.violated(name, detail),
    }),
    exited: (name, status) => bed.endedByItself(name, status),
  });
  const rig: SimPairRig = simRigOf(bed, cluster, {
    spec,
    probePeriodMs: options.probePeriodMs,
    killAtEffectPerMille: options.killAtEffectPerMille ?? 500,
  });
  bed.bringUp([...cluster.processes.values()], [...cluster.links.values()]);
  return { rig, world: bed.world, cluster };
}

/** A step's timeout on the slowest clock, plus the delay of its messages. */
const SLOWEST_STEP_US = millis(2_500);

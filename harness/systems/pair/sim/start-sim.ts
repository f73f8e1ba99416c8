import { readFileSync } from "node:fs";
import { setFlagsFromString } from "node:v8";
import { createMachineFactory } from "../../../../node/machine/machine.ts";
import type { MachineFactory } from "../../../../node/ports/machine.ts";
import { EXIT } from "../../../../node/wire/control.ts";
import { createClock } from "../../../bed/sim/clock.ts";
import { forkDraws } from "../../../bed/sim/draws.ts";
import { createRunLog } from "../../../bed/sim/run-log.ts";
import { millis, type World } from "../../../bed/sim/world.ts";
import type { ClusterSpec } from "../../../rig/rig.ts";
import { vmNamesOf } from "../../vm/vms.ts";
import { volumesOf } from "../dr/dr-site.ts";
import { guestOf } from "../guests/registry.ts";
import { createRuleWatch } from "../invariants/rule-watch.ts";
import { buildCluster, type Cluster, type ClusterOptions } from "./cluster.ts";
import { type MakeCore, makeCore } from "./core.ts";
import { SimRig, type SimRigMore } from "./sim-rig.ts";

export interface SimOptions {
  /** Name of the scenario, for the history's header. */
  readonly scenario: string;
  /** Folder of the run's record, for its history; null: nothing is written. */
  readonly runDir: string | null;
  /** Period of the probe. Unit: milliseconds. Default 10. */
  readonly probePeriodMs?: number;
  /** The share of host kills that fall between two effects of a step. Default 500. */
  readonly killAtEffectPerMille?: number;
  /**
   * Passes frames through the wire codecs. This is slower and must not change the record. Default:
   * in one random run of eight.
   */
  readonly isEncoded?: boolean;
  /** Default: the built guest. */
  readonly factory?: MachineFactory;
  /** Makes a host's core; a test puts a changed one in its place. */
  readonly makeCore?: MakeCore;
}

/**
 * Starts a simulated pair. The same seed gives the same record, byte for byte.
 * @throws HarnessError NOT_BUILT if the guest is not built
 */
export function startSim(spec: ClusterSpec, options: SimOptions): Promise<SimRigMore> {
  return Promise.resolve(startParts(spec, options).rig);
}

export interface SimParts {
  readonly rig: SimRigMore;
  readonly world: World;
  readonly cluster: Cluster;
}

/** As `startSim`, with what the rig hides: a test may have clients of its own. */
export function startParts(spec: ClusterSpec, options: SimOptions): SimParts {
  let rig: SimRig | null = null;
  const world = createWorld(spec, { ...options, hosts: ["a", "b"], bed: () => rig });
  const watchOf: ClusterOptions["watchOf"] = ({ clock, log, vm }, hosts) =>
    createRuleWatch({
      now: () => clock.now(),
      hosts: () => [...hosts.values()],
      record: (service) =>
        cluster.services
          .get(service)
          ?.durable()
          .find((record) => record.vm === vm) ?? null,
      stepUs: SLOWEST_STEP_US,
      mayFlip: () => rig?.machinesOf(vm).hasFlipped ?? false,
      maySplit: spec.peerLoss === "continue" && spec.quorum === "none",
      isCompared: spec.release === "compared",
      violated(name, detail) {
        if (rig?.isStopped !== false) return;
        log.report("invariant", "violation", { name, detail });
        rig.isStopped = true;
      },
    });
  const cluster: Cluster = buildCluster(world, {
    spec,
    factory: options.factory ?? builtFactory(spec),
    makeCore: options.makeCore ?? makeCore,
    watchOf,
    exited: (name, status) => rig?.endedByItself(name, status),
  });
  rig = new SimRig(world, cluster, {
    ...options,
    spec,
    killAtEffectPerMille: options.killAtEffectPerMille ?? 500,
  });
  for (const process of cluster.processes.values()) process.start();
  return { rig, world, cluster };
}

/** The clock and log of a simulation. `bed` is asked when a process throws. */
export function createWorld(
  spec: ClusterSpec,
  options: Pick<SimOptions, "isEncoded"> & {
    readonly hosts: readonly string[];
    readonly vms?: readonly string[];
    readonly bed: () => Pick<SimRig, "endedByItself"> | null;
  },
): World {
  setFlagsFromString(INLINE_LESS);
  const clock = createClock(forkDraws(spec.seed, "ties"));
  const log = createRunLog(clock, options.hosts, options.vms ?? vmNamesOf(spec));
  return {
    seed: spec.seed,
    clock,
    log,
    cluster: `c-${forkDraws(spec.seed, "cluster").id()}`,
    vm: "vm1",
    isEncoded: options.isEncoded ?? forkDraws(spec.seed, "codecs").chance(ENCODED_PER_MILLE),
    guarded(process, act) {
      try {
        act();
      } catch (error: unknown) {
        const why = error instanceof Error ? `${error.name}: ${error.message}` : String(error);
        log.report("harness", "threw", { process, why, stack: stackOf(error) });
        options.bed()?.endedByItself(process, EXIT.invariant);
      }
    },
  };
}

const ENCODED_PER_MILLE = 125;

/**
 * Applies to the whole process. A run spreads its time over many functions, and at V8's default
 * limit (920) inlining them costs more than it saves.
 */
const INLINE_LESS = "--max-inlined-bytecode-size-cumulative=350";

/** A step's timeout on the slowest clock, and the messages around it. */
const SLOWEST_STEP_US = millis(2_500);

/** Stack frames without absolute paths, so that records match across machines. */
function stackOf(error: unknown): readonly string[] {
  if (!(error instanceof Error)) return [];
  const frames = (error.stack ?? "").split("\n").slice(1, 8);
  return frames.map((frame) => frame.replace(/^.*?((?:node|harness)\/[a-z].*?)\)?$/, "$1").trim());
}

let compiled: { readonly key: string; readonly factory: MachineFactory } | null = null;

/** Compiled once for all runs of a process. */
export function builtFactory(spec: ClusterSpec): MachineFactory {
  const key = `${spec.guest}/${spec.memoryPages}/${spec.volumeBlocks}/${spec.release}/${spec.dr === undefined}`;
  if (compiled?.key !== key) {
    const guest = guestOf(spec).wasm();
    const factory = createMachineFactory(readFileSync(guest), {
      guest,
      memoryPages: spec.memoryPages,
      volumes: volumesOf(spec),
      isEachSummed: spec.release === "compared",
    });
    compiled = { key, factory };
  }
  return compiled.factory;
}

/**
 * Builds the rig of a simulated pair: the object through which faults and the scenario runner
 * control and observe it. start-sim.ts calls `simRigOf`. The core is a host's protocol state
 * machine. In one step it takes an event and returns effects, such as sends and disk writes.
 */

import type { HostPeek } from "../../../../node/core/pair/host/peek.ts";
import type { SimBed } from "../../../bed/sim/sim-bed.ts";
import { drawsOf, millis } from "../../../bed/sim/world.ts";
import { vmName } from "../../../record/by-vm.ts";
import type { HistoryLine } from "../../../record/types.ts";
import {
  type ClusterSpec,
  createRig,
  type MachineFaults,
  type PairRig,
  type Rig,
} from "../../../rig/rig.ts";
import type { HostDetails, HostView } from "../../../rig/system.ts";
import { requireAlive } from "../../../rig/targets.ts";
import { simSystemOf } from "../../../vm/sim/sim-system.ts";
import { drStatusOf } from "../dr/dr-status.ts";
import { hasWantedRedundancy } from "../pair-state.ts";
import { type Cluster, hostOf } from "./cluster.ts";
import { simDisksOf, simHardwareOf } from "./sim-hardware.ts";
import type { SimHost } from "./sim-host.ts";

/** The rig, with the simulator's extra introspection. */
export interface SimPairRig extends PairRig {
  readonly history: readonly HistoryLine[];
  /** How often each coverage point of the core was reached. */
  readonly marks: ReadonlyMap<string, number>;
  /** The state of a host's core, for tests. Null while its process is down. */
  peek(host: string, vm?: string): HostPeek | null;
  machinesOf(vm: string): SimMachines;
}

interface SimMachines extends MachineFaults {
  hasFlipped: boolean;
}

export interface SimRigOptions {
  readonly spec: ClusterSpec;
  readonly probePeriodMs: number | undefined;
  /** The share of host kills that fall between two effects of a step. */
  readonly killAtEffectPerMille: number;
}

/**
 * How long a mid-step kill waits for a suitable step. A host steps at every tick, and the probe
 * writes once per period.
 */
const ARMED_KILL_MAX_US = millis(25);
/**
 * How many heartbeat periods to allow for quiescing. One period is half of the longest round trip
 * that the timeouts allow.
 */
const QUIET_HEARTBEATS = 4;

export function simRigOf(bed: SimBed, cluster: Cluster, options: SimRigOptions): SimPairRig {
  const { inFlightWrites, ...system } = simSystemOf(bed, { ...cluster, ...options });
  const living = (name: string, vm?: string): SimHost => {
    const host = hostOf(cluster, name, vm);
    requireAlive(bed, name);
    return host;
  };
  const machines = new Map<string, SimMachines>();
  const machinesOf = (vm: string): SimMachines => {
    const machineOn = (name: string) => living(name, vm).machine();
    const own: SimMachines = machines.get(vm) ?? {
      hasFlipped: false,
      async flip(name, at) {
        own.hasFlipped = true;
        return machineOn(name).flip(at) ? bed.now() : null;
      },
      crash: async (name) => (machineOn(name).crash() ? bed.now() : null),
      async pause(name) {
        machineOn(name).pause(() => undefined);
        return bed.now();
      },
      resume: async (name) => hostOf(cluster, name, vm).machine().resume(),
      isPaused: (name) => hostOf(cluster, name, vm).machine().isPaused,
    };
    machines.set(vm, own);
    return own;
  };
  const peek = (name: string, vm: string = vmName(0)): HostPeek | null => {
    const host = cluster.vms.find(({ world }) => world.vm === vm)?.hosts.get(name);
    return host?.core()?.peek() ?? null;
  };
  const rig: SimPairRig = createRig(bed, {
    ...system,
    ...quiescenceOf(bed, cluster),
    ...simDisksOf(bed, cluster),
    hardware: simHardwareOf(bed, cluster),
    marks: bed.marks,
    machines: machinesOf(vmName(0)),
    machinesOf,
    powerOnGuest: async (name) => living(name, vmName(0)).machine().powerOn?.() ?? false,
    peek,
    inspect: (host) => describeCore(peek(host), system.hosts(), host),
    kill: midStepKill(bed, cluster, options.killAtEffectPerMille, inFlightWrites),
    drStatus: options.spec.dr === undefined ? undefined : () => drStatusOf(bed),
    isRedundant: (vm) => hasWantedRedundancy(rig, options.spec, vm),
    async operator(name, command, vm) {
      const at = bed.now();
      const wallMs = Math.floor(at / 1_000);
      living(name, vm).operate(command.op === "force-boot" ? { ...command, wallMs } : command);
      return at;
    },
  } satisfies Partial<SimPairRig>);
  return rig;
}

/** Sometimes kills the first process, if it is a host, in mid-step. The others die with it. */
function midStepKill(
  bed: SimBed,
  { hosts }: Cluster,
  perMille: number,
  inFlightWrites: () => number,
): Rig["kill"] {
  const draws = drawsOf(bed.world, "kills");
  const isWriting = (): boolean => inFlightWrites() > 0;
  const killInStep = (name: string): void => {
    const host = hosts.get(name);
    if (host === undefined || !host.isAlive() || host.is("paused")) return;
    if (!draws.chance(perMille)) return;
    // A kill that was aimed at a write in flight must still hit one.
    const isAimed = isWriting();
    host.armKill(() => !isAimed || isWriting());
    if (bed.runUntil(() => !host.isAlive(), bed.now() + ARMED_KILL_MAX_US)) return;
    host.armKill(() => false);
    if (isAimed) bed.runUntil(isWriting, bed.now() + ARMED_KILL_MAX_US);
  };
  return (...names) => {
    killInStep(names[0] ?? "");
    return bed.kill(...names);
  };
}

/** Quiesced hosts are also frozen, so that their disks stay as the audit finds them. */
function quiescenceOf(bed: SimBed, { hosts, timing }: Cluster): Pick<Rig, "quiesce" | "release"> {
  return {
    async quiesce() {
      await bed.quiesce(QUIET_HEARTBEATS * millis(timing.beat));
      for (const host of hosts.values()) host.hold("frozen");
    },
    async release() {
      await bed.release();
      for (const host of hosts.values()) {
        host.end("frozen");
        host.end("quiesced");
      }
      bed.resumed(...hosts.keys());
    },
  };
}

function describeCore(
  core: HostPeek | null,
  views: readonly HostView[],
  host: string,
): HostDetails {
  if (core === null) return {};
  return {
    derived: core.derived,
    right: core.right,
    copy: core.copy,
    running: core.running,
    announced: views.some((view) => view.host === host && view.runs),
    rightOnDisk: core.page.right,
    leaseUntilMs: core.leaseUntil,
    session: core.session?.id ?? null,
    peerRight: core.session?.peerRight ?? null,
    durable: core.durable,
    completed: core.completed,
    commitsUnderWay: core.commitsUnderWay,
    barred: core.barred,
  };
}

/** Connects a simulated host of a pair to its machine, and shows the invariants what that does. */
import { GUEST_VOLUME } from "../../../../node/core/dr/copy.ts";
import { invariant } from "../../../../node/core/invariant.ts";
import type { HostConfig } from "../../../../node/core/pair/contract/contract.ts";
import type { HostPeek } from "../../../../node/core/pair/host/peek.ts";
import {
  type MachineEffect,
  type MachineEvent,
  performOnMachine,
} from "../../../../node/machine/effects.ts";
import { contentsOfDisk, HostVolumes, type SumsOf } from "../../../../node/native/host-volumes.ts";
import type { Standstill } from "../../../bed/sim/gate.ts";
import type { World } from "../../../bed/sim/world.ts";
import type { ClusterSpec } from "../../../rig/rig.ts";
import { EventLoop } from "../../../vm/sim/event-loop.ts";
import {
  createSimulatedMachine,
  type MachineWiring,
  type SimulatedMachine,
} from "../../../vm/sim/machines.ts";
import { createStalls } from "../../../vm/sim/sim-machine.ts";
import type { SitesWatch } from "../invariants/sites.ts";
import type { Watch } from "../invariants/watch.ts";

interface Options
  extends Pick<
    MachineWiring,
    "factory" | "draws" | "stalls" | "hostClock" | "isErratic" | "source"
  > {
  readonly config: HostConfig;
  readonly machines: Pick<ClusterSpec, "memoryPages" | "stallMs">;
  readonly watch: Watch;
  readonly sites: SitesWatch;
  readonly standstill: Standstill;
  /** These two are undefined while the host is down. */
  readonly peek: () => HostPeek | undefined;
  readonly sums: () => SumsOf | undefined;
  /** Steps the core. */
  readonly deliver: (event: MachineEvent) => void;
}

export class HostMachine {
  readonly client: SimulatedMachine;
  readonly #loop: EventLoop;
  readonly #volumes: HostVolumes;

  constructor(world: World, options: Options) {
    const { config, watch, sites, peek, sums } = options;
    this.#loop = new EventLoop(world, { ...options, process: config.host });
    const dispatch = dispatcherOf(this.#loop, options);
    const contents = contentsOfDisk(
      (volume) => started(sums())(volume),
      () => started(peek()).isDetached,
    );
    this.#volumes = new HostVolumes(dispatch, contents);
    this.client = createSimulatedMachine(world, {
      ...options.machines,
      ...options,
      traits: config.traits,
      timing: config.timing,
      spec: { volumes: config.volumes, isEachSummed: config.release === "compared" },
      timers: this.#loop,
      dispatch,
      openVolume: (vmBoot, volume) => this.#volumes.open(vmBoot, volume),
      siteChecksums: config.dr && (() => started(peek()).guestChecksumsOf(GUEST_VOLUME)),
      watchProgram(vmBoot) {
        const inPair = watch.programStarted(config.host, vmBoot);
        return config.dr === undefined ? inPair : sites.programStarted(config.dr.site, inPair);
      },
    });
  }

  get isIdle(): boolean {
    return this.client.isIdle && this.#loop.isIdle;
  }

  perform(effect: MachineEffect): void {
    performOnMachine(effect, this.client, this.#volumes);
  }

  kill(): void {
    this.perform({ kind: "machine-stop" });
    this.#loop.reset();
  }
}

function dispatcherOf(loop: EventLoop, options: Options): MachineWiring["dispatch"] {
  const { config, watch, machines, stalls } = options;
  const deliver = (event: MachineEvent): void => {
    if (event.kind === "machine-result") watch.result(config.host, event.vmBoot, event.result);
    options.deliver(event);
  };
  // A simulated thread replies between steps by itself.
  if (config.traits?.readsDisk !== true) return deliver;
  const drawStall = createStalls({ ...machines, stalls });
  return (event) =>
    loop.post(() => deliver(event), event.kind === "machine-result" ? drawStall() : 0);
}

function started<Part>(part: Part | undefined): Part {
  invariant(part !== undefined, "a machine runs on a host that has started");
  return part;
}

/**
 * Builds the machine of a VM on a simulated host. Native and checkpointed guests get the drivers of
 * real hosts, with a simulated program or emulator.
 */
import { CheckpointClient } from "../../../node/checkpoint/checkpoint-client.ts";
import type { VmBoot } from "../../../node/core/identity.ts";
import { invariant } from "../../../node/core/invariant.ts";
import type { MachineSpec } from "../../../node/core/machine/entry.ts";
import type { MachineTraits } from "../../../node/core/machine/traits.ts";
import type { Timing } from "../../../node/core/timing.ts";
import { callbacksFor } from "../../../node/machine/effects.ts";
import type { HostVolumes } from "../../../node/native/host-volumes.ts";
import { NativeClient, type Route } from "../../../node/native/native-client.ts";
import type { MachineFactory } from "../../../node/ports/machine.ts";
import type { MachineClient, Timers } from "../../../node/ports/machine-client.ts";
import { LeaseGate } from "../../../node/route/lease-gate.ts";
import { routeExpiryOf } from "../../../node/route/route-expiry.ts";
import type { HostClock } from "../../bed/sim/host-clock.ts";
import type { World } from "../../bed/sim/world.ts";
import { EMULATOR_PAGES, SimEmulator } from "./program/sim-emulator.ts";
import { SimProgram } from "./program/sim-program.ts";
import type { ProgramWatch } from "./program/watched-device.ts";
import { SimMachine, type SimMachineOptions } from "./sim-machine.ts";

export type SimulatedMachine = MachineClient & { readonly isPaused: boolean };

export interface MachineWiring extends Omit<SimMachineOptions, "factory"> {
  readonly traits: MachineTraits | undefined;
  /** Null for a native program. */
  readonly factory: MachineFactory | null;
  readonly spec: Pick<MachineSpec, "volumes" | "isEachSummed">;
  readonly isErratic: boolean;
  /** The host, as events name it. */
  readonly source: string;
  readonly timers: Timers;
  readonly hostClock: HostClock;
  readonly timing: Pick<Timing, "beat" | "lease">;
  readonly openVolume: HostVolumes["open"];
  /** Set if the VM has a recovery site. */
  readonly siteChecksums?: (() => ArrayLike<number>) | undefined;
  readonly watchProgram: (vmBoot: VmBoot) => ProgramWatch;
}

/** The longest turn of the event loop of the process that forwards clients. */
const FORWARDER_TURN_US = 60;

export function createSimulatedMachine(world: World, wiring: MachineWiring): SimulatedMachine {
  const { traits, factory, draws, watchProgram, isErratic, source } = wiring;
  const { clock } = world;
  const shared = { ...wiring, ...callbacksFor(wiring.dispatch) };
  if (traits?.hasOwnNetwork === true) {
    const gate = new LeaseGate(
      () => clock.now(),
      (act) => clock.after(draws.between(1, FORWARDER_TURN_US), act),
    );
    const reportNotStarted = (why: string): void => {
      world.log.report(source, "guest-not-started", { vm: world.vm, cause: "exit", why });
    };
    return new NativeClient({
      ...shared,
      route: routeThrough(gate, wiring),
      createProgram: (boot) =>
        new SimProgram({
          ...boot,
          clock,
          draws,
          gate,
          isErratic,
          reportNotStarted,
          watch: watchProgram(boot.vmBoot),
        }),
    });
  }
  invariant(factory !== null, "a guest is a program or has a module");
  if (traits?.readsDisk !== true) return new SimMachine(world, { ...wiring, factory });
  return new CheckpointClient({
    ...shared,
    emulators: {
      pages: EMULATOR_PAGES,
      start: (boot) =>
        new SimEmulator({ ...boot, clock, draws, factory, watch: watchProgram(boot.vmBoot) }),
    },
  });
}

function routeThrough(gate: LeaseGate, { hostClock, timing }: MachineWiring): Route {
  return {
    grant(host, now) {
      const { vmBoot, servingGen: gen } = host;
      if (vmBoot === null || gen === null) return;
      const untilUs = Math.floor(hostClock.when(routeExpiryOf(host, now, timing)));
      gate.setLease({ vmBoot, gen, untilUs, address: "", port: 0 });
    },
    revoke: () => gate.setLease(null),
  };
}

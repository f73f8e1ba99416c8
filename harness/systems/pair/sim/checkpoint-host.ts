/**
 * Attaches a checkpointed VM to a simulated host. It is the factory of that host's machines, and
 * runs the same replica and feeder as node/checkpoint/checkpoint-client.ts does on a real one.
 */
import { Feeder } from "../../../../node/checkpoint/feeder.ts";
import { Replica } from "../../../../node/checkpoint/replica.ts";
import type { VmBoot } from "../../../../node/core/identity.ts";
import { invariant } from "../../../../node/core/invariant.ts";
import type { HostEffect } from "../../../../node/core/pair/contract/contract.ts";
import type { HostPeek } from "../../../../node/core/pair/host/peek.ts";
import { contentsOfDisk, HostVolumes } from "../../../../node/native/host-volumes.ts";
import type { Machine, MachineFactory } from "../../../../node/ports/machine.ts";
import type { Draws } from "../../../bed/sim/draws.ts";
import { drawsOf, type World } from "../../../bed/sim/world.ts";
import { EMULATOR_PAGES, SimEmulator } from "../../vm/sim/program/sim-emulator.ts";
import type { ProgramHostOptions } from "./program-host.ts";

/** The longest turn of a host's event loop. */
const TURN_US = 300;

function notExecuted(): never {
  invariant(false, "a replica executes no guest");
}

export class CheckpointHost implements MachineFactory {
  readonly #world: World;
  readonly #options: ProgramHostOptions;
  readonly #guests: MachineFactory;
  readonly #volumes: HostVolumes;
  readonly #draws: Draws;
  #vmBoot: VmBoot | null = null;
  #feeder: Feeder | null = null;

  /** @param guests starts the guest that the emulator runs */
  constructor(world: World, options: ProgramHostOptions, guests: MachineFactory) {
    this.#world = world;
    this.#options = options;
    this.#guests = guests;
    // Only `isWritten` asks for this, which a checkpointed VM does not use.
    this.#volumes = new HostVolumes(
      options.dispatch,
      contentsOfDisk(options.sumsOf, () => true),
    );
    this.#draws = drawsOf(world, `emulator ${options.config.host}`);
  }

  start(): Machine {
    return this.restore(undefined).machine;
  }

  restore(parts: readonly Uint8Array[] | undefined): ReturnType<MachineFactory["restore"]> {
    const { volumes, release } = this.#options.config;
    const spec = { volumes, isEachSummed: release === "compared", pages: EMULATOR_PAGES };
    const replica = new Replica(spec, parts);
    this.#feeder = this.#feederOf(replica);
    const machine: Machine = {
      run: (entries) => replica.run(entries),
      freeze: () => replica.freeze(),
      readFrozen: () => replica.readFrozen(),
      crash: () => replica.fail("injected crash"),
      reserve: notExecuted,
      digest: notExecuted,
      flip: notExecuted,
    };
    return { machine, state: replica.restored };
  }

  /** Call this after the effects of each step. */
  stepped(host: HostPeek, effects: readonly HostEffect[]): void {
    for (const effect of effects) {
      const isNew = effect.kind === "machine-start" || effect.kind === "machine-restore";
      if (isNew || effect.kind === "machine-stop") this.stop();
      if (isNew) this.#vmBoot = effect.vmBoot;
      if (effect.kind === "guest-data") this.#volumes.answer(effect.id, effect.bytes);
    }
    this.#feeder?.observe(host, this.#world.clock.now() / 1_000);
  }

  stop(): void {
    this.#feeder?.stop();
    this.#feeder = null;
    this.#volumes.dropReads();
  }

  #feederOf(replica: Replica): Feeder {
    const { config, watch, dispatch } = this.#options;
    const { clock } = this.#world;
    const draws = this.#draws;
    const vmBoot = this.#vmBoot;
    const [shape] = config.volumes;
    invariant(vmBoot !== null && shape !== undefined, "a VM boots on a volume");
    return new Feeder(replica, {
      startEmulator: (offer) =>
        new SimEmulator({
          ...{ clock, draws, vmBoot, replica, shape, offer },
          factory: this.#guests,
          stored: this.#volumes.open(vmBoot, shape.id),
          watch: watch.programStarted(config.host, vmBoot),
        }),
      inject: (payloads) => dispatch({ kind: "inject", payloads }),
      defer: (act) => clock.after(draws.between(1, TURN_US), act),
    });
  }
}

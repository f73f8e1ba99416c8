/**
 * Attaches a simulated native program to a simulated host. It is the factory of that host's
 * machines, and follows the host's steps as node/native/native-client.ts does on a real one.
 */
import type { VmBoot } from "../../../../node/core/identity.ts";
import { invariant } from "../../../../node/core/invariant.ts";
import type { HostConfig, HostEffect } from "../../../../node/core/pair/contract/contract.ts";
import type { HostPeek } from "../../../../node/core/pair/host/peek.ts";
import { contentsOfDisk, HostVolumes, type SumsOf } from "../../../../node/native/host-volumes.ts";
import type { Machine, MachineFactory } from "../../../../node/ports/machine.ts";
import type { HostClock } from "../../../bed/sim/host-clock.ts";
import { drawsOf, type World } from "../../../bed/sim/world.ts";
import { SimProgram } from "../../vm/sim/program/sim-program.ts";
import type { Watch } from "../invariants/watch.ts";
import type { HostInput } from "./core.ts";

export interface ProgramHostOptions {
  readonly config: HostConfig;
  readonly watch: Watch;
  readonly clock: HostClock;
  readonly sumsOf: SumsOf;
  readonly dispatch: (event: HostInput) => void;
}

function noSnapshots(): never {
  invariant(false, "the memory of a program is neither copied nor compared");
}

export class ProgramHost implements MachineFactory {
  readonly restore = noSnapshots;
  readonly #world: World;
  readonly #options: ProgramHostOptions;
  readonly #volumes: HostVolumes;
  #vmBoot: VmBoot | null = null;
  #program: SimProgram | null = null;
  #isDetached = false;

  constructor(world: World, options: ProgramHostOptions) {
    this.#world = world;
    this.#options = options;
    this.#volumes = new HostVolumes(
      options.dispatch,
      contentsOfDisk(options.sumsOf, () => this.#isDetached),
    );
  }

  start(): Machine {
    const { config, watch, clock: hostClock, dispatch } = this.#options;
    const { clock } = this.#world;
    const vmBoot = this.#vmBoot;
    const [shape] = config.volumes;
    invariant(vmBoot !== null && shape !== undefined, "a program boots on a volume");
    const program = new SimProgram({
      clock,
      hostClock,
      shape,
      timing: config.timing,
      draws: drawsOf(this.#world, `program ${vmBoot.id}`),
      stored: this.#volumes.open(vmBoot, shape.id),
      watch: watch.programStarted(config.host, vmBoot),
      wake: () => clock.after(0, () => dispatch({ kind: "inject", payloads: [{ kind: "tick" }] })),
    });
    this.#program = program;
    return {
      run: (entries) => program.run(entries),
      crash: () => program.crash(),
      reserve: noSnapshots,
      digest: noSnapshots,
      freeze: noSnapshots,
      readFrozen: noSnapshots,
      flip: noSnapshots,
    };
  }

  /** Call this after the effects of each step. */
  stepped(host: HostPeek, effects: readonly HostEffect[]): void {
    this.#isDetached = host.isDetached;
    for (const effect of effects) {
      if (effect.kind === "machine-stop" || effect.kind === "machine-start") this.stop();
      if (effect.kind === "machine-start") this.#vmBoot = effect.vmBoot;
    }
    this.#program?.observe(host);
    for (const effect of effects) {
      if (effect.kind === "guest-data") this.#volumes.answer(effect.id, effect.bytes);
    }
  }

  stop(): void {
    this.#program?.stop();
    this.#program = null;
    this.#volumes.dropReads();
  }
}

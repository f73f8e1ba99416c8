/**
 * Runs a checkpointed VM image behind the `MachineClient` interface. The machine that the host's
 * core sees is a replica (node/checkpoint), which needs no thread. On the active host, QEMU runs
 * ahead of it. On the standby, a QEMU waits so that a takeover need not start one.
 */

import type { VmBoot } from "../core/identity.ts";
import { invariant } from "../core/invariant.ts";
import type { BootBlock, Entry } from "../core/machine/entry.ts";
import { CHECKPOINT_TRAITS } from "../core/machine/traits.ts";
import type { Instant, Milliseconds } from "../core/units.ts";
import type {
  MachineClient,
  MachineClientOptions,
  ObservedHost,
} from "../io/shared/machine/machine-client.ts";
import type { HostVolumes } from "../native/host-volumes.ts";
import type { CheckpointedFile } from "../ports/process-file.ts";
import type { Report } from "../qemu/meter.ts";
import { QemuProcess } from "../qemu/qemu-process.ts";
import { Runner } from "../qemu/runner.ts";
import { pagesFor } from "../qemu/saved-state.ts";
import { Feeder, type FeederOptions } from "./feeder.ts";
import type { Checkpoint } from "./pieces.ts";
import { Replica } from "./replica.ts";

interface Options extends Omit<MachineClientOptions, "wasm">, Pick<FeederOptions, "inject"> {
  readonly openVolume: HostVolumes["open"];
  readonly report: Report;
}

interface Running {
  readonly vmBoot: VmBoot;
  readonly replica: Replica;
  readonly feeder: Feeder;
  /** The host's requests that wait for the end of a pause. Null unless it is paused. */
  paused: (() => void)[] | null;
}

export class CheckpointClient implements MachineClient {
  readonly traits = CHECKPOINT_TRAITS;
  readonly loaded = Promise.resolve();
  /** A run ends within its call. */
  readonly isIdle = true;
  readonly flip = (): boolean => false;
  readonly #file: CheckpointedFile;
  readonly #options: Options;
  #running: Running | null = null;
  #spare: QemuProcess | null = null;
  #bootTimer: NodeJS.Timeout | undefined;
  #isHeld = false;

  constructor(file: CheckpointedFile, options: Options) {
    this.#file = file;
    this.#options = options;
  }

  start(vmBoot: VmBoot, _blocks: readonly BootBlock[], delay: Milliseconds): void {
    this.#replace(vmBoot);
    this.#bootTimer = setTimeout(() => this.#options.ready(vmBoot), delay);
  }

  restore(vmBoot: VmBoot, parts: readonly Uint8Array[]): void {
    this.#options.restored(vmBoot, this.#replace(vmBoot, parts).restored);
  }

  run(vmBoot: VmBoot, entries: readonly Entry[]): void {
    this.#perform(vmBoot, (replica) => this.#options.result(vmBoot, replica.run(entries)));
  }

  freeze(vmBoot: VmBoot): void {
    this.#perform(vmBoot, (replica) => {
      replica.freeze();
      this.#options.frozen(vmBoot);
    });
  }

  read(vmBoot: VmBoot): void {
    this.#perform(vmBoot, (replica) =>
      this.#options.part(vmBoot, replica.readFrozen() ?? new Uint8Array(0)),
    );
  }

  observe(host: ObservedHost, now: Instant): void {
    if (this.#running === null) return;
    this.#running.feeder.isHeld = this.#isHeld;
    this.#running.feeder.observe(host, now);
    // Starting a process blocks this one briefly, so the frames of this step are sent first.
    if (this.#spare === null && host.lockstep?.role === "standby")
      setImmediate(() => this.#keepSpare(host));
  }

  setHeld(isHeld: boolean): void {
    this.#isHeld = isHeld;
  }

  crash(): boolean {
    if (this.#running !== null) this.#fail(this.#running.replica, "injected crash");
    return this.#running !== null;
  }

  pause(done: (isPaused: boolean) => void): void {
    const running = this.#running;
    const canPause = running?.paused === null;
    if (canPause) running.paused = [];
    done(canPause);
  }

  resume(): void {
    if (this.#running === null) return;
    const requests = this.#running.paused ?? [];
    this.#running.paused = null;
    for (const perform of requests) perform();
  }

  stop(): void {
    clearTimeout(this.#bootTimer);
    this.#running?.feeder.stop();
    this.#running = null;
    this.#spare?.kill();
    this.#spare = null;
  }

  close(): void {
    this.stop();
  }

  #perform(vmBoot: VmBoot, request: (replica: Replica) => void): void {
    const running = this.#running;
    if (running?.vmBoot.id !== vmBoot.id) return;
    if (running.paused === null) request(running.replica);
    else running.paused.push(() => request(running.replica));
  }

  #replace(vmBoot: VmBoot, parts?: readonly Uint8Array[]): Replica {
    this.stop();
    const { spec, inject } = this.#options;
    const pages = pagesFor(this.#file.checkpoints.memoryBytes);
    const replica = new Replica({ ...spec, pages }, parts);
    const feeder = new Feeder(replica, {
      startEmulator: (offer) => this.#startRunner(vmBoot, replica, offer),
      inject,
      defer: (act) => setImmediate(act),
    });
    this.#running = { vmBoot, replica, feeder, paused: null };
    return replica;
  }

  #startRunner(vmBoot: VmBoot, replica: Replica, offer: (checkpoint: Checkpoint) => void): Runner {
    const { spec, openVolume, report } = this.#options;
    const [shape] = spec.volumes;
    invariant(shape !== undefined, "a VM has a volume");
    return new Runner({
      file: this.#file,
      replica,
      shape,
      stored: openVolume(vmBoot, shape.id),
      takeSpare: () => this.#takeSpare(),
      offer,
      fail: (why) => this.#fail(replica, why),
      report,
    });
  }

  #keepSpare(host: ObservedHost): void {
    if (this.#running !== null && host.lockstep?.role === "standby")
      this.#spare ??= new QemuProcess(this.#file, true);
  }

  #takeSpare(): QemuProcess {
    const spare = this.#spare;
    this.#spare = null;
    if (spare?.isUnused === true) return spare;
    spare?.kill();
    return new QemuProcess(this.#file, true);
  }

  /** The host learns of a failure from its next run. */
  #fail(replica: Replica, why: string): void {
    replica.fail(why);
    this.#options.inject([{ kind: "tick" }]);
  }
}

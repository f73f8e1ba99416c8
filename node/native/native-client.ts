/**
 * Runs a native guest, an unmodified program such as PostgreSQL, behind the `MachineClient`
 * interface of WebAssembly guests. The host's driver starts, runs and stops both alike, but this
 * one needs no thread. A run only collects the program's disk writes.
 *
 * The program also executes between runs, so `observe` follows the host's state. While the host may
 * not serve, it freezes the program and closes the route by which clients reach it.
 */
import type { VmBoot } from "../core/identity.ts";
import { invariant } from "../core/invariant.ts";
import type { BootBlock, Entry } from "../core/machine/entry.ts";
import type { HostView } from "../core/machine/host-view.ts";
import { PROGRAM_TRAITS } from "../core/machine/traits.ts";
import type { Instant, Milliseconds } from "../core/units.ts";
import type { MachineClient, MachineClientOptions } from "../io/shared/machine/machine-client.ts";
import type { RouteLeases } from "../io/shared/machine/route-leases.ts";
import type { NativeFile } from "../ports/process-file.ts";
import type { HostVolumes } from "./host-volumes.ts";
import { type NativeHost, NativeMachine } from "./native-machine.ts";
import type { Program } from "./program.ts";
import { SiteMachine, type SiteOptions } from "./site-machine.ts";

interface Options extends NativeHost, Pick<MachineClientOptions, "spec" | "ready" | "result"> {
  readonly openVolume: HostVolumes["open"];
  /** Set if the VM has a recovery site. */
  readonly siteChecksums?: SiteOptions["checksums"] | undefined;
  readonly grantRoute: RouteLeases["grant"];
}

interface Running {
  readonly vmBoot: VmBoot;
  readonly machine: Program;
  readonly timer: NodeJS.Timeout;
  isPaused: boolean;
  /** A run that arrived during a pause. */
  waiting: readonly Entry[] | null;
}

function noSnapshots(): void {
  invariant(false, "a native program never joins lockstep");
}

export class NativeClient implements MachineClient {
  readonly loaded = Promise.resolve();
  /** A run ends within its call. */
  readonly isIdle = true;
  readonly traits = PROGRAM_TRAITS;
  readonly freeze = noSnapshots;
  readonly read = noSnapshots;
  readonly restore = noSnapshots;
  readonly flip = (): boolean => false;
  readonly #file: NativeFile;
  readonly #options: Options;
  #running: Running | null = null;
  #stopped: Promise<unknown> = Promise.resolve();
  #isHeld = false;

  constructor(file: NativeFile, options: Options) {
    this.#file = file;
    this.#options = options;
  }

  start(vmBoot: VmBoot, _blocks: readonly BootBlock[], delay: Milliseconds): void {
    this.stop();
    const machine = this.#create(vmBoot);
    const timer = setTimeout(() => {
      this.#options.ready(vmBoot);
      // The previous program may still hold the port.
      void this.#stopped.then(() => machine.start());
    }, delay);
    this.#running = { vmBoot, machine, timer, isPaused: false, waiting: null };
  }

  #create(vmBoot: VmBoot): Program {
    const options = this.#options;
    const { spec, openVolume, siteChecksums: checksums } = options;
    const [shape] = spec.volumes;
    invariant(shape !== undefined, "a VM has a volume");
    const createGuest = (): NativeMachine =>
      new NativeMachine(this.#file, shape, openVolume(vmBoot, shape.id), options);
    if (checksums === undefined) return createGuest();
    return new SiteMachine({
      ...options,
      guestBlocks: shape.blocks,
      openVolume: (volume) => openVolume(vmBoot, volume),
      checksums,
      createGuest,
    });
  }

  run(vmBoot: VmBoot, entries: readonly Entry[]): void {
    const running = this.#running;
    if (running?.vmBoot.id !== vmBoot.id) return;
    running.waiting = running.isPaused ? entries : null;
    if (!running.isPaused) this.#options.result(vmBoot, running.machine.run(entries));
  }

  observe(host: HostView, now: Instant): void {
    const running = this.#running;
    if (running === null || !host.running || host.vmBoot?.id !== running.vmBoot.id) {
      this.#options.revokeRoute();
      return;
    }
    const mayRun = !running.isPaused && !this.#isHeld && host.mayAcceptInput(now);
    if (mayRun && running.machine.isServing) this.#options.grantRoute(host, now);
    else this.#options.revokeRoute();
    running.machine.settle(host.completed);
    running.machine.setFrozen(!mayRun);
  }

  setHeld(isHeld: boolean): void {
    this.#isHeld = isHeld;
  }

  flush(done: () => void): void {
    if (this.#running === null) done();
    else this.#running.machine.flush(done);
  }

  crash(): boolean {
    this.#running?.machine.fail("injected crash");
    return this.#running !== null;
  }

  pause(done: (isPaused: boolean) => void): void {
    const running = this.#running;
    if (running === null || running.isPaused) {
      done(false);
      return;
    }
    running.isPaused = true;
    this.#options.revokeRoute();
    running.machine.setFrozen(true);
    // The host sees no requests, so it detects the hang by a run that does not return.
    running.machine.wake();
    done(true);
  }

  resume(): void {
    const running = this.#running;
    if (running === null) return;
    running.isPaused = false;
    if (running.waiting !== null) this.run(running.vmBoot, running.waiting);
  }

  stop(): void {
    if (this.#running === null) return;
    clearTimeout(this.#running.timer);
    this.#stopped = Promise.all([this.#stopped, this.#running.machine.stop()]);
    this.#running = null;
  }

  close(): void {
    this.stop();
  }
}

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
import type { BootBlock, Entry, MachineSpec } from "../core/machine/entry.ts";
import type { FlushWatch } from "../core/machine/flush-watch.ts";
import type { HostView } from "../core/machine/host-view.ts";
import { PROGRAM_TRAITS } from "../core/machine/traits.ts";
import type { Instant, Milliseconds } from "../core/units.ts";
import type { MachineCallbacks, MachineClient, Timers } from "../ports/machine-client.ts";
import type { HostVolumes } from "./host-volumes.ts";
import type { GuestProgram, Program, ProgramBoot } from "./program.ts";
import { SiteMachine, type SiteOptions } from "./site-machine.ts";

/** The way by which clients reach the program. */
export interface Route {
  /** Opens or renews it. The caller has checked that the host may serve at `now`. */
  grant(host: HostView, now: Instant): void;
  revoke(): void;
}

interface Options extends Pick<MachineCallbacks, "ready" | "result" | "inject"> {
  readonly spec: Pick<MachineSpec, "volumes">;
  readonly openVolume: HostVolumes["open"];
  /** Set if the VM has a recovery site. */
  readonly siteChecksums?: SiteOptions["checksums"] | undefined;
  readonly route: Route;
  readonly timers: Timers;
  readonly createProgram: (boot: ProgramBoot) => GuestProgram;
}

interface Running {
  readonly vmBoot: VmBoot;
  readonly machine: Program;
  readonly cancelDelay: () => void;
  /**
   * `delayed`: the modelled boot time is passing, and the host sends no runs.
   * `queued`: an earlier program is still ending, and may hold the port.
   */
  phase: "delayed" | "queued" | "started";
  isPaused: boolean;
  /** A run that arrived during a pause. */
  waiting: readonly Entry[] | null;
}

export class NativeClient implements MachineClient {
  readonly loaded = Promise.resolve();
  /** A run ends within its call. */
  readonly isIdle = true;
  readonly traits = PROGRAM_TRAITS;
  readonly flip = (): boolean => false;
  readonly #options: Options;
  #running: Running | null = null;
  /** Stopped programs whose processes still exist. */
  #ending = 0;
  #isHeld = false;

  constructor(options: Options) {
    this.#options = options;
  }

  get isPaused(): boolean {
    return this.#running?.isPaused === true;
  }

  start(vmBoot: VmBoot, _blocks: readonly BootBlock[], delay: Milliseconds): void {
    this.stop();
    const machine = this.#create(vmBoot);
    const cancelDelay = this.#options.timers.after(delay, () => {
      invariant(this.#running?.machine === machine, "a stop cancels the boot delay");
      this.#running.phase = "queued";
      this.#options.ready(vmBoot);
      this.#startIfDue();
    });
    this.#running = {
      vmBoot,
      machine,
      cancelDelay,
      phase: "delayed",
      isPaused: false,
      waiting: null,
    };
  }

  #startIfDue(): void {
    if (this.#running?.phase !== "queued" || this.#ending > 0) return;
    this.#running.phase = "started";
    this.#running.machine.start();
  }

  #create(vmBoot: VmBoot): Program {
    const { spec, openVolume, route, inject, createProgram, siteChecksums } = this.#options;
    const [shape] = spec.volumes;
    invariant(shape !== undefined, "a VM has a volume");
    const host = { wake: () => inject([{ kind: "tick" }]), revokeRoute: () => route.revoke() };
    const createGuest = (): GuestProgram =>
      createProgram({ ...host, vmBoot, shape, stored: openVolume(vmBoot, shape.id) });
    if (siteChecksums === undefined) return createGuest();
    return new SiteMachine({
      ...host,
      guestBlocks: shape.blocks,
      openVolume: (volume) => openVolume(vmBoot, volume),
      checksums: siteChecksums,
      createGuest,
    });
  }

  run(vmBoot: VmBoot, entries: readonly Entry[]): void {
    const running = this.#running;
    if (running?.vmBoot.id !== vmBoot.id) return;
    invariant(running.phase !== "delayed", "a machine runs only once it is ready");
    running.waiting = running.isPaused ? entries : null;
    if (!running.isPaused) this.#options.result(vmBoot, running.machine.run(entries));
  }

  observe(host: HostView, now: Instant): void {
    const running = this.#running;
    if (running === null || !host.running || host.vmBoot?.id !== running.vmBoot.id) {
      this.#options.route.revoke();
      return;
    }
    const mayRun = !running.isPaused && !this.#isHeld && host.mayAcceptInput(now);
    if (mayRun && running.machine.isServing) this.#options.route.grant(host, now);
    else this.#options.route.revoke();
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

  watchFlushes(watch: FlushWatch | null): boolean {
    return this.#running?.machine.watchFlushes?.(watch) ?? false;
  }

  powerOn(): boolean {
    return this.#running?.machine.powerOn?.() ?? false;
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
    this.#options.route.revoke();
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
    const running = this.#running;
    if (running === null) return;
    this.#running = null;
    running.cancelDelay();
    this.#ending += 1;
    running.machine.stop(() => {
      this.#ending -= 1;
      this.#startIfDue();
    });
  }

  close(): void {
    this.stop();
  }
}

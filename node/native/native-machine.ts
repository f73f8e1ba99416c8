/**
 * One boot of a native guest: an unmodified program or a VM image, on a replicated volume.
 * node/native/native-client.ts starts, freezes and stops it.
 *
 * The program executes by itself, but its block writes reach the host only as the result of `run`,
 * which the host calls only while it may serve. Clients do not pass through this class. They are
 * forwarded straight to the program while the host holds its lease (node/route).
 */

import type { Server } from "node:net";
import { startEmulator } from "../block/emulator.ts";
import { checkBlank, type Sandbox, startSandbox } from "../block/sandbox.ts";
import type { Entry, MachineResult, VolumeShape } from "../core/machine/entry.ts";
import { BLOCK_SIZE } from "../core/units.ts";
import type { NativeFile } from "../ports/process-file.ts";
import { withDiskWaits } from "./disk-waits.ts";
import { NO_TRAFFIC, type Program } from "./program.ts";
import { ProgramLog } from "./program-log.ts";
import { claimPort, untilReachable, untilReady, whyImageIsLate } from "./readiness.ts";
import { type Claim, MirroredVolume, ownerOf, type StoredVolume } from "./volume.ts";

export interface NativeHost {
  /** Asks the host to call `run`. */
  readonly wake: () => void;
  /** Cuts the clients off. Called before the program loses its disk, so no client sees that. */
  readonly revokeRoute: () => void;
  readonly report: (what: string, fields: Readonly<Record<string, unknown>>) => void;
}

/** The shortest period of `guest-io` events. It grows with the uptime, which bounds the log. */
const IO_PERIOD_MS = 250;
const MIB = 1_024 * 1_024;

export class NativeMachine implements Program {
  readonly volume: MirroredVolume;
  readonly #file: NativeFile;
  readonly #host: NativeHost;
  readonly #log: ProgramLog;
  readonly #ending = new AbortController();
  #sandbox: Sandbox | null = null;
  #timer: NodeJS.Timeout | undefined;
  #endIoPeriod: (() => void) | undefined;
  #isStarting = true;
  /** An image's operating system answers on the network. */
  #hasBooted = false;
  #hasPortOpened = false;
  /** The ports on which an isolated program listens while its own is closed. */
  #otherPorts: readonly string[] = [];
  #isWoken = false;
  #isFrozen = false;
  #failure: string | null = null;

  constructor(file: NativeFile, shape: VolumeShape, stored: StoredVolume, host: NativeHost) {
    this.#file = file;
    this.#host = host;
    this.volume = new MirroredVolume(shape, stored, () => this.wake(), file.imageBytes);
    this.#log = new ProgramLog(file.logFile);
  }

  /** The program is ready for clients, and has not failed. */
  get isServing(): boolean {
    return !this.#isStarting && this.#failure === null;
  }

  /** Mounts the volume and starts the program, or boots the image. */
  start(): void {
    void this.#start();
  }

  async #start(): Promise<void> {
    const { name, listen } = this.#file;
    // These never resolve if the VM stops meanwhile, so they precede taking the port.
    const claimed = await new Promise<Claim>((resolve) =>
      this.volume.claim(ownerOf(this.#file), resolve),
    );
    const isBlank = await checkBlank(this.volume);
    const listener = await claimPort(listen);
    if (listener === null) {
      const why = `${name} cannot start: another program listens on port ${listen.port}`;
      this.#failToStart("port-taken", why);
      return;
    }
    if (this.#file.isolation === undefined) listener.close();
    if (!this.#ending.signal.aborted && this.#failure === null)
      this.#launch(listener, claimed, isBlank);
    if (listener.listening) listener.close();
  }

  #launch(listener: Server, claimed: Claim, isBlank: boolean): void {
    const file = this.#file;
    const isImage = file.imageBytes !== undefined;
    if (claimed === "foreign") {
      this.fail(`the volume holds the data of another guest, so ${file.name} was not started`);
      return;
    }
    const shared = {
      ...file,
      device: withDiskWaits(this.volume, (wait) => {
        if (this.isServing && !this.#ending.signal.aborted)
          this.#host.report("guest-disk-wait", { ...wait });
      }),
      onOutput: (line: string) => this.#takeOutput(line),
      onExit: (how: string, hasExitStatus: boolean) => this.#takeExit(how, hasExitStatus),
    };
    const relay = file.isolation && {
      listener,
      onOpen: () => void this.#awaitReady(),
      onOtherPorts: (ports: readonly string[]) => {
        this.#otherPorts = ports;
      },
    };
    this.#sandbox = isImage
      ? startEmulator({
          ...shared,
          install: claimed === "installed" ? undefined : file.install,
          onInstalled: (done) => this.volume.markInstalled(ownerOf(file), done),
          onStarted: () => void this.#awaitStart("guest-booted"),
        })
      : startSandbox({
          ...shared,
          relay,
          isBlank,
          onMounted: () => void this.#awaitStart("guest-mounted"),
        });
    const giveUp = (): void => this.#failToStart("timeout", this.#explained(this.#late()));
    this.#timer = setTimeout(giveUp, file.startMs);
    this.#sandbox.setFrozen(this.#isFrozen);
  }

  async #awaitStart(event: "guest-booted" | "guest-mounted"): Promise<void> {
    const { signal } = this.#ending;
    if (event === "guest-booted") await untilReachable(this.#file, signal);
    if (signal.aborted) return;
    this.#hasBooted = true;
    this.#host.report(event, {});
    // A relay's port is always open, so the relay reports when the program's is.
    if (this.#file.isolation === undefined) await this.#awaitReady();
  }

  async #awaitReady(): Promise<void> {
    await untilReady(this.#file, this.#ending.signal, () => {
      this.#hasPortOpened = true;
    });
    if (this.#sandbox?.finishInstall === undefined) this.#serve();
    else this.#sandbox.finishInstall(() => this.#serve());
  }

  #failToStart(cause: "exit" | "timeout" | "port-taken", why: string): void {
    if (this.#ending.signal.aborted || this.#failure !== null) return;
    this.#host.report("guest-not-started", { cause, why });
    this.fail(why);
  }

  #takeExit(how: string, hasExitStatus: boolean): void {
    const why = this.#explained(`${this.#file.name} ${this.#ended()} (${how})`);
    const hasRun = this.#hasBooted || this.#file.imageBytes === undefined;
    if (hasExitStatus && hasRun) this.#host.report("guest-exited", { why });
    if (hasExitStatus && this.#isStarting) this.#failToStart("exit", why);
    else this.fail(why);
  }

  #ended(): string {
    if (!this.#isStarting) return "ended";
    return this.#hasBooted || this.#file.imageBytes === undefined
      ? "did not start"
      : "did not boot";
  }

  #late(): string {
    const { name, startMs, imageBytes } = this.#file;
    if (imageBytes !== undefined) return whyImageIsLate(this.#file, this.#hasBooted);
    return `${name} was not ready after ${startMs / 1_000} s, ${this.#whyNotReady()}`;
  }

  #whyNotReady(): string {
    const { isolation, listen } = this.#file;
    const { port } = isolation ?? listen;
    if (this.#hasPortOpened) return `because port ${port} did not send the expected reply`;
    if (isolation === undefined) return `because it never opened port ${port} on ${listen.address}`;
    const others = this.#otherPorts.join(", ");
    return `because it never opened port ${port} (it listens on ${others || "no TCP port"})`;
  }

  run(entries: readonly Entry[]): MachineResult {
    const exec = entries.at(-1)?.i ?? 0;
    const { volume } = this;
    this.#isWoken = false;
    const writes = this.#failure === null && !this.#isFrozen ? volume.take(exec) : [];
    return {
      exec,
      writes,
      flushes: volume.flushes,
      ...NO_TRAFFIC,
      trap: this.#failure === null ? null : { at: exec, why: this.#failure },

      isStarting: this.#isStarting,
    };
  }

  settle(completed: number): void {
    this.volume.settle(completed);
  }

  wake(): void {
    if (this.#isWoken || this.#ending.signal.aborted) return;
    this.#isWoken = true;
    this.#host.wake();
  }

  setFrozen(isFrozen: boolean): void {
    if (isFrozen === this.#isFrozen) return;
    this.#isFrozen = isFrozen;
    this.#sandbox?.setFrozen(isFrozen);
    if (!isFrozen) this.wake();
  }

  /** Writes back the page cache of a program that serves. That of a VM image is out of reach. */
  flush(done: () => void): void {
    const flushed = (): void => {
      // The program may be stopped next, before the period ends.
      this.#endIoPeriod?.();
      done();
    };
    if (this.isServing && this.#sandbox?.flush !== undefined) this.#sandbox.flush(flushed);
    else done();
  }

  /** Kills the program. The next run reports a trap. */
  fail(why: string): void {
    // A late failure of a stopped program must not revoke the route of the next boot.
    if (this.#ending.signal.aborted) return;
    this.#failure ??= why;
    this.#host.revokeRoute();
    this.#sandbox?.cutPower();
    this.wake();
  }

  /** Calls `done` once the program's processes are gone, and its port is free. */
  stop(done: () => void): void {
    this.#ending.abort();
    this.#host.revokeRoute();
    clearTimeout(this.#timer);
    this.#sandbox?.cutPower();
    void Promise.resolve(this.#sandbox?.ended).then(done);
  }

  #serve(): void {
    if (this.#ending.signal.aborted || this.#failure !== null) return;
    clearTimeout(this.#timer);
    this.#isStarting = false;
    this.wake();
    this.#reportIo(performance.now());
  }

  #reportIo(since: number): void {
    const { flushes, written } = this.volume;
    const from = performance.now();
    const report = (): void => {
      clearTimeout(this.#timer);
      if (this.#ending.signal.aborted) return;
      this.#host.report("guest-io", {
        spanUs: Math.round((performance.now() - from) * 1_000),
        flushes: this.volume.flushes - flushes,
        bytes: (this.volume.written - written) * BLOCK_SIZE,
      });
      this.#reportIo(since);
    };
    this.#endIoPeriod = report;
    this.#timer = setTimeout(report, Math.max(IO_PERIOD_MS, (from - since) / 20));
  }

  #takeOutput(line: string): void {
    const wasFull = this.#log.isVolumeFull;
    this.#log.add(line);
    if (this.#log.isVolumeFull && !wasFull)
      this.#host.report("alert", { code: "volume-full", detail: this.#fullVolume() });
  }

  #fullVolume(): string {
    return `the volume of ${Math.round(this.volume.size / MIB)} MiB is full`;
  }

  #explained(what: string): string {
    const why = this.#log.isVolumeFull ? this.#fullVolume() : this.#log.tail;
    return why === "" ? what : `${what}: ${why}`;
  }
}

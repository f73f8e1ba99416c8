/**
 * A native guest on a replicated volume: an unmodified program, or a VM image, which may reboot.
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
import type { FlushWatch } from "../core/machine/flush-watch.ts";
import { BLOCK_SIZE } from "../core/units.ts";
import type { NativeFile } from "../ports/process-file.ts";
import { withDiskWaits } from "./disk-waits.ts";
import { FlushTap } from "./flush-tap.ts";
import { Members } from "./members.ts";
import { NO_TRAFFIC, type Program } from "./program.ts";
import { claimPort, untilReachable, untilReady } from "./readiness.ts";
import { type Exit, type Report, Supervisor } from "./supervisor.ts";
import { type Claim, MirroredVolume, ownerOf, type StoredVolume } from "./volume.ts";

export interface NativeHost {
  /** Asks the host to call `run`. */
  readonly wake: () => void;
  /** Cuts the clients off. Called before the program loses its disk, so no client sees that. */
  readonly revokeRoute: () => void;
  readonly report: Report;
}

/** The shortest period of `guest-io` events. It grows with the uptime, which bounds the log. */
const IO_PERIOD_MS = 250;
/** A period that writes more blocks does not list them. */
const LISTED_BLOCKS_MAX = 256;

export class NativeMachine implements Program {
  readonly volume: MirroredVolume;
  readonly #file: NativeFile;
  readonly #host: NativeHost;
  /** Present for a compose guest. */
  readonly #members: Members | undefined;
  /** Of a compose guest, in the present period of `guest-io`. */
  readonly #writtenBlocks = new Set<number>();
  readonly #ending = new AbortController();
  /** Of the present boot. */
  #supervisor: Supervisor;
  /** The shutdowns since it last served. */
  #reboots = 0;
  #isOff = false;
  #sandbox: Sandbox | null = null;
  #tap: FlushTap | null = null;
  #timer: NodeJS.Timeout | undefined;
  #endIoPeriod: (() => void) | undefined;
  /** From then on a VM keeps its route, so the clients of one that is off are refused at once. */
  #hasServed = false;
  #hasPortOpened = false;
  /** Lists the ports on which the program listens, if the host can tell them from others. */
  #openPorts: (() => readonly string[]) | null = null;
  #isWoken = false;
  #isFrozen = false;
  #failure: string | null = null;

  constructor(file: NativeFile, shape: VolumeShape, stored: StoredVolume, host: NativeHost) {
    this.#file = file;
    this.#host = host;
    const report: Report = (what, fields) => {
      if (!this.#supervisor.signal.aborted) host.report(what, fields);
    };
    this.#members = file.isContainer === true ? new Members(report) : undefined;
    this.volume = new MirroredVolume(shape, stored, () => this.wake(), file.imageBytes);
    this.#supervisor = this.#supervise();
  }

  /** The program has become ready for clients, and has not failed. */
  get isServing(): boolean {
    return this.#hasServed && this.#failure === null;
  }

  /** Mounts the volume and starts the program, or boots the image. */
  start(): void {
    void this.#start();
  }

  powerOn(): boolean {
    if (!this.#isOff || this.#failure !== null) return false;
    this.#isOff = false;
    this.#reboot();
    return true;
  }

  #supervise(): Supervisor {
    return new Supervisor({
      file: this.#file,
      volumeBytes: this.volume.size,
      reboots: this.#reboots,
      report: this.#host.report,
      fail: (why) => this.fail(why),
      whyNotReady: () => this.#whyNotReady(),
      waitsFor: () => this.#waitsFor(),
    });
  }

  async #start(): Promise<void> {
    const { listen } = this.#file;
    // These never resolve if the VM stops meanwhile, so they precede taking the port.
    const claimed = await new Promise<Claim>((resolve) =>
      this.volume.claim(ownerOf(this.#file), resolve),
    );
    const isBlank = await checkBlank(this.volume);
    const listener = await claimPort(listen);
    if (listener === null) {
      const what = `cannot start: another program listens on port ${listen.port}`;
      this.#supervisor.fail(what, "port-taken");
      return;
    }
    if (this.#file.isolation === undefined) listener.close();
    if (!this.#ending.signal.aborted && this.#failure === null)
      this.#launch(listener, claimed, isBlank);
    if (listener.listening) listener.close();
  }

  #launch(listener: Server, claimed: Claim, isBlank: boolean): void {
    const file = this.#file;
    const supervisor = this.#supervisor;
    const isImage = file.imageBytes !== undefined;
    // A compose guest stores its data by name, so its members may change.
    const labelled = this.#members === undefined ? null : this.volume.labelled;
    if (claimed === "foreign" && labelled === null) {
      this.fail(`the volume holds the data of another guest, so ${file.name} was not started`);
      return;
    }
    const shared = {
      ...file,
      device: this.#openDevice(supervisor),
      onOutput: (line: string) => supervisor.takeOutput(line),
      onExit: (how: string, hasExitStatus: boolean, shutdown?: Exit["shutdown"]) =>
        this.#takeExit({ how, hasExitStatus, shutdown }),
    };
    const relay = file.isolation && {
      listener,
      onOpen: () => void this.#awaitReady(supervisor),
      onOtherPorts: (ports: readonly string[]) => {
        this.#openPorts = () => ports;
      },
    };
    if (!isImage) supervisor.enter("booting");
    else if (claimed !== "installed") supervisor.enter("copying");
    this.#sandbox = isImage
      ? startEmulator({
          ...shared,
          install: claimed === "installed" ? undefined : file.install,
          onInstalled: (done) => this.volume.markInstalled(ownerOf(file), done),
          onStarted: () => void this.#awaitBoot(supervisor),
        })
      : startSandbox({
          ...shared,
          relay,
          isBlank,
          command: labelled === null ? file.command : [...file.command, labelled],
          onReport: (line) => this.#members?.take(line),
          onMounted: () => void this.#awaitStart(supervisor),
        });
    this.#sandbox.setFrozen(this.#isFrozen);
  }

  /** The tap is outermost, so a flush that it holds is no wait for the disk. */
  #openDevice(supervisor: Supervisor): FlushTap {
    const timed = withDiskWaits(supervisor.watch(this.volume), (wait) => {
      if (this.isServing && !this.#ending.signal.aborted)
        this.#host.report("guest-disk-wait", { ...wait });
    });
    this.#tap?.close();
    this.#tap = new FlushTap(timed, this.#host.report);
    return this.#tap;
  }

  async #awaitBoot(supervisor: Supervisor): Promise<void> {
    supervisor.enter("booting");
    await untilReachable(this.#file, supervisor.signal);
    await this.#awaitStart(supervisor);
  }

  async #awaitStart(supervisor: Supervisor): Promise<void> {
    supervisor.enter("starting");
    // A relay's port is always open, so the relay reports when the program's is.
    if (this.#file.isolation === undefined) await this.#awaitReady(supervisor);
  }

  async #awaitReady(supervisor: Supervisor): Promise<void> {
    await untilReady(this.#file, supervisor.signal, () => {
      this.#hasPortOpened = true;
    });
    if (this.#members !== undefined) {
      this.#members.take(`member ${this.#file.clientMember} listening`);
      await this.#members.ready;
    }
    // A set-up that was never written back is repeated on an empty volume, so it precedes clients.
    if (this.#sandbox?.isSettingUp === true) this.#sandbox.flush?.(() => this.#serve(supervisor));
    else this.#serve(supervisor);
  }

  #takeExit(exit: Exit): void {
    if (exit.shutdown === undefined) {
      this.#supervisor.takeExit(exit);
      return;
    }
    this.volume.flush(() => {
      if (!this.#supervisor.takeExit(exit)) return;
      this.#reboots += 1;
      this.#isOff = exit.shutdown === "off";
      if (this.#isOff) this.#host.report("guest-power", { state: "off" });
      // A flush completes within a step of the host, which cannot take a read.
      else setImmediate(() => this.#reboot());
    });
  }

  #reboot(): void {
    if (this.#ending.signal.aborted || this.#failure !== null) return;
    this.#host.report("guest-power", { state: "rebooting" });
    this.#supervisor = this.#supervise();
    this.start();
  }

  #whyNotReady(): string {
    if (this.#members?.awaited) return `because it was waiting for ${this.#members.awaited}`;
    const { isolation, listen } = this.#file;
    const { port } = isolation ?? listen;
    if (this.#hasPortOpened) return `because port ${port} did not send the expected reply`;
    if (isolation === undefined && this.#openPorts === null)
      return `because it never opened port ${port} on ${listen.address}`;
    const others = this.#openPorts?.().join(", ");
    return `because it never opened port ${port} (it listens on ${others || "no TCP port"})`;
  }

  #waitsFor(): string {
    if (this.#members?.awaited) return `waiting for ${this.#members.awaited}`;
    const { port } = this.#file.isolation ?? this.#file.listen;
    if (this.#hasPortOpened) return `waiting for a reply on port ${port}`;
    const others = this.#openPorts?.().join(", ");
    return `waiting for port ${port}${others === undefined ? "" : ` (open: ${others || "none"})`}`;
  }

  run(entries: readonly Entry[]): MachineResult {
    const exec = entries.at(-1)?.i ?? 0;
    const { volume } = this;
    this.#isWoken = false;
    const writes = this.#failure === null && !this.#isFrozen ? volume.take(exec) : [];
    if (this.#members !== undefined && this.#writtenBlocks.size <= LISTED_BLOCKS_MAX)
      for (const { lba } of writes) this.#writtenBlocks.add(lba);
    return {
      exec,
      writes,
      flushes: volume.flushes,
      ...NO_TRAFFIC,
      trap: this.#failure === null ? null : { at: exec, why: this.#failure },
      isStarting: !this.#hasServed,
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

  watchFlushes(watch: FlushWatch | null): boolean {
    if (this.isServing) this.#tap?.watch(watch);
    return this.isServing;
  }

  /** Kills the program. The next run reports a trap. */
  fail(why: string): void {
    // A late failure of a stopped program must not revoke the route of the next boot.
    if (this.#ending.signal.aborted) return;
    this.#failure ??= why;
    this.#supervisor.stop();
    this.#host.revokeRoute();
    this.#sandbox?.cutPower();
    this.#tap?.close();
    this.wake();
  }

  /** Calls `done` once the program's processes are gone, and its port is free. */
  stop(done: () => void): void {
    this.#ending.abort();
    this.#supervisor.stop();
    this.#host.revokeRoute();
    clearTimeout(this.#timer);
    this.#sandbox?.cutPower();
    this.#tap?.close();
    void Promise.resolve(this.#sandbox?.ended).then(done);
  }

  #serve(supervisor: Supervisor): void {
    if (supervisor.phase === "ended") return;
    supervisor.enter("serving");
    if (this.#reboots > 0) this.#host.report("guest-power", { state: "on" });
    this.#reboots = 0;
    if (this.#hasServed) return;
    this.#hasServed = true;
    this.wake();
    this.#reportIo(performance.now());
  }

  #reportIo(since: number): void {
    const { flushes, written } = this.volume;
    const from = performance.now();
    const blocks = this.#writtenBlocks;
    blocks.clear();
    const report = (): void => {
      clearTimeout(this.#timer);
      if (this.#ending.signal.aborted) return;
      this.#host.report("guest-io", {
        spanUs: Math.round((performance.now() - from) * 1_000),
        flushes: this.volume.flushes - flushes,
        bytes: (this.volume.written - written) * BLOCK_SIZE,
        ...(blocks.size > 0 && blocks.size <= LISTED_BLOCKS_MAX && { blocks: [...blocks] }),
      });
      this.#reportIo(since);
    };
    this.#endIoPeriod = report;
    this.#timer = setTimeout(report, Math.max(IO_PERIOD_MS, (from - since) / 20));
  }
}

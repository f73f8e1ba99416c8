/**
 * One QEMU process of a checkpointed VM, with its sockets (command.ts). A standby starts one in
 * advance, which waits without a `QemuOwner` until a takeover.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import type { Duplex } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { stripVTControlCharacters } from "node:util";
import { type NbdDevice, serveNbd } from "../block/nbd-server.ts";
import { Monitor } from "../block/qemu-monitor.ts";
import type { WorkingMemory } from "../checkpoint/working-memory.ts";
import { invariant } from "../core/invariant.ts";
import type { Exit } from "../native/supervisor.ts";
import type { Accelerator, CheckpointedFile } from "../ports/process-file.ts";
import { checkpointCommand, DEVICES_FILE, FD } from "./command.ts";
import { type MemoryFile, serveMemoryFile } from "./memory-file.ts";
import { readRecords } from "./records.ts";

/** A shell reports a signal as a status above this. */
const SIGNALLED = 128;

export interface QemuOwner {
  readonly memory: WorkingMemory;
  readonly disk: NbdDevice;
  readonly onFrames: (frames: readonly Buffer[]) => void;
  readonly onOutput: (line: string) => void;
  readonly onReport: (line: string) => void;
  /** QEMU has stopped the guest by itself, and stays alive. */
  readonly onHalt: (how: string) => void;
  /** Called after the last output. */
  readonly onExit: (exit: Exit) => void;
}

export class QemuProcess {
  readonly accelerator: Accelerator;
  readonly monitor: Monitor;
  owner: QemuOwner | null = null;
  /** It has not ended, and has cached no memory, which would be stale at a takeover. */
  isUnused = true;
  /** Counts its requests for memory, which show that it works. */
  requests = 0;
  readonly #child: ChildProcess;
  #onDevices: ((state: Buffer) => void) | undefined;

  constructor(file: CheckpointedFile, accelerator: Accelerator, isResumed: boolean) {
    const flags = file.checkpoints.accelerators[accelerator];
    invariant(flags !== undefined, "both hosts allow the same accelerators");
    this.accelerator = accelerator;
    const [program, ...words] = checkpointCommand(
      [...file.command, ...flags],
      file.checkpoints.memoryBytes,
      isResumed,
      file.isContainer,
    );
    const env = { PATH: file.path };
    const stdio = Array.from({ length: FD.reports + 1 }, () => "pipe" as const);
    this.#child = spawn(program, words, { cwd: "/", env, stdio });
    for (const socket of this.#child.stdio) socket?.on("error", () => undefined);
    this.monitor = new Monitor(this.#socket(FD.monitor), (how) => this.owner?.onHalt(how));
    serveMemoryFile(this.#socket(FD.memory), this.#memoryFile(file.checkpoints.memoryBytes));
    serveNbd(this.#socket(FD.disk), this.#diskDevice(file.imageBytes));
    readRecords(this.#socket(FD.network), (frames) => this.owner?.onFrames(frames));
    readRecords(this.#socket(FD.sync), ([state]) => state && this.#onDevices?.(state));
    this.#watchExit();
  }

  /** Leaves the guest stopped, either before its boot or in the state that `devices` holds. */
  async prepare(devices: Uint8Array | null): Promise<void> {
    invariant(this.owner !== null, "a guest needs its memory and its disk");
    await this.monitor.call("qmp_capabilities");
    if (devices === null) return;
    this.#socket(FD.devices).write(devices);
    await this.monitor.call("migrate-incoming", { uri: `fd:${FD.devices}` });
    while ((await this.monitor.call("query-status"))["status"] === "inmigrate") await sleep(1);
  }

  /** Brings the owner's memory up to date with the stopped guest, and returns its device state. */
  async save(): Promise<Buffer> {
    this.#socket(FD.sync).write(".");
    // Despite its name, this needs no Xen. It is QEMU's only command that saves no memory.
    await this.monitor.call("xen-save-devices-state", { filename: DEVICES_FILE, live: false });
    return new Promise((resolve) => {
      this.#onDevices = resolve;
      this.#socket(FD.sync).write(".");
    });
  }

  transmit(frames: readonly Buffer[]): void {
    const records = frames.flatMap((frame) => {
      const head = Buffer.allocUnsafe(4);
      head.writeUInt32BE(frame.length);
      return [head, frame];
    });
    if (records.length > 0) this.#socket(FD.network).write(Buffer.concat(records));
  }

  /** Asks a compose guest to stop its members. It then reboots. */
  stopMembers(): void {
    this.#socket(FD.reports).write("stop\n");
  }

  /** Tells a compose guest the time. */
  sendTime(nowMs: number): void {
    this.#socket(FD.reports).write(`clock ${nowMs}\n`);
  }

  kill(): void {
    this.owner = null;
    for (const socket of this.#child.stdio) socket?.destroy();
  }

  /** Node's pipes are socket pairs, so each carries both directions. */
  #socket(fd: number): Duplex {
    return this.#child.stdio[fd] as Duplex;
  }

  #readLines(fd: number, take: (line: string) => void): void {
    createInterface({ input: this.#socket(fd) })
      .on("line", take)
      .on("error", () => undefined);
  }

  #watchExit(): void {
    let reported: number | null = null;
    for (const fd of [1, 2, FD.output])
      this.#readLines(fd, (line) => this.owner?.onOutput(stripVTControlCharacters(line)));
    this.#readLines(FD.reports, (line) => this.owner?.onReport(line));
    this.#socket(FD.exit).once("data", (status: Buffer) => {
      reported = Number(status.toString());
      this.isUnused = false;
      this.#child.stdin?.destroy();
    });
    this.#child.on("error", (error) => this.owner?.onOutput(error.message));
    this.#child.once("close", (status) => {
      this.isUnused = false;
      const code = reported ?? status ?? 255;
      const hasExitStatus = code <= SIGNALLED;
      const how = hasExitStatus ? `exit status ${code}` : `signal ${code - SIGNALLED}`;
      this.owner?.onExit({ how, hasExitStatus, shutdown: this.monitor.shutdown });
    });
  }

  #memoryFile(size: number): MemoryFile {
    const use = (): WorkingMemory | undefined => {
      this.isUnused = false;
      this.requests += 1;
      return this.owner?.memory;
    };
    return {
      size,
      read: (offset, length) => use()?.read(offset, length) ?? new Uint8Array(length),
      write: (offset, bytes) => use()?.write(offset, bytes),
    };
  }

  /** A waiting QEMU reads only the partition table, to guess a geometry for the firmware. */
  #diskDevice(size: number): NbdDevice {
    return {
      size,
      read: (offset, length, done) =>
        this.owner === null
          ? done(new Uint8Array(length))
          : this.owner.disk.read(offset, length, done),
      write: (offset, bytes, done) => this.owner?.disk.write(offset, bytes, done),
      flush: (done) => (this.owner === null ? done() : this.owner.disk.flush(done)),
    };
  }
}

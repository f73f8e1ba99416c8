/**
 * Runs a VM under QEMU for as long as this host is active, and cuts its checkpoints.
 *
 * The guest runs until a client waits for output, or for `RUN_MAX_MS`. It is then stopped, and its
 * memory, devices, disk writes and TCP state are taken at that one instant. It stays stopped until
 * the previous checkpoint has entered the log, which bounds what a host holds.
 */
import type { Emulator } from "../checkpoint/feeder.ts";
import type { Checkpoint } from "../checkpoint/pieces.ts";
import type { Replica } from "../checkpoint/replica.ts";
import { WorkingDisk } from "../checkpoint/working-disk.ts";
import { WorkingMemory } from "../checkpoint/working-memory.ts";
import type { VolumeShape } from "../core/machine/entry.ts";
import { ProgramLog } from "../native/program-log.ts";
import { whyImageIsLate } from "../native/readiness.ts";
import type { StoredVolume } from "../native/volume.ts";
import type { CheckpointedFile } from "../ports/process-file.ts";
import { installImage } from "./install.ts";
import { type CheckpointCost, CheckpointMeter, type Report } from "./meter.ts";
import { frameOf, receiveFrame } from "./network/station.ts";
import { Tcp } from "./network/tcp.ts";
import { QemuProcess } from "./qemu-process.ts";
import { loadState, type SavedState, saveState } from "./saved-state.ts";
import { StartProbe } from "./start-probe.ts";

/** Bounds a checkpoint's size, and the work that a takeover repeats. */
const RUN_MAX_MS = 500;
/** The period of TCP's retransmissions, the start probe and the watchdog. */
const TICK_MS = 200;
/** QEMU hangs if it neither finishes a command nor uses its memory or disk for this long. */
const HANG_MS = 5_000;
/** A shell reports a signal as a status above this. */
const SIGNALLED = 128;

export interface RunnerOptions {
  readonly file: CheckpointedFile;
  readonly replica: Replica;
  readonly shape: VolumeShape;
  readonly stored: StoredVolume;
  /** A QEMU that waits for a device state. */
  readonly takeSpare: () => QemuProcess;
  readonly offer: (checkpoint: Checkpoint) => void;
  readonly fail: (why: string) => void;
  readonly report: Report;
}

export class Runner implements Emulator {
  readonly #options: RunnerOptions;
  readonly #memory: WorkingMemory;
  readonly #disk: WorkingDisk;
  readonly #tcp: Tcp;
  readonly #log: ProgramLog;
  readonly #ending = new AbortController();
  readonly #ticker = setInterval(() => this.#tick(), TICK_MS);
  readonly #startedAt = performance.now();
  readonly #frames: Buffer[] = [];
  #qemu: QemuProcess | null = null;
  /** Null once the guest serves. */
  #probe: StartProbe | null;
  #meter: CheckpointMeter | null = null;
  #isRunning = false;
  /** The size of the last checkpoint, or null until the replica has applied it. */
  #appliedBytes: number | null = 0;
  /** Tests again what `#until` waits for. */
  #wake: () => void = () => undefined;
  #pendingReads = 0;
  /** Set while QEMU has a command: for how long its count of requests has not changed. */
  #silence: { readonly requests: number; durationMs: number } | null = null;

  constructor(options: RunnerOptions) {
    const { file, replica } = options;
    this.#options = options;
    this.#log = new ProgramLog(file.logFile);
    this.#memory = new WorkingMemory(replica.memory);
    this.#disk = this.#openDisk();
    // A checkpoint lacks the firmware's ROMs. So a guest that does not serve yet boots again.
    const { isStarting, streams } = replica.registers;
    const saved = isStarting ? null : loadState(this.#memory, file.checkpoints.memoryBytes);
    this.#probe = isStarting ? new StartProbe(file) : null;
    this.#tcp = new Tcp(
      {
        guestPort: file.checkpoints.guestPort,
        streams: () => this.#probe?.streams ?? streams,
        transmit: (segment) => this.#frames.push(frameOf(segment)),
      },
      saved?.tcp,
    );
    this.#run(saved).catch((error: unknown) => this.#failWith(error));
  }

  takeInput(): void {
    if (!this.#isRunning) return;
    this.#tcp.transmit();
    this.#qemu?.transmit(this.#frames.splice(0));
    this.#wake();
  }

  applied(bytes: number): void {
    this.#appliedBytes = bytes;
    this.#wake();
  }

  stop(): void {
    this.#ending.abort();
    this.#isRunning = false;
    clearInterval(this.#ticker);
    this.#qemu?.kill();
  }

  #openDisk(): WorkingDisk {
    const { file, replica, shape, stored } = this.#options;
    const read: StoredVolume["read"] = (first, count, done) => {
      this.#pendingReads += 1;
      stored.read(first, count, (bytes) => {
        this.#pendingReads -= 1;
        done(bytes);
      });
    };
    const collect = (): void => {
      this.#disk.collect();
      this.#wake();
    };
    const isEmpty = stored.isEmpty && replica.registers.lastWrite === 0;
    return new WorkingDisk(
      shape,
      { isEmpty, read },
      () => queueMicrotask(collect),
      file.imageBytes,
    );
  }

  async #run(saved: SavedState | null): Promise<void> {
    const { file, takeSpare } = this.#options;
    if (saved === null) await this.#install();
    const qemu = saved === null ? new QemuProcess(file, false) : takeSpare();
    this.#qemu = qemu;
    qemu.owner = {
      memory: this.#memory,
      disk: this.#disk.volume,
      onFrames: (frames) => this.#receive(frames),
      onOutput: (line) => this.#log.add(line),
      onExit: (status) => this.#takeExit(status),
    };
    // A boot has its own deadline, which allows for loading QEMU from a cold disk.
    await (saved === null ? qemu.prepare(null) : this.#watched(qemu.prepare(saved.devices)));
    await this.#cycle(qemu, saved?.clockMs ?? null);
  }

  /** The image reaches the volume in checkpoints that hold only disk writes. */
  async #install(): Promise<void> {
    const disk = this.#disk;
    const progress = { isDone: false };
    disk.blocksWhenFull = true;
    installImage(
      this.#options.file,
      disk.volume,
      (line) => this.#log.add(line),
      this.#ending.signal,
    ).then(
      () => {
        progress.isDone = true;
        this.#wake();
      },
      (error: unknown) => this.#failWith(error),
    );
    do {
      await this.#until(() => this.#isApplied && (progress.isDone || disk.isCheckpointDue));
      this.#cut();
    } while (!progress.isDone);
    disk.blocksWhenFull = false;
  }

  async #cycle(qemu: QemuProcess, savedClockMs: number | null): Promise<void> {
    const { monitor } = qemu;
    const { memoryBytes } = this.#options.file.checkpoints;
    let clockMs = savedClockMs;
    let last: Omit<CheckpointCost, "bytes"> | null = null;
    await this.#resume(qemu);
    for (;;) {
      await this.#untilDue(last?.pauseMs ?? 0);
      this.#isRunning = false;
      await this.#watched(monitor.call("stop"));
      await this.#until(() => this.#isApplied);
      if (last !== null) this.#measure({ ...last, bytes: this.#appliedBytes ?? 0 });
      const devices = await this.#watched(qemu.save());
      if (clockMs !== null) clockMs += monitor.stoppedAt - monitor.resumedAt;
      else if (this.#probe === null) clockMs = monitor.stoppedAt;
      saveState(this.#memory, memoryBytes, {
        devices,
        tcp: this.#tcp.save(),
        clockMs: clockMs ?? 0,
      });
      const { disk } = this.#cut();
      await this.#resume(qemu);
      const pauseMs = Math.max(0, monitor.resumedAt - monitor.stoppedAt);
      if (clockMs !== null) last = { pauseMs, disk, clockBehindMs: monitor.resumedAt - clockMs };
    }
  }

  async #resume({ monitor }: QemuProcess): Promise<void> {
    await this.#watched(monitor.call("cont"));
    this.#isRunning = true;
    this.takeInput();
  }

  /**
   * A guest with more requests to answer may run for as long as it last paused. Stopping it at each
   * reply would leave it almost no time.
   */
  async #untilDue(lastPauseMs: number): Promise<void> {
    const passed = new Set<number>();
    const timers = [lastPauseMs, RUN_MAX_MS].map((ms) =>
      setTimeout(() => {
        passed.add(ms);
        this.#wake();
      }, ms),
    );
    await this.#until(() => {
      if (passed.has(RUN_MAX_MS) || this.#disk.isCheckpointDue) return true;
      if (!this.#isApplied || this.#probe !== null) return false;
      if (this.#options.replica.registers.isStarting) return true;
      return this.#tcp.isCheckpointDue && (!this.#tcp.hasUnanswered || passed.has(lastPauseMs));
    });
    for (const timer of timers) clearTimeout(timer);
  }

  get #isApplied(): boolean {
    return this.#appliedBytes !== null;
  }

  /** Never resolves once the runner has stopped. */
  #until(isMet: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = () => {
        if (!this.#ending.signal.aborted && isMet()) resolve();
      };
      this.#wake();
    });
  }

  #cut(): Checkpoint {
    const isStarting = this.#probe !== null;
    const sessions = isStarting ? [] : this.#tcp.takeActions();
    const checkpoint = { pages: this.#memory.cut(), disk: this.#disk.cut(), sessions, isStarting };
    this.#appliedBytes = null;
    this.#options.offer(checkpoint);
    return checkpoint;
  }

  #measure(cost: CheckpointCost): void {
    this.#meter ??= new CheckpointMeter(this.#options.report);
    this.#meter.add(cost);
  }

  #receive(frames: readonly Buffer[]): void {
    for (const frame of frames) {
      const segment = receiveFrame(frame, (reply) => this.#frames.push(reply));
      if (segment !== null) this.#tcp.receive(segment);
    }
    const probe = this.#probe;
    if (probe !== null) {
      const hadBooted = probe.hasBooted;
      probe.take(this.#tcp.takeActions());
      if (probe.hasBooted && !hadBooted) this.#options.report("guest-booted", {});
      if (probe.isReady) this.#probe = null;
    }
    this.takeInput();
  }

  async #watched<Result>(command: Promise<Result>): Promise<Result> {
    this.#silence = { requests: -1, durationMs: 0 };
    const result = await command;
    this.#silence = null;
    return result;
  }

  /** Silence is counted in ticks, so a host that was itself stopped does not blame QEMU. */
  #tick(): void {
    const { file } = this.#options;
    const requests = this.#qemu?.requests ?? 0;
    if (this.#silence?.requests === requests && this.#pendingReads === 0)
      this.#silence.durationMs += TICK_MS;
    else if (this.#silence !== null) this.#silence = { requests, durationMs: 0 };
    if ((this.#silence?.durationMs ?? 0) >= HANG_MS)
      this.#fail(`${file.name} hangs: QEMU has not answered for ${HANG_MS / 1_000} s`);
    if (this.#probe !== null && performance.now() - this.#startedAt > file.startMs)
      this.#fail(this.#explained(whyImageIsLate(file, this.#probe.hasBooted)), "timeout");
    this.#probe?.tick(TICK_MS);
    this.#tcp.tick();
    this.takeInput();
  }

  #takeExit(status: number): void {
    const { file, report } = this.#options;
    const hasBooted = this.#probe?.hasBooted ?? true;
    const hasExited = status <= SIGNALLED;
    const how = hasExited ? `exit status ${status}` : `signal ${status - SIGNALLED}`;
    const early = hasBooted ? "did not start" : "did not boot";
    const why = this.#explained(`${file.name} ${this.#probe === null ? "ended" : early} (${how})`);
    if (hasExited && hasBooted) report("guest-exited", { why });
    this.#fail(why, hasExited && this.#probe !== null ? "exit" : undefined);
  }

  #failWith(error: unknown): void {
    const why = error instanceof Error ? error.message : String(error);
    this.#fail(this.#explained(`${this.#options.file.name} cannot run: ${why}`));
  }

  /** @param cause set if the guest itself failed to start */
  #fail(why: string, cause?: "exit" | "timeout"): void {
    if (this.#ending.signal.aborted) return;
    if (cause !== undefined) this.#options.report("guest-not-started", { cause, why });
    this.stop();
    this.#options.fail(why);
  }

  #explained(what: string): string {
    return this.#log.tail === "" ? what : `${what}: ${this.#log.tail}`;
  }
}

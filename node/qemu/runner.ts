/**
 * Runs one boot of a VM under QEMU while this host is active, and cuts its checkpoints.
 *
 * The guest runs until a client waits for output, or for `RUN_MAX_MS`. It is then stopped, and its
 * memory, devices, disk writes and TCP state are taken at that one instant. It stays stopped until
 * the previous checkpoint has entered the log, which bounds what a host holds.
 *
 * A checkpoint lacks the firmware's ROMs, so a takeover boots a guest again that does not serve yet.
 * Until then only its disk writes are logged, for which it need not stop.
 */
import type { Emulator } from "../checkpoint/feeder.ts";
import type { Pages } from "../checkpoint/memory.ts";
import type { Checkpoint, GuestPhase } from "../checkpoint/pieces.ts";
import type { Replica } from "../checkpoint/replica.ts";
import { WorkingDisk } from "../checkpoint/working-disk.ts";
import { WorkingMemory } from "../checkpoint/working-memory.ts";
import { invariant } from "../core/invariant.ts";
import type { VolumeShape } from "../core/machine/entry.ts";
import { type Exit, type Report, Supervisor } from "../native/supervisor.ts";
import type { StoredVolume } from "../native/volume.ts";
import type { Accelerator, CheckpointedFile } from "../ports/process-file.ts";
import { type Choice, requireChosen, whyNoKvm } from "./accelerator.ts";
import { ComposeBoot } from "./compose-boot.ts";
import { GuestClock } from "./guest-clock.ts";
import { installImage } from "./install.ts";
import { type CheckpointCost, CheckpointMeter } from "./meter.ts";
import { GuestLink } from "./network/guest-link.ts";
import { TICK_MS } from "./network/retransmission.ts";
import { QemuProcess } from "./qemu-process.ts";
import { loadState, type SavedState, saveState } from "./saved-state.ts";
import { StartProbe } from "./start-probe.ts";

/** Bounds a checkpoint's size, and the work that a takeover repeats. */
const RUN_MAX_MS = 500;
/** QEMU hangs if it neither finishes a command nor uses its memory or disk for this long. */
const HANG_MS = 5_000;
const NO_PAGES: Pages = new Map();

/** Whether QEMU executes the guest. Only the memory of a `paused` one is of one instant. */
type State = "preparing" | "running" | "paused" | "exited" | "stopped";

export interface RunnerOptions {
  readonly file: CheckpointedFile;
  readonly replica: Replica;
  readonly shape: VolumeShape;
  readonly stored: StoredVolume;
  readonly choose: () => Promise<Choice>;
  /** A QEMU that waits for a device state. */
  readonly takeSpare: (accelerator: Accelerator) => QemuProcess;
  readonly offer: (checkpoint: Checkpoint) => void;
  readonly fail: (why: string) => void;
  readonly report: Report;
}

export class Runner implements Emulator {
  readonly #options: RunnerOptions;
  readonly #memory: WorkingMemory;
  readonly #disk: WorkingDisk;
  readonly #link: GuestLink;
  readonly #supervisor: Supervisor;
  readonly #compose: ComposeBoot | null;
  readonly #clock: GuestClock;
  readonly #ticker = setInterval(() => this.#tick(), TICK_MS);
  #state: State = "preparing";
  #qemu: QemuProcess | null = null;
  /** Null once the guest serves. */
  #probe: StartProbe | null;
  #meter: CheckpointMeter | null = null;
  /** Set once the last checkpoint of a guest that has shut down is on its way. */
  #exit: Exit | null = null;
  /** The size of the last checkpoint, or null until the replica has applied it. */
  #appliedBytes: number | null = 0;
  /** Tests again what `#until` waits for. */
  #wake: () => void = () => undefined;
  #pendingReads = 0;
  /** Set while QEMU has a command: for how long its count of requests has not changed. */
  #silence: { readonly requests: number; durationMs: number } | null = null;

  constructor(options: RunnerOptions) {
    const { file, replica, report } = options;
    const { phase, streams, reboots } = replica.registers;
    const fail = (why: string): void => {
      this.stop();
      options.fail(why);
    };
    this.#options = options;
    this.#supervisor = new Supervisor({
      file,
      volumeBytes: file.imageBytes,
      reboots,
      report,
      fail,
      waitsFor: () => `waiting for ${this.#compose?.awaited}`,
      whyNotReady: () => `because it was waiting for ${this.#compose?.awaited}`,
    });
    this.#memory = new WorkingMemory(replica.memory);
    this.#disk = this.#openDisk();
    const saved =
      phase === "serving" ? loadState(this.#memory, file.checkpoints.memoryBytes) : null;
    this.#clock = new GuestClock(saved?.clockMs ?? null);
    this.#compose = file.isContainer
      ? new ComposeBoot(file, this.#supervisor, this.#clock, report)
      : null;
    this.#probe = saved === null ? new StartProbe(file) : null;
    this.#link = new GuestLink(
      {
        ...file.checkpoints,
        onRefused: (target) => report("guest-outgoing", { target }),
        streams: () => this.#probe?.streams ?? streams,
        send: (frames) => this.#qemu?.transmit(frames),
      },
      saved?.tcp,
    );
    this.#spawn(saved === null ? this.#boot() : this.#takeOver(saved));
  }

  takeInput(): void {
    this.#link.transmit();
    this.#wake();
  }

  applied(bytes: number): void {
    this.#appliedBytes = bytes;
    if (this.#exit === null) this.#wake();
    else this.#supervisor.takeExit(this.#exit);
  }

  stop(): void {
    this.#state = "stopped";
    this.#link.pause();
    this.#supervisor.stop();
    clearInterval(this.#ticker);
    this.#qemu?.kill();
  }

  stopMembers(): void {
    // QEMU would deliver it to a paused guest too, in the middle of a checkpoint.
    if (this.#state === "running") this.#qemu?.stopMembers();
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

  async #takeOver({ devices, accelerator }: SavedState): Promise<void> {
    if (accelerator === "kvm") {
      const why = whyNoKvm(await this.#options.choose());
      if (why !== null) throw new Error(`its checkpoint needs KVM, but ${why}`);
      if (this.#state === "stopped") return;
    }
    const qemu = this.#own(this.#options.takeSpare(accelerator));
    this.#supervisor.enter("serving");
    await this.#watched(qemu.prepare(devices));
    this.#correctClock(qemu);
    await this.#watched(this.#resume(qemu));
    this.#options.report("guest-resumed", {});
    await this.#cycle(qemu, false);
  }

  /** The supervisor's deadline stands in for the watchdog: QEMU may load from a cold disk. */
  async #boot(): Promise<void> {
    const { file, choose, report } = this.#options;
    const choice = choose();
    let isInstalled = false;
    const install = async (): Promise<void> => {
      const { volume } = this.#disk;
      await (this.#compose?.setUp(volume) ?? installImage(file, volume, this.#supervisor));
      await choice;
      isInstalled = true;
      this.#wake();
    };
    this.#spawn(install());
    await this.#logDiskUntil(() => isInstalled);
    const accelerator = requireChosen(await choice, report);
    this.#memory.beginBoot();
    this.#supervisor.enter("booting");
    const qemu = this.#own(new QemuProcess(file, accelerator, false));
    await qemu.prepare(null);
    await this.#resume(qemu);
    await this.#logDiskUntil(() => this.#probe === null);
    this.#supervisor.reportFirstCheckpoint();
    await this.#cycle(qemu, true);
  }

  #own(qemu: QemuProcess): QemuProcess {
    this.#qemu = qemu;
    qemu.owner = {
      memory: this.#memory,
      disk: this.#supervisor.watch(this.#disk.volume),
      onFrames: (frames) => this.#receive(frames),
      onOutput: (line) => this.#supervisor.takeOutput(line),
      onReport: (line) => this.#compose?.take(line),
      onHalt: (how) => this.#supervisor.takeExit({ how, hasExitStatus: false }),
      onExit: (exit) => this.#spawn(this.#takeExit(this.#compose?.interpret(exit) ?? exit)),
    };
    return qemu;
  }

  async #logDiskUntil(isDone: () => boolean): Promise<void> {
    const disk = this.#disk;
    disk.blocksWhenFull = true;
    do {
      await this.#until(() => this.#isApplied && (isDone() || disk.hasChanges));
      this.#cut("starting", NO_PAGES);
    } while (!isDone());
    disk.blocksWhenFull = false;
  }

  /** The first pause after a boot carries all its memory, and no client waits for it. */
  async #cycle(qemu: QemuProcess, hasBooted: boolean): Promise<void> {
    const { monitor, accelerator } = qemu;
    const { memoryBytes } = this.#options.file.checkpoints;
    let last: Omit<CheckpointCost, "bytes"> | null = null;
    for (let isFirst = hasBooted; ; isFirst = false) {
      if (!isFirst) await this.#untilDue(last?.pauseMs ?? 0);
      await this.#watched(this.#pause(qemu));
      await this.#until(() => this.#isApplied);
      if (last !== null) this.#measure({ ...last, bytes: this.#appliedBytes ?? 0 });
      const devices = await this.#watched(qemu.save());
      while (this.#memory.isBooting) {
        this.#cut("starting", this.#memory.cutBoot());
        await this.#until(() => this.#isApplied);
      }
      const clockMs = this.#clock.stopAfter(monitor.resumedAt, monitor.stoppedAt);
      const tcp = this.#link.tcp.save();
      saveState(this.#memory, memoryBytes, { devices, accelerator, tcp, clockMs });
      const { disk } = this.#cut("serving", this.#memory.cut());
      this.#correctClock(qemu);
      await this.#watched(this.#resume(qemu));
      const pauseMs = Math.max(0, monitor.resumedAt - monitor.stoppedAt);
      if (!isFirst) last = { pauseMs, disk, clockBehindMs: monitor.resumedAt - clockMs };
    }
  }

  /** Only between a save and the next run. During a save, QEMU would deliver it into the state. */
  #correctClock(qemu: QemuProcess): void {
    const nowMs = Date.now();
    if (this.#compose !== null && this.#clock.claimStep(nowMs)) qemu.sendTime(nowMs);
  }

  async #pause({ monitor }: QemuProcess): Promise<void> {
    invariant(this.#state === "running", "only a running guest is paused");
    this.#link.pause();
    await monitor.call("stop");
    this.#state = "paused";
  }

  async #resume({ monitor }: QemuProcess): Promise<void> {
    await monitor.call("cont");
    this.#state = "running";
    this.#link.resume();
  }

  /** A guest that shuts down has just written out its cache, so its writes are logged (rule CP8). */
  async #takeExit(exit: Exit): Promise<void> {
    this.#state = "exited";
    this.#silence = null;
    this.#link.pause();
    if (exit.shutdown === undefined) {
      this.#supervisor.takeExit(exit);
      return;
    }
    await this.#until(() => this.#isApplied);
    this.#exit = exit;
    this.#cut(exit.shutdown, NO_PAGES);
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
      const { isCheckpointDue, hasUnanswered } = this.#link.tcp;
      return this.#isApplied && isCheckpointDue && (!hasUnanswered || passed.has(lastPauseMs));
    });
    for (const timer of timers) clearTimeout(timer);
  }

  get #isApplied(): boolean {
    return this.#appliedBytes !== null;
  }

  /** Never resolves once the runner has stopped, or after the next call. */
  #until(isMet: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = () => {
        if (this.#state !== "stopped" && isMet()) resolve();
      };
      this.#wake();
    });
  }

  #cut(phase: GuestPhase, pages: Pages): Checkpoint {
    invariant(pages.size === 0 || this.#state === "paused", "memory is cut while the guest pauses");
    const sessions = this.#probe === null ? this.#link.tcp.takeActions() : [];
    const checkpoint = { pages, disk: this.#disk.cut(), sessions, phase };
    this.#appliedBytes = null;
    this.#options.offer(checkpoint);
    return checkpoint;
  }

  #measure(cost: CheckpointCost): void {
    this.#meter ??= new CheckpointMeter(this.#options.report);
    this.#meter.add(cost);
  }

  #receive(frames: readonly Buffer[]): void {
    this.#link.receive(frames);
    this.#probe?.take(this.#link.tcp.takeActions());
    this.#followProbe();
    this.takeInput();
  }

  #followProbe(): void {
    const supervisor = this.#supervisor;
    if (this.#probe?.hasBooted === true && supervisor.phase === "booting")
      supervisor.enter("starting");
    if (this.#probe?.isReady !== true) return;
    // The probe's farewell, if its protocol has one.
    this.#link.transmit();
    this.#probe = null;
    supervisor.enter("serving");
  }

  async #watched<Result>(command: Promise<Result>): Promise<Result> {
    this.#silence = { requests: -1, durationMs: 0 };
    const result = await command;
    this.#silence = null;
    return result;
  }

  /** Silence is counted in ticks, so a host that was itself stopped does not blame QEMU. */
  #tick(): void {
    const requests = this.#qemu?.requests ?? 0;
    if (this.#silence?.requests === requests && this.#pendingReads === 0)
      this.#silence.durationMs += TICK_MS;
    else if (this.#silence !== null) this.#silence = { requests, durationMs: 0 };
    if ((this.#silence?.durationMs ?? 0) >= HANG_MS)
      this.#supervisor.fail(`hangs: QEMU has not answered for ${HANG_MS / 1_000} s`);
    this.#followProbe();
    if (this.#compose?.isReady !== false) this.#probe?.tick(TICK_MS);
    if (this.#supervisor.phase === "booting") this.#link.tcp.retryHandshakes();
    this.takeInput();
  }

  #spawn(task: Promise<void>): void {
    task.catch((error: unknown) =>
      this.#supervisor.fail(
        `cannot run: ${error instanceof Error ? error.message : String(error)}`,
      ),
    );
  }
}

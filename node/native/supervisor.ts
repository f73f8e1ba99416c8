/**
 * Supervises one boot of a native guest, at every level. It keeps the guest's log, reports the
 * progress of its start, enforces the deadline, and decides what the exit of its process means.
 * native-machine.ts and ../qemu/runner.ts start the processes and carry their I/O.
 */
import type { NbdDevice } from "../block/nbd-server.ts";
import type { Shutdown } from "../block/qemu-monitor.ts";
import { invariant } from "../core/invariant.ts";
import type { NativeFile } from "../ports/process-file.ts";
import { ProgramLog } from "./program-log.ts";
import { StartProgress } from "./start-progress.ts";

export type Report = (what: string, fields: Readonly<Record<string, unknown>>) => void;

/**
 * A boot passes through these in order, and may skip some. `booting` lasts until an image's
 * operating system answers, or a program's volume is mounted. The application is then `starting`.
 */
const PHASES = ["new", "copying", "booting", "starting", "serving", "ended"] as const;
type Phase = (typeof PHASES)[number];

export interface Exit {
  readonly how: string;
  /** False if a signal ended the process. */
  readonly hasExitStatus: boolean;
  /** Set if a VM's operating system asked for the exit. */
  readonly shutdown?: Shutdown | undefined;
}

export interface SupervisorOptions {
  readonly file: Pick<
    NativeFile,
    | "name"
    | "logFile"
    | "secretsFile"
    | "imageBytes"
    | "isContainer"
    | "startMs"
    | "waitsForProgress"
  >;
  readonly volumeBytes: number;
  /** How often the VM has rebooted or been powered on since it last served. */
  readonly reboots: number;
  readonly report: Report;
  /** Called at most once, and never after `stop`. */
  readonly fail: (why: string) => void;
  /** Why a program's port has not answered. */
  readonly whyNotReady?: () => string;
  /** The port that a starting program has yet to open or answer on. */
  readonly waitsFor?: () => string;
}

const TICK_MS = 250;
/** The periods of `guest-progress` events, with and without progress. */
const REPORT_MS = { progressing: 5_000, idle: 30_000 } as const;
/** A set-up reboots a few times. A VM that has not served after this many reboots is in a loop. */
export const REBOOTS_MAX = 25;
const OUT_OF_MEMORY = "the VM ran out of memory. Raise the option memoryMB";
const MIB = 1_024 * 1_024;

export class Supervisor {
  /** False while the output may hold a secret that this host does not know, such as a new token. */
  isOutputQuotable = true;
  readonly #options: SupervisorOptions;
  readonly #log: ProgramLog;
  readonly #ending = new AbortController();
  #phase: Phase = "new";
  /** Of the present phase. */
  #progress = new StartProgress();
  #hasGuestWritten = false;
  #ticker: NodeJS.Timeout | undefined;
  /** Times count in ticks from the start, so a host that was itself stopped blames no guest. */
  #elapsedMs = 0;
  #progressed = { atMs: 0, steps: 0 };
  #reportedAtMs = 0;

  constructor(options: SupervisorOptions) {
    this.#options = options;
    this.#log = new ProgramLog(options.file.logFile, options.file.secretsFile);
  }

  get phase(): Phase {
    return this.#phase;
  }

  /** Aborts when this boot ends. */
  get signal(): AbortSignal {
    return this.#ending.signal;
  }

  /** Does nothing once the boot has ended, since a probe may finish later. */
  enter(phase: Exclude<Phase, "new" | "ended">): void {
    if (this.#phase === "ended") return;
    invariant(PHASES.indexOf(phase) > PHASES.indexOf(this.#phase), "a boot repeats no phase");
    const { report } = this.#options;
    this.#phase = phase;
    this.#progress = new StartProgress();
    this.#progressed = { atMs: this.#elapsedMs, steps: 0 };
    if (phase === "serving") clearInterval(this.#ticker);
    else this.#ticker ??= setInterval(() => this.#tick(), TICK_MS);
    if (phase === "starting") report(this.#isImage ? "guest-booted" : "guest-mounted", {});
  }

  /** The guest's disk, whose use counts as progress. */
  watch(device: NbdDevice): NbdDevice {
    return {
      size: device.size,
      read: (offset, length, done) => {
        if (this.#phase !== "serving") this.#progress.usedDisk("read", offset, length);
        device.read(offset, length, done);
      },
      write: (offset, bytes, done) => {
        if (this.#phase !== "serving") this.#progress.usedDisk("write", offset, bytes.length);
        if (this.#phase !== "copying") this.#hasGuestWritten = true;
        device.write(offset, bytes, done);
      },
      flush: (done) => device.flush(done),
    };
  }

  /** Tells a waiting user of the last step of a boot, in which a checkpointed VM is silent. */
  reportFirstCheckpoint(): void {
    const progress = { elapsedMs: this.#elapsedMs, idleMs: 0, writtenMiB: 0, line: "" };
    this.#options.report("guest-progress", { phase: "serving", ...progress });
  }

  takeOutput(line: string): void {
    const wasFull = this.#log.isVolumeFull;
    const wasOutOfMemory = this.#isOutOfMemory;
    this.#log.add(line);
    if (this.#isOutOfMemory && !wasOutOfMemory)
      this.#options.report("alert", { code: "guest-out-of-memory", detail: OUT_OF_MEMORY });
    if (this.#phase !== "serving") this.#progress.printed(this.#log.lastLine);
    if (this.#log.isVolumeFull && !wasFull)
      this.#options.report("alert", { code: "volume-full", detail: this.#fullVolume });
  }

  /**
   * Ends the boot. Returns true if the guest's `shutdown` is to be carried out, and otherwise fails.
   * The caller first makes the writes of such a guest durable.
   */
  takeExit({ how, hasExitStatus, shutdown }: Exit): boolean {
    if (this.#phase === "ended") return false;
    const fault = shutdown === undefined ? how : this.#faultBehind(shutdown);
    if (fault === null) {
      this.stop();
      return true;
    }
    const isServing = this.#phase === "serving";
    const hasRun = isServing || this.#phase === "starting" || !this.#isImage;
    const early = hasRun ? "did not start" : "did not boot";
    const why = this.#explained(`${isServing ? "ended" : early} (${fault})`);
    if (hasExitStatus && hasRun) this.#options.report("guest-exited", { why });
    this.#fail(why, hasExitStatus && !isServing ? "exit" : undefined);
    return false;
  }

  /** @param what follows the guest's name */
  fail(what: string, cause?: "timeout" | "port-taken"): void {
    this.#fail(this.#explained(what), cause);
  }

  stop(): void {
    this.#phase = "ended";
    clearInterval(this.#ticker);
    this.#ending.abort();
  }

  get #isImage(): boolean {
    const { imageBytes, isContainer } = this.#options.file;
    return imageBytes !== undefined && isContainer !== true;
  }

  get #isOutOfMemory(): boolean {
    return this.#options.file.imageBytes !== undefined && this.#log.isOutOfMemory;
  }

  get #fullVolume(): string {
    return `the volume of ${Math.round(this.#options.volumeBytes / MIB)} MiB is full`;
  }

  /** A kernel resets the machine after a panic, and so does firmware that finds no boot loader. */
  #faultBehind(shutdown: Shutdown): string | null {
    if (shutdown === "off") return null;
    if (this.#log.hasPanicked) return "kernel panic";
    if (this.#phase === "serving") return null;
    // The next boot would find the same disk, and do the same.
    if (!this.#hasGuestWritten) return "it reset itself with its disk unchanged";
    return this.#options.reboots < REBOOTS_MAX ? null : `${REBOOTS_MAX} reboots in a row`;
  }

  #tick(): void {
    const { file, report } = this.#options;
    const { steps, writtenMiB } = this.#progress;
    this.#elapsedMs += TICK_MS;
    const now = this.#elapsedMs;
    if (steps > this.#progressed.steps) this.#progressed = { atMs: now, steps };
    const idleMs = now - this.#progressed.atMs;
    const pace = this.#progressed.atMs >= this.#reportedAtMs ? "progressing" : "idle";
    if ((file.waitsForProgress === true ? idleMs : now) >= file.startMs)
      this.fail(this.#whyLate(), "timeout");
    else if (now - this.#reportedAtMs >= REPORT_MS[pace]) {
      this.#reportedAtMs = now;
      const line = this.isOutputQuotable ? this.#log.lastLine : "";
      const progress = { phase: this.#phase, elapsedMs: now, idleMs, writtenMiB, line };
      const awaitsPort = this.#phase === "starting" && !this.#isImage;
      const waitsFor = awaitsPort ? this.#options.waitsFor?.() : undefined;
      report("guest-progress", { ...progress, ...(waitsFor !== undefined && { waitsFor }) });
    }
  }

  #whyLate(): string {
    const { file, whyNotReady } = this.#options;
    const seconds = `${file.startMs / 1_000} s`;
    const isIdle = file.waitsForProgress === true;
    if (!this.#isImage)
      return `was not ready after ${seconds}${isIdle ? " without progress" : ""}, ${whyNotReady?.()}`;
    const limit = `within ${seconds}${isIdle ? " of its last progress" : ""}`;
    if (this.#phase === "copying") return `was not copied to the volume ${limit}`;
    if (this.#phase === "starting") return `booted, but the client's port did not answer ${limit}`;
    return `did not boot ${limit}, or has no network: it must use DHCP and let the port through`;
  }

  /** @param cause set if the guest itself failed to start */
  #fail(why: string, cause?: "exit" | "timeout" | "port-taken"): void {
    if (this.#phase === "ended") return;
    this.stop();
    const refusal = this.#log.isProcessorRefused && { isProcessorRefused: true };
    if (cause !== undefined) this.#options.report("guest-not-started", { cause, why, ...refusal });
    this.#options.fail(why);
  }

  #explained(what: string): string {
    const output = this.#isOutOfMemory ? OUT_OF_MEMORY : this.#log.tail;
    const why = this.#log.isVolumeFull ? this.#fullVolume : output;
    return `${this.#options.file.name} ${what}${why === "" ? "" : `: ${why}`}`;
  }
}

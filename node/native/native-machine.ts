/**
 * One boot of a native program, as a machine. The program runs by itself, but its block writes and
 * its replies leave only in the result of a run. The host starts a run only while it may serve, so
 * the lease fences the program as it does a WebAssembly guest.
 */
import { type Sandbox, startSandbox } from "../block/sandbox.ts";
import type { BootBlock, Entry, MachineResult, VolumeShape } from "../core/machine/entry.ts";
import { BLOCK_SIZE } from "../core/units.ts";
import type { NativeFile } from "../ports/process-file.ts";
import { ProgramLog } from "./program-log.ts";
import { isPortFree, untilReady } from "./readiness.ts";
import { Relay } from "./relay.ts";
import { MirroredVolume } from "./volume.ts";

export interface NativeHost {
  /** Asks for a run, even without client input. */
  readonly wake: () => void;
  readonly report: (what: string, fields: Readonly<Record<string, unknown>>) => void;
}

/** The shortest period of `guest-io` events. It grows with the uptime, which bounds the log. */
const IO_PERIOD_MS = 250;
const MIB = 1_024 * 1_024;

export class NativeMachine {
  readonly volume: MirroredVolume;
  readonly #file: NativeFile;
  readonly #host: NativeHost;
  readonly #relay: Relay;
  readonly #log: ProgramLog;
  readonly #ending = new AbortController();
  #sandbox: Sandbox | null = null;
  #timer: NodeJS.Timeout | undefined;
  #isStarting = true;
  #isWoken = false;
  #isFrozen = false;
  #failure: string | null = null;

  constructor(file: NativeFile, shape: VolumeShape, boot: readonly BootBlock[], host: NativeHost) {
    this.#file = file;
    this.#host = host;
    this.volume = new MirroredVolume(shape, boot, () => this.wake());
    this.#relay = new Relay(file.listen, () => this.wake());
    this.#log = new ProgramLog(file.logFile);
  }

  /** Mounts the volume and starts the program. */
  async start(): Promise<void> {
    const file = this.#file;
    const isFree = await isPortFree(file.listen);
    if (this.#ending.signal.aborted || this.#failure !== null) return;
    if (!isFree) {
      this.fail(`${file.name} cannot start: another program listens on port ${file.listen.port}`);
      return;
    }
    if (!this.volume.claim(file.name)) {
      this.fail(`the volume holds the data of another guest, so ${file.name} was not started`);
      return;
    }
    const late = `${file.name} was not ready after ${file.startMs / 1_000} s`;
    this.#timer = setTimeout(() => this.fail(this.#explained(late)), file.startMs);
    this.#sandbox = startSandbox({
      ...file,
      device: this.volume,
      onMounted: () => {
        this.#host.report("guest-mounted", {});
        void untilReady(file, this.#ending.signal).then(() => this.#serve());
      },
      onOutput: (line) => this.#takeOutput(line),
      onExit: (how) => {
        const what = this.#isStarting ? "did not start" : "ended";
        this.fail(this.#explained(`${file.name} ${what} (${how})`));
      },
    });
    this.#sandbox.setFrozen(this.#isFrozen);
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
      ...this.#relay.run(entries),
      timerAt: null,
      trap: this.#failure === null ? null : { at: exec, why: this.#failure },
      chains: [],
      pages: [],
      isStarting: this.#isStarting,
    };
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

  /** Kills the program. The next run reports a trap. */
  fail(why: string): void {
    this.#failure ??= why;
    this.#sandbox?.cutPower();
    this.wake();
  }

  /** Resolves once the program's processes are gone, and its port is free. */
  async stop(): Promise<void> {
    this.#ending.abort();
    clearTimeout(this.#timer);
    this.#relay.close();
    this.#sandbox?.cutPower();
    await this.#sandbox?.ended;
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
      this.#host.report("guest-io", {
        spanUs: Math.round((performance.now() - from) * 1_000),
        flushes: this.volume.flushes - flushes,
        bytes: (this.volume.written - written) * BLOCK_SIZE,
      });
      this.#reportIo(since);
    };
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

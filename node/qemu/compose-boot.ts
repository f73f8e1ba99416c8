/**
 * One boot of a compose guest in a VM. Its set-up runs natively first, as at Level 2, since
 * migrations and init scripts would take minutes under the emulator.
 */
import { existsSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { checkBlank, startSandbox } from "../block/sandbox.ts";
import { Members } from "../native/members.ts";
import { untilReady } from "../native/readiness.ts";
import type { Exit, Report, Supervisor } from "../native/supervisor.ts";
import { type MirroredVolume, ownerOf } from "../native/volume.ts";
import type { NativeFile } from "../ports/process-file.ts";
import type { GuestClock } from "./guest-clock.ts";

const HOLD_POLL_MS = 50;

export class ComposeBoot {
  /** The supervisor in the VM lets clients in. */
  isReady = false;
  readonly #file: NativeFile;
  readonly #supervisor: Supervisor;
  readonly #clock: GuestClock;
  readonly #report: Report;
  /** Of the set-up, and then of the VM. */
  #members: Members;
  #exitStatus: string | undefined;

  constructor(file: NativeFile, supervisor: Supervisor, clock: GuestClock, report: Report) {
    this.#file = { ...file, imageBytes: undefined };
    this.#supervisor = supervisor;
    this.#clock = clock;
    this.#report = report;
    this.#members = new Members(report);
  }

  get awaited(): string {
    if (!this.isReady) return this.#members.awaited || "its members' ports";
    return `a reply on port ${this.#file.listen.port}`;
  }

  /** Resolves once the set-up is on the volume. Never settles after the boot has ended. */
  async setUp(volume: MirroredVolume): Promise<void> {
    await new Promise((resolve) => volume.claim(ownerOf(this.#file), resolve));
    const { labelled } = volume;
    if (labelled === null) throw new Error("the volume holds the data of another guest");
    const isBlank = await checkBlank(volume);
    await new Promise<void>((resolve) => {
      if (!this.#supervisor.signal.aborted)
        this.#runNatively(volume, { labelled, isBlank }, resolve);
    });
    this.#members = new Members(this.#report);
    this.#supervisor.takeOutput("faultline: the members are set up, and now start in the VM");
    this.#supervisor.isOutputQuotable = true;
  }

  /** Takes a report from the VM. */
  take(line: string): void {
    const [kind, status] = line.split(" ");
    if (kind === "mounted" && this.#supervisor.phase === "booting")
      this.#supervisor.enter("starting");
    if (kind === "exit") this.#exitStatus = status;
    if (kind === "clock" && /^\d{13}$/.test(status ?? ""))
      this.#clock.take(Number(status), Date.now());
    if (kind === "load") {
      const busyShare = Number(status) / 100;
      this.#report("guest-load", { isBusy: busyShare > 0.5, busyShare });
    }
    this.isReady ||= kind === "ready";
    this.#members.take(line);
  }

  /** The VM reboots when its supervisor ends. Before the guest serves, that is a failed start. */
  interpret(exit: Exit): Exit {
    if (this.#exitStatus === undefined || this.#supervisor.phase === "serving") return exit;
    return { how: `exit status ${this.#exitStatus}`, hasExitStatus: true };
  }

  /** Lets the harness send its first requests to the members while they run natively. */
  async #hold(signal: AbortSignal): Promise<void> {
    const { holdFile } = this.#file;
    const isHeld = (): boolean => !signal.aborted && holdFile !== undefined && existsSync(holdFile);
    if (!isHeld()) return;
    this.#supervisor.isOutputQuotable = false;
    this.#report("guest-held", {});
    while (isHeld()) await setTimeout(HOLD_POLL_MS);
  }

  #runNatively(
    volume: MirroredVolume,
    { labelled, isBlank }: { readonly labelled: string; readonly isBlank: boolean },
    done: () => void,
  ): void {
    const file = this.#file;
    const supervisor = this.#supervisor;
    const members = this.#members;
    const ending = new AbortController();
    let isSetUp = false;
    const finish = async (): Promise<void> => {
      await members.ready;
      await untilReady(file, ending.signal);
      await this.#hold(ending.signal);
      if (ending.signal.aborted) return;
      // A flush would mark a new volume as installed, which only a start in the VM may do.
      isSetUp = true;
      sandbox.stopMembers?.();
    };
    supervisor.enter("copying");
    const sandbox = startSandbox({
      ...file,
      isBlank,
      command: [...(file.install ?? []), labelled],
      device: supervisor.watch(volume),
      onOutput: (line) => supervisor.takeOutput(line),
      onMounted: () => void finish(),
      onReport(line) {
        isSetUp ||= line === "set-up";
        members.take(line);
      },
      onExit(how, hasExitStatus) {
        ending.abort();
        if (isSetUp) done();
        else supervisor.takeExit({ how, hasExitStatus });
      },
    });
    supervisor.signal.addEventListener("abort", () => {
      ending.abort();
      sandbox.cutPower();
    });
  }
}

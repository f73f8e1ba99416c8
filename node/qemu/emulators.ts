/** Supplies a checkpointed VM with QEMU. On the standby one waits, so a takeover starts none. */

import type { Shutdown } from "../block/qemu-monitor.ts";
import type { EmulatorBoot, Emulators } from "../checkpoint/checkpoint-client.ts";
import type { Report } from "../native/supervisor.ts";
import type { Accelerator, CheckpointedFile } from "../ports/process-file.ts";
import { type Choice, chooseAccelerator, whyNoKvm } from "./accelerator.ts";
import { QemuProcess } from "./qemu-process.ts";
import { Runner } from "./runner.ts";
import { pagesFor } from "./saved-state.ts";

export class QemuEmulators implements Emulators {
  readonly pages: number;
  readonly #file: CheckpointedFile;
  readonly #report: Report;
  #spare: QemuProcess | null = null;
  #isSpareWanted = false;
  #runner: Runner | null = null;
  #choice: Promise<Choice> | undefined;
  readonly #chooseFor: typeof chooseAccelerator;

  constructor(file: CheckpointedFile, report: Report, chooseFor = chooseAccelerator) {
    this.#chooseFor = chooseFor;
    this.pages = pagesFor(file.checkpoints.memoryBytes);
    this.#file = file;
    this.#report = report;
  }

  start(boot: EmulatorBoot): Runner {
    this.#runner = new Runner({
      ...boot,
      file: this.#file,
      report: this.#report,
      choose: () => this.#choose(),
      takeSpare: (accelerator) => this.#takeSpare(accelerator),
    });
    return this.#runner;
  }

  /** Shuts a compose guest down, if it runs here. */
  stopMembers(): void {
    this.#runner?.stopMembers();
  }

  reportPower(state: Shutdown | "on"): void {
    this.#report("guest-power", { state });
  }

  get needsSpare(): boolean {
    return !this.#isSpareWanted;
  }

  keepSpare(): void {
    this.#isSpareWanted = true;
    void this.#choose().then((choice) => {
      const { accelerator } = choice;
      const why = this.#file.checkpoints.accelerators.kvm === undefined ? null : whyNoKvm(choice);
      if (why !== null) this.#report("standby-without-kvm", { why });
      if (this.#isSpareWanted && accelerator !== null)
        this.#spare ??= new QemuProcess(this.#file, accelerator, true);
    });
  }

  dropSpare(): void {
    // It would keep its replica's memory.
    this.#runner = null;
    this.#isSpareWanted = false;
    this.#spare?.kill();
    this.#spare = null;
  }

  #choose(): Promise<Choice> {
    this.#choice ??= this.#chooseFor(this.#file);
    return this.#choice;
  }

  #takeSpare(accelerator: Accelerator): QemuProcess {
    const spare = this.#spare;
    this.#spare = null;
    this.#isSpareWanted = false;
    if (spare?.isUnused === true && spare.accelerator === accelerator) return spare;
    spare?.kill();
    return new QemuProcess(this.#file, accelerator, true);
  }
}

/** Supplies a checkpointed VM with QEMU. On the standby one waits, so a takeover starts none. */

import type { Shutdown } from "../block/qemu-monitor.ts";
import type { EmulatorBoot, Emulators } from "../checkpoint/checkpoint-client.ts";
import type { Report } from "../native/supervisor.ts";
import type { CheckpointedFile } from "../ports/process-file.ts";
import { QemuProcess } from "./qemu-process.ts";
import { Runner } from "./runner.ts";
import { pagesFor } from "./saved-state.ts";

export class QemuEmulators implements Emulators {
  readonly pages: number;
  readonly #file: CheckpointedFile;
  readonly #report: Report;
  #spare: QemuProcess | null = null;
  #runner: Runner | null = null;

  constructor(file: CheckpointedFile, report: Report) {
    this.pages = pagesFor(file.checkpoints.memoryBytes);
    this.#file = file;
    this.#report = report;
  }

  start(boot: EmulatorBoot): Runner {
    const takeSpare = (): QemuProcess => this.#takeSpare();
    this.#runner = new Runner({ ...boot, file: this.#file, report: this.#report, takeSpare });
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
    return this.#spare === null;
  }

  keepSpare(): void {
    this.#spare ??= new QemuProcess(this.#file, true);
  }

  dropSpare(): void {
    // It would keep its replica's memory.
    this.#runner = null;
    this.#spare?.kill();
    this.#spare = null;
  }

  #takeSpare(): QemuProcess {
    const spare = this.#spare;
    this.#spare = null;
    if (spare?.isUnused === true) return spare;
    spare?.kill();
    return new QemuProcess(this.#file, true);
  }
}

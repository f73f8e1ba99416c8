/**
 * A host's disks and clocks, with the faults that the harness injects into them. The faults exist
 * only inside this process: the machine's clock and other files are never touched.
 */

import { truncateSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { type HardwareFaults, HEALTHY } from "../../../core/faults/hardware.ts";
import { SkewedClock } from "../../../core/faults/skewed-clock.ts";
import { FAULTS_VARIABLE, type HardwareReport, hardwareFaults } from "../../../wire/hardware.ts";
import { jsonOf } from "../../../wire/parsed.ts";
import { monotonicMs } from "../process/clock.ts";
import { EndProcess } from "../process/end-process.ts";
import type { Reporter } from "../process/reporter.ts";
import { FaultyDevice } from "./faulty-device.ts";
import { type FileDevice, openFileDevice } from "./file-device.ts";

/** How soon the harness learns of a fault's effect, which is the fault's evidence. */
const REPORT_EVERY_MS = 50;

export class HostHardware {
  readonly clock = new SkewedClock();
  readonly #reporter: Pick<Reporter, "event">;
  /** By path. */
  readonly #disks = new Map<string, FaultyDevice>();
  #faults = HEALTHY;
  #diskCalls = 0;
  /**
   * The next affected call is reported at once, since the host may crash before the timer fires.
   */
  #isReportDue = false;
  #reported: HardwareReport = { diskCalls: 0, driftMs: 0, jumpMs: 0 };
  #timer: NodeJS.Timeout | null = null;

  constructor(reporter: Pick<Reporter, "event">) {
    this.#reporter = reporter;
    this.set(faultsAtStart());
  }

  /** Disk faults affect every file opened here, as if all were on one drive. */
  openDisk(path: string, destageSeed: number | null): FileDevice {
    const device = new FaultyDevice(openFileDevice(path, destageSeed), () => {
      this.#diskCalls += 1;
      if (this.#isReportDue) this.#report();
      this.#isReportDue = false;
    });
    if (this.#faults.disk.kind !== "misdirected") device.setFault(this.#faults.disk);
    this.#disks.set(path, device);
    return device;
  }

  set(faults: HardwareFaults): void {
    if (isDeepStrictEqual(faults, this.#faults)) return;
    const isDiskChanged = !isDeepStrictEqual(faults.disk, this.#faults.disk);
    this.#faults = faults;
    this.#report();
    if (this.#timer === null)
      this.#timer = setInterval(() => this.#report(), REPORT_EVERY_MS).unref();
    this.clock.set(faults.clock, monotonicMs());
    if (!isDiskChanged) return;
    this.#isReportDue = true;
    for (const [index, device] of [...this.#disks.values()].entries()) {
      // The offsets of a misdirected write refer to the first file.
      const isSpared = index > 0 && faults.disk.kind === "misdirected";
      device.setFault(isSpared ? HEALTHY.disk : faults.disk);
    }
  }

  /** Hot-swaps the drive for a blank one, which the host finds when it reopens its files. */
  swapDisk(): void {
    for (const [path, device] of this.#disks) {
      device.unplug();
      truncateSync(path);
    }
  }

  #report(): void {
    const { driftMs, jumpMs } = this.clock.lastError;
    const report = { diskCalls: this.#diskCalls, driftMs: Math.round(driftMs), jumpMs };
    if (isDeepStrictEqual(report, this.#reported)) return;
    this.#reported = report;
    this.#reporter.event("hardware", report);
  }
}

function faultsAtStart(): HardwareFaults {
  // biome-ignore lint/style/noProcessEnv: faults change between starts, the process file does not
  const text = process.env[FAULTS_VARIABLE];
  if (text === undefined) return HEALTHY;
  const faults = jsonOf(text);
  if (hardwareFaults(faults) === null) return faults as HardwareFaults;
  throw new EndProcess(
    "badFile",
    `${FAULTS_VARIABLE} is not valid; only the harness should set it`,
  );
}

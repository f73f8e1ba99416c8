/**
 * The disk and clock faults of real hosts. Each host process injects its own, so the harness holds
 * them here across restarts, and adds up what every incarnation reports about their effect.
 */
import { type HardwareFaults, HEALTHY } from "../../../node/core/faults/hardware.ts";
import { FAULTS_VARIABLE, type HardwareReport } from "../../../node/wire/hardware.ts";
import type { Child } from "../../bed/process/child.ts";

export class LocalHardware {
  readonly #faults = new Map<string, HardwareFaults>();
  readonly #reports = new Map<Child, HardwareReport>();

  faultsOf(host: string): HardwareFaults {
    return this.#faults.get(host) ?? HEALTHY;
  }

  change(host: string, change: Partial<HardwareFaults>): void {
    this.#faults.set(host, { ...this.faultsOf(host), ...change });
  }

  /** A stalled or slow disk is left out until the host is ready, or its start would time out. */
  envOf(host: string): Readonly<Record<string, string>> {
    const faults = this.#faults.get(host);
    if (faults === undefined) return {};
    const disk = faults.disk.kind === "error" ? faults.disk : HEALTHY.disk;
    return { [FAULTS_VARIABLE]: JSON.stringify({ ...faults, disk }) };
  }

  /** The faults to send to a restarted host once it is ready; null if it never had any. */
  afterRestart(host: string): HardwareFaults | null {
    // One write is misdirected at most, so that fault does not outlive its process.
    if (this.faultsOf(host).disk.kind === "misdirected") this.change(host, { disk: HEALTHY.disk });
    return this.#faults.get(host) ?? null;
  }

  take(child: Child, fields: Readonly<Record<string, unknown>>): void {
    this.#reports.set(child, {
      diskCalls: Number(fields["diskCalls"]),
      driftMs: Number(fields["driftMs"]),
      jumpMs: Number(fields["jumpMs"]),
    });
  }

  effectOn(host: string): HardwareReport {
    const total = { diskCalls: 0, driftMs: 0, jumpMs: 0 };
    for (const [{ name }, report] of this.#reports) {
      if (name !== host) continue;
      total.diskCalls += report.diskCalls;
      total.driftMs += report.driftMs;
      total.jumpMs = report.jumpMs;
    }
    return total;
  }
}

/**
 * Detects that other work on this machine disturbed a measurement. `MachineWatch` chooses when the
 * machine is sampled, and `overloadOf` adds the drift of the round trip to what the samples show.
 */
import { cpus } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { percentile } from "../../../../harness/check/shared/stats.ts";
import { usesRealSites } from "../../../../harness/record/beds.ts";
import {
  type CpuTimes,
  FINE_TIMER_MS,
  type MachineReading,
  timesOfOtherWork,
  watchMachine,
} from "../../../../harness/support/machine.ts";
import { type Noise, noiseIn } from "../../../../harness/support/starvation.ts";
import type { Measurement } from "../../../../reports/limits/sweep.ts";

const DRIFT_MAX_MS = 1;
const PAUSE = { everyMs: 2_500, forMs: 100 } as const;

export interface MachineReadings extends Required<Noise> {
  /** Change of the measured round trip across the load. */
  readonly driftMs: number;
}

export function overloadOf({ driftMs, ...noise }: MachineReadings): string[] {
  const drift = driftMs > DRIFT_MAX_MS ? [`round trip drifted by ${driftMs.toFixed(1)} ms`] : [];
  return [...noiseIn(noise), ...drift];
}

/**
 * The change of the round trip that this machine has caused. An emulated link keeps its delay. A
 * real one varies by itself, and that belongs in the measurement.
 */
export function driftOf(
  { rttBeforeMs, rttAfterMs }: Pick<Measurement, "rttBeforeMs" | "rttAfterMs">,
  bed: string,
): number {
  return usesRealSites(bed) ? 0 : Math.abs(rttAfterMs - rttBeforeMs);
}

export class MachineWatch {
  #latesMs: readonly number[] = [];
  readonly #times: () => CpuTimes;
  #idleCores = Infinity;
  #idleInLastPause = Infinity;
  #pausedAt = performance.now();
  #stolen = 0;

  constructor(times = timesOfOtherWork) {
    this.#times = times;
  }

  /** Counts idle cores during a wait in which the cluster has no load. */
  async whileIdle(wait: () => Promise<void>): Promise<void> {
    this.#idleCores = Math.min(this.#idleCores, await this.#idleDuring(wait));
  }

  /**
   * Pauses the load if a pause is due, to notice other work that starts during a long phase. Only
   * two busy pauses in a row count, since the system has short background work of its own.
   */
  pause(now = performance.now()): Promise<void> | null {
    if (now - this.#pausedAt < PAUSE.everyMs) return null;
    this.#pausedAt = now;
    return this.#idleDuring(() => sleep(PAUSE.forMs)).then((idle) => {
      this.#idleCores = Math.min(this.#idleCores, Math.max(idle, this.#idleInLastPause));
      this.#idleInLastPause = idle;
    });
  }

  /** Watches this process's timers, which also show a container's CPU throttling. */
  async whileMeasuring(work: () => Promise<void>): Promise<void> {
    const { latesMs, stealShare } = await this.#readingOf(work);
    this.#latesMs = this.#latesMs.concat(latesMs);
    this.#stolen = Math.max(this.#stolen, stealShare);
  }

  overload(driftMs: number): string[] {
    const lateMs = percentile(this.#latesMs, 0.99) ?? 0;
    const idleCores = this.#idleCores;
    const stolen = this.#stolen;
    return overloadOf({ cores: cpus().length, idleCores, lateMs, driftMs, stolen });
  }

  async #idleDuring(wait: () => Promise<void>): Promise<number> {
    return (await this.#readingOf(wait)).idleCores;
  }

  async #readingOf(work: () => Promise<void>): Promise<MachineReading> {
    const watch = watchMachine(FINE_TIMER_MS, this.#times);
    await work().finally(() => watch.stop());
    return watch.stop();
  }
}

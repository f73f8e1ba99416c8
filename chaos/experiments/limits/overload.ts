/** Evidence that other work on this machine disturbed a point. */
import { cpus } from "node:os";
import { monitorEventLoopDelay } from "node:perf_hooks";

const TIMER_MS = 5;
const LATE_MAX_MS = 5;
const DRIFT_MAX_MS = 1;

export interface MachineReadings {
  readonly cores: number;
  /** Cores that were unused while the cluster had no load. */
  readonly idleCores: number;
  /** By how much the harness's timers were late during the latency phases, at p99. */
  readonly lateMs: number;
  /** Change of the measured round trip across the load. */
  readonly driftMs: number;
}

export function overloadOf({ cores, idleCores, lateMs, driftMs }: MachineReadings): string[] {
  // One request in flight keeps about one core busy.
  const isBusy = idleCores < Math.min(1, cores / 2);
  return [
    ...(isBusy ? [`${idleCores.toFixed(1)} of ${cores} cores idle`] : []),
    ...(lateMs > LATE_MAX_MS ? [`timers ${lateMs.toFixed(0)} ms late`] : []),
    ...(driftMs > DRIFT_MAX_MS ? [`round trip drifted by ${driftMs.toFixed(1)} ms`] : []),
  ];
}

export class MachineWatch {
  readonly #timers = monitorEventLoopDelay({ resolution: TIMER_MS });
  #idleCores = Infinity;

  /** Counts idle cores during a wait in which the cluster has no load. */
  async whileIdle(wait: () => Promise<void>): Promise<void> {
    const idleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0);
    const [idleBefore, began] = [idleMs(), performance.now()];
    await wait();
    const idleCores = (idleMs() - idleBefore) / (performance.now() - began);
    this.#idleCores = Math.min(this.#idleCores, idleCores);
  }

  /** Watches this process's timers, which also show a container's CPU throttling. */
  async whileMeasuring(work: () => Promise<void>): Promise<void> {
    this.#timers.enable();
    await work().finally(() => this.#timers.disable());
  }

  overload(driftMs: number): string[] {
    const lateMs = this.#timers.percentile(99) / 1e6 - TIMER_MS;
    return overloadOf({ cores: cpus().length, idleCores: this.#idleCores, lateMs, driftMs });
  }
}

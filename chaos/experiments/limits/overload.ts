/** Evidence that other work on this machine disturbed a point. */
import { cpus } from "node:os";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { setTimeout as sleep } from "node:timers/promises";

const TIMER_MS = 5;
const LATE_MAX_MS = 5;
const DRIFT_MAX_MS = 1;
const PAUSE = { everyMs: 2_500, forMs: 100 } as const;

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
  #idleInLastPause = Infinity;
  #pausedAt = performance.now();
  readonly #idleMs: () => number;

  /** @param idleMs the idle time of all cores so far */
  constructor(idleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0)) {
    this.#idleMs = idleMs;
  }

  /** Counts idle cores during a wait in which the cluster has no load. */
  async whileIdle(wait: () => Promise<void>): Promise<void> {
    this.#idleCores = Math.min(this.#idleCores, await this.#idleDuring(wait));
  }

  /**
   * A pause between two requests, if one is due, to notice work that starts during a long phase.
   * It takes two busy pauses in a row, since the system has short background work of its own.
   */
  pause(now = performance.now()): Promise<void> | null {
    if (now - this.#pausedAt < PAUSE.everyMs) return null;
    this.#pausedAt = now;
    return this.#idleDuring(() => sleep(PAUSE.forMs)).then((idle) => {
      this.#idleCores = Math.min(this.#idleCores, Math.max(idle, this.#idleInLastPause));
      this.#idleInLastPause = idle;
    });
  }

  async #idleDuring(wait: () => Promise<void>): Promise<number> {
    const [idleBefore, began] = [this.#idleMs(), performance.now()];
    await wait();
    return (this.#idleMs() - idleBefore) / (performance.now() - began);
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

/**
 * Samples how busy this machine is, from the kernel's counters and this process's timers. Call
 * `watchMachine` around a period. starvation.ts says what its reading means for a result.
 */

import { cpus } from "node:os";
import { ownCpuTicks } from "./own-cpu.ts";
import { readOrEmpty } from "./read-or-empty.ts";

/** Each share is of the time that was wanted and not given, from 0 to 1. */
export interface MachineReading {
  readonly cores: number;
  /** The mean number of cores that had nothing to run. */
  readonly idleCores: number;
  /** The time that this thread was ready to run, but waited for a core. */
  readonly waitShare: number;
  /** The CPU time of all cores that a hypervisor withheld. */
  readonly stealShare: number;
  /** The time by which this process's timers were late, without its waits for a core. */
  readonly stallShare: number;
  /** By how much each of those timers was late. */
  readonly latesMs: readonly number[];
}

export interface MachineWatch {
  /** Ends the watch. Later calls return the same reading. */
  stop(): MachineReading;
}

/** Milliseconds of all cores since the boot. */
export type CpuTimes = Readonly<Record<"idle" | "busy" | "stolen", number>>;

/** A timer with this period also sees delays of a few milliseconds. */
export const FINE_TIMER_MS = 5;
const TIMER_MS = 50;
/** The unit of the counters in /proc. */
const TICK_MS = 10;
/** A shorter time has too few ticks for a ratio. */
const RATIO_MIN_MS = 1_000;

/** The numbers of a file's first line. Empty where there is no such file, as on macOS. */
function numbersIn(path: string): readonly number[] {
  const [line = ""] = readOrEmpty(path).split("\n", 1);
  return (line.match(/\d+/g) ?? []).map(Number);
}

/** Node reports neither steal nor the idle time that Linux books as waiting for I/O. */
function cpuTimes(): CpuTimes {
  const fields = numbersIn("/proc/stat").map((ticks) => ticks * TICK_MS);
  if (fields.length === 0)
    return { idle: cpus().reduce((sum, { times }) => sum + times.idle, 0), busy: 0, stolen: 0 };
  const [user = 0, nice = 0, system = 0, idle = 0, ioWait = 0, irq = 0, softIrq = 0, stolen = 0] =
    fields;
  return { idle: idle + ioWait, busy: user + nice + system + irq + softIrq, stolen };
}

/**
 * Counts the work of this process and its descendants as idle time. A database checkpoints and a
 * host scrubs its disk even without load, and that is not other work.
 */
export function timesOfOtherWork(): CpuTimes {
  const times = cpuTimes();
  const ownMs = process.platform === "linux" ? ownCpuTicks() * TICK_MS : 0;
  return { ...times, idle: times.idle + ownMs };
}

/** Milliseconds since the thread's start. */
function threadTimes(): Readonly<Record<"ran" | "waited", number>> {
  const [ranNs = 0, waitedNs = 0] = numbersIn("/proc/thread-self/schedstat");
  return { ran: ranNs / 1e6, waited: waitedNs / 1e6 };
}

export function watchMachine(timerMs = TIMER_MS, times: () => CpuTimes = cpuTimes): MachineWatch {
  const before = { ...times(), ...threadTimes() };
  const began = performance.now();
  const latesMs: number[] = [];
  let tickedAt = began;
  let reading: MachineReading | null = null;
  const tick = (): void => {
    const now = performance.now();
    latesMs.push(Math.max(0, now - tickedAt - timerMs));
    tickedAt = now;
  };
  const timer = setInterval(tick, timerMs).unref();
  const read = (): MachineReading => {
    clearInterval(timer);
    tick();
    const spanMs = Math.max(1, performance.now() - began);
    const after = { ...threadTimes(), ...times() };
    const ranMs = after.ran - before.ran;
    const waitedMs = after.waited - before.waited;
    const stolenMs = after.stolen - before.stolen;
    const lateMs = latesMs.reduce((sum, ms) => sum + ms, 0);
    // Without the kernel's counters, late timers are the only sign of a wait.
    const hasCounters = after.ran > 0;
    return {
      cores: Math.max(1, cpus().length),
      idleCores: (after.idle - before.idle) / spanMs,
      waitShare: hasCounters ? waitedMs / Math.max(1, waitedMs + ranMs) : lateMs / spanMs,
      // A machine that is almost idle wants too little for a ratio.
      stealShare: stolenMs / Math.max(RATIO_MIN_MS, spanMs, stolenMs + after.busy - before.busy),
      stallShare: hasCounters ? Math.max(0, lateMs - waitedMs - ranMs) / spanMs : 0,
      latesMs,
    };
  };
  return {
    stop() {
      reading ??= read();
      return reading;
    },
  };
}

/** When a watch with the usual timer missed a whole tick, in milliseconds from its start. */
export function stallsIn({
  latesMs,
}: Pick<MachineReading, "latesMs">): readonly (readonly [from: number, to: number])[] {
  let tickedAt = 0;
  return latesMs.flatMap((lateMs) => {
    const from = tickedAt;
    tickedAt += TIMER_MS + lateMs;
    return lateMs > TIMER_MS ? [[from, tickedAt] as const] : [];
  });
}

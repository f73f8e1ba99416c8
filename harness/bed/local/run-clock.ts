import type { Micros } from "../../record/types.ts";

/** The run clock: the machine's monotonic clock, counted from the start of the run. */
export interface RunClock {
  /** This clock's zero on the machine's clock. */
  readonly startUs: number;
  now(): Micros;
}

export function startRunClock(): RunClock {
  const startUs = machineUs();
  return { startUs, now: () => machineUs() - startUs };
}

/** The monotonic clock that all processes share, in microseconds. Exact for 285 years. */
function machineUs(): number {
  return Number(process.hrtime.bigint() / 1_000n);
}

/**
 * The monotonic clock that every process of a run shares: the machine's own, or at another site an
 * estimate of the harness's. A constant offset changes no timeout.
 */

let offsetUs = 0;

/** Call it before the first reading. */
export function shiftClock(byUs: number): void {
  offsetUs = byUs;
}

/** In fractional milliseconds. */
export function monotonicMs(): number {
  return Number(process.hrtime.bigint()) / 1e6 + offsetUs / 1e3;
}

/** The same clock in whole microseconds. */
export function monotonicUs(): number {
  return Number(process.hrtime.bigint() / 1_000n) + offsetUs;
}

/** An event before a driver has read the clocks for it. */
export type Unstamped<Event> = Event extends unknown
  ? Omit<Event, "now" | "nowUs" | "wallMs">
  : never;

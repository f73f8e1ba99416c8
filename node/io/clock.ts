/** The machine's monotonic clock, which every process of a run shares. */

/** In fractional milliseconds. */
export function monotonicMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}

/** The same clock in whole microseconds. */
export function monotonicUs(): number {
  return Number(process.hrtime.bigint() / 1_000n);
}

/** An event before a driver has read the clocks for it. */
export type Unstamped<Event> = Event extends unknown
  ? Omit<Event, "now" | "nowUs" | "wallMs">
  : never;

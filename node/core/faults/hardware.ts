/**
 * The disk and clock faults that a test injects below a host. The harness sends `HardwareFaults` to
 * a host process, or sets them on a simulated host. The drivers apply them, and the protocol code
 * never sees these types.
 */

export type DiskCall = "read" | "write" | "flush";

export type DiskFault =
  | { readonly kind: "none" }
  /** These calls fail with this code, such as `ENODEV` or `ENOSPC`. */
  | { readonly kind: "error"; readonly on: readonly DiskCall[]; readonly code: string }
  /** Flushes do not complete. */
  | { readonly kind: "stall" }
  /** Each flush takes `ms` longer. */
  | { readonly kind: "slow"; readonly ms: number }
  /** Flushes take these times, in turn. A real disk that is slower keeps its own time. */
  | { readonly kind: "timed"; readonly flushMs: readonly number[] }
  /** Flushes succeed, but a power failure still loses some or all of their writes. */
  | { readonly kind: "lost-flushes" }
  /** The next write of a whole block at or after `from` silently lands at `onto` instead. */
  | { readonly kind: "misdirected"; readonly from: number; readonly onto: number };

export interface ClockFault {
  /** Added to the time of day. The monotonic clock does not jump. */
  readonly jumpMs: number;
  /** Speed of both clocks; 1 is correct. */
  readonly rate: number;
}

export interface HardwareFaults {
  readonly disk: DiskFault;
  readonly clock: ClockFault;
}

export const HEALTHY: HardwareFaults = { disk: { kind: "none" }, clock: { jumpMs: 0, rate: 1 } };

/** The error of the last clock reading that a host's protocol was given. */
export interface ClockError {
  /** The drift of the monotonic clock. */
  readonly driftMs: number;
  /** The jump of the wall clock, in addition to the drift. */
  readonly jumpMs: number;
}

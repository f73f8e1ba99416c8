/**
 * The pool's timeouts (docs/internals/protocol/pool.md). All of them follow from the failure
 * timeout.
 */
import type { Milliseconds } from "../units.ts";

/** The bound of each clock's rate error. */
export const RATE_BOUND = 0.01;
export const POOL_TICK: Milliseconds = 25;

export interface PoolTiming {
  /** Silence after which a host counts as failed. It is also the length of the storage lease. */
  readonly timeout: Milliseconds;
  readonly heartbeat: Milliseconds;
  /** How long storage honours a lease: until the holder has stopped its VM, on any legal clock. */
  readonly expiry: Milliseconds;
  /** How long a host stays outside the largest partition before it fences itself. */
  readonly fenceDelay: Milliseconds;
  /** Delays a restart, so that hosts which failed together are planned for together. */
  readonly restartDelay: Milliseconds;
  /** How long the first start of a VM waits for missing hosts. */
  readonly joinTimeout: Milliseconds;
}

export function defaultPoolTimeout(roundTrip: Milliseconds): Milliseconds {
  return 600 + 4 * Math.ceil(roundTrip);
}

export function poolTiming(timeout: Milliseconds): PoolTiming {
  const heartbeat = Math.ceil(timeout / 6);
  return {
    timeout,
    heartbeat,
    expiry: Math.ceil((timeout * (1 + RATE_BOUND)) / (1 - RATE_BOUND)) + 2 * POOL_TICK,
    fenceDelay: 3 * heartbeat,
    restartDelay: 2 * heartbeat,
    joinTimeout: 8 * timeout,
  };
}

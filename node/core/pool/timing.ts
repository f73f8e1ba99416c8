/**
 * The timeouts of a pool, whose hosts restart VMs from shared storage
 * (docs/internals/protocol/pool.md). Hosts and the storage each call `poolTiming` with the
 * configured failure timeout, from which all others follow.
 */
import type { Milliseconds } from "../units.ts";

/** Each clock may run up to 1 % fast or slow. */
export const RATE_BOUND = 0.01;
/** The period of a process's timer, and so the longest delay before it notices a timeout. */
export const POOL_TICK: Milliseconds = 25;

export function defaultPoolTimeout(roundTrip: Milliseconds): Milliseconds {
  return 600 + 4 * Math.ceil(roundTrip);
}

export type PoolTiming = Readonly<ReturnType<typeof poolTiming>>;

export function poolTiming(timeout: Milliseconds) {
  const heartbeat = Math.ceil(timeout / 6);
  return {
    /** Silence after which a host counts as failed. It is also the length of the storage lease. */
    timeout,
    heartbeat,
    /**
     * How long storage honours a lease: until the owner has stopped its VM, at any allowed drift.
     */
    expiry: Math.ceil((timeout * (1 + RATE_BOUND)) / (1 - RATE_BOUND)) + 2 * POOL_TICK,
    /** How long a host stays outside the largest partition before it fences itself. */
    fenceDelay: 3 * heartbeat,
    /** Delays a restart, so that hosts which failed together are planned for together. */
    restartDelay: 2 * heartbeat,
    /** How long a host leaves a VM to the others after its guest first fails there. */
    guestBackOff: 2 * timeout,
    /** How long the first start of a VM waits for missing hosts. */
    joinTimeout: 8 * timeout,
  };
}

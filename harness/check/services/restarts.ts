/**
 * The rule for a service that its restart policy starts again, whether it runs in the guest, beside
 * it or under `--system`. It may crash if it then stays up. It keeps crashing if it relapses twice,
 * or if it has not stayed up from a start before the deadline.
 */
import type { Micros } from "../../record/types.ts";

/** Docker's rule: a container that has run for this long has started, and its back-off resets. */
export const STARTED_AFTER_US = 10_000_000;
/** A run does not wait out a longer life to see whether the crash repeats. */
const OUTLIVED_MAX_US = 60_000_000;

export interface Restarts {
  /** Absent until it starts. */
  readonly startedAt?: Micros;
  /** How often since the last fault it crashed after it had run for long enough to count as up. */
  readonly relapses: number;
  /** How long it had run at its last crash. The time before a fault does not count. */
  readonly crashedAfterUs: Micros;
  /** Its last exit after it had counted as up. */
  readonly longRunEndedAt?: Micros;
}

export const NO_RESTARTS: Restarts = { relapses: 0, crashedAfterUs: 0 };

/** @param faultAt of the last fault or heal before the exit, or 0 */
export function afterExit(
  { startedAt = 0, relapses }: Restarts,
  exit: { readonly at: Micros; readonly status?: number | null | undefined },
  faultAt: Micros,
): Omit<Restarts, "startedAt"> {
  const wasUp = exit.at - startedAt >= STARTED_AFTER_US;
  // A worker may exit after some jobs, and rely on its restart policy.
  const isRecycled = exit.status === 0 && wasUp;
  const crashedAfterUs = isRecycled ? 0 : exit.at - Math.max(startedAt, faultAt);
  return {
    relapses: relapses + Number(crashedAfterUs >= STARTED_AFTER_US),
    crashedAfterUs,
    ...(wasUp && { longRunEndedAt: exit.at }),
  };
}

/** When a running service has stayed up: it has outlived its last crash by `stableUs`. */
export function staysUpAt(
  { startedAt = 0, crashedAfterUs }: Restarts,
  stableUs: Micros = STARTED_AFTER_US,
): Micros {
  return startedAt + Math.min(crashedAfterUs, OUTLIVED_MAX_US) + stableUs;
}

export function hasRelapsedTwice({ relapses }: Restarts): boolean {
  return relapses > 1;
}

/**
 * Whether a wait must go on for a service that has not stayed up yet.
 * @param deadline of its last start. An exit after a long run gets another start, however late
 */
export function mayStayUp(
  service: Restarts & { readonly isRunning: boolean },
  now: Micros,
  deadline: Micros,
): boolean {
  const { startedAt = 0, longRunEndedAt = Number.NEGATIVE_INFINITY, isRunning } = service;
  const startBy = Math.max(deadline, longRunEndedAt + STARTED_AFTER_US);
  return !hasRelapsedTwice(service) && (isRunning ? startedAt <= startBy : now < startBy);
}

/** No wait for one service is longer than this after its deadline. */
export const STAYS_UP_WITHIN_US = 2 * (OUTLIVED_MAX_US + 2 * STARTED_AFTER_US);

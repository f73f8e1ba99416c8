/**
 * A guest's wall clock: virtual time (the timestamp of its current logged input) plus an offset
 * that hosts set. The first offset applies at once. Later ones are slewed, so the clock never steps
 * back. It uses only integers, so two hosts' VMs agree to the microsecond.
 */

/**
 * Microseconds of virtual time per microsecond of correction. This is 500 ppm, NTP's maximum slew
 * rate (RFC 5905, MAXFREQ), which programs already tolerate.
 */
const PACE = 2_000;

export type WallClock = ReturnType<typeof createWallClock>;

/** The current slew: its starting offset, its target offset, and the virtual time when it began. */
export type WallState = readonly [from: number, to: number, at: number];

export function createWallClock(restored: WallState | null) {
  let state = restored;

  function offsetAt([from, to, since]: WallState, at: number): number {
    const most = Math.floor((at - since) / PACE);
    return from + Math.max(-most, Math.min(most, to - from));
  }

  return {
    /** @param at virtual time. All values here are in microseconds. */
    tell(offset: number, at: number): void {
      state = [state === null ? offset : offsetAt(state, at), offset, at];
    },
    /** Microseconds since 1970, or 0 until a host has set an offset. */
    read: (at: number): number => (state === null ? 0 : at + offsetAt(state, at)),
    state: (): WallState | null => state,
  };
}

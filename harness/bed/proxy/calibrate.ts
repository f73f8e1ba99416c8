/**
 * Finds the delay to set in the proxy so that a link has a wanted round-trip time. The proxy adds
 * overhead of its own, so `calibrate` measures with pings and corrects the setting.
 */
import { median } from "simple-statistics";

export interface Adjustable {
  /** Sets the proxy's delay of a round trip, in whole milliseconds. */
  set(delayMs: number): Promise<void>;
  measure(count: number): Promise<readonly number[]>;
}

/**
 * The largest correction. A greater excess comes from a busy machine, not from the proxy, and
 * correcting it would shorten the link.
 */
const CORRECTION_MAX_MS = 2;
/** For the same reason, a median counts only this far above the fastest ping. */
const ABOVE_FASTEST_MAX_MS = 0.6;
const ROUND_MS = 150;

/** Starts from the delay that is set, and leaves the best one that it tried. */
export async function calibrate(link: Adjustable, wantedMs: number, setMs: number): Promise<void> {
  const count = Math.min(15, Math.max(3, Math.round(ROUND_MS / wantedMs)));
  const nominal = Math.round(wantedMs);
  const errors = new Map<number, number>();
  let delayMs = setMs;
  for (;;) {
    const pings = [...(await link.measure(count))];
    const error = Math.min(median(pings), Math.min(...pings) + ABOVE_FASTEST_MAX_MS) - wantedMs;
    errors.set(delayMs, Math.abs(error));
    const least = Math.max(0, nominal - CORRECTION_MAX_MS);
    const next = Math.min(nominal + 1, Math.max(least, delayMs - Math.round(error)));
    if (errors.has(next)) break;
    delayMs = next;
    await link.set(delayMs);
  }
  const [best] = [...errors].reduce((left, right) => (right[1] < left[1] ? right : left));
  if (best !== delayMs) await link.set(best);
}

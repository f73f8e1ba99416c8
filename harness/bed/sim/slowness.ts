/** The delay and rate limit injected into each direction of a link. */
import type { Micros } from "../../record/types.ts";
import { type Direction, type LinkDelay, LOSS_STALL_MAX_MS } from "../../rig/rig.ts";
import type { Draws } from "./draws.ts";
import type { Item } from "./lane.ts";

export type Way = Exclude<Direction, "both">;

export interface Slowness {
  /** In place of what was there. */
  set(by: LinkDelay, direction: Direction): void;
  clear(): void;
  /** Items that waited for it. */
  felt(): number;
  /** Added to the way of the next item. */
  added(way: Way): Micros;
  /** The time to serialize an item. Only frames have a size. */
  sending(way: Way, item: Item<unknown>): Micros;
}

/** Resolution of the loss draw. */
const PER_PERCENT = 1_000_000;

/** @param distanceUs the link's own one-way delay, which jitter can shorten to zero */
export function createSlowness(draws: Draws, distanceUs: Micros): Slowness {
  const put = new Map<Way, LinkDelay>();
  let felt = 0;
  return {
    set(by, direction) {
      const ways: readonly Way[] = direction === "both" ? ["forward", "backward"] : [direction];
      for (const way of ways) put.set(way, by);
    },
    clear: () => put.clear(),
    felt: () => felt,
    added(way) {
      const by = put.size === 0 ? undefined : put.get(way);
      if (by === undefined) return 0;
      felt += 1;
      const { latencyMs, jitterMs, lossPercent = 0 } = by;
      const jitterUs = Math.round(1_000 * jitterMs);
      const jitter = jitterUs === 0 ? 0 : draws.between(-jitterUs, jitterUs);
      const isLost = lossPercent > 0 && draws.below(100 * PER_PERCENT) < lossPercent * PER_PERCENT;
      const stall = isLost ? draws.below(1_000 * LOSS_STALL_MAX_MS) : 0;
      return Math.max(-distanceUs, Math.round(1_000 * latencyMs) + jitter) + stall;
    },
    sending(way, item) {
      const rateKBps = put.size === 0 ? 0 : (put.get(way)?.rateKBps ?? 0);
      if (rateKBps === 0 || item.kind !== "frame") return 0;
      return Math.ceil((1_000 * item.parcel.size()) / rateKBps);
    },
  };
}

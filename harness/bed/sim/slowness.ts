/** The delay and rate limit injected into each direction of a link. */
import { wireBytesOf } from "../../record/tcp.ts";
import type { Micros } from "../../record/types.ts";
import type { Carried } from "../../rig/bed.ts";
import type { Direction, LinkDelay } from "../../rig/rig.ts";
import { LossyConnection } from "../tcp/connection.ts";
import type { SimClock } from "./clock.ts";
import type { Draws } from "./draws.ts";
import type { Item } from "./lane.ts";

export type Way = Exclude<Direction, "both">;

export type Slowness = ReturnType<typeof createSlowness>;

/** Resolution of a chance. */
const DRAWS = 100_000_000;

/** @param distanceUs the link's own one-way delay, which jitter can shorten to zero */
export function createSlowness(draws: Draws, distanceUs: Micros) {
  const put = new Map<Way, LinkDelay>();
  let felt = 0;
  /** Null until it is first asked for, because a frame has to be encoded to know its size. */
  let carried: Record<Way, number> | null = null;
  const random = (): number => draws.below(DRAWS) / DRAWS;
  const lossOf = (way: Way): number => put.get(way)?.lossPercent ?? 0;
  return {
    /** In place of what was there. */
    set(by: LinkDelay, direction: Direction): void {
      const ways: readonly Way[] = direction === "both" ? ["forward", "backward"] : [direction];
      for (const way of ways) put.set(way, by);
    },
    clear: (): void => put.clear(),
    /** Items that waited for it. */
    felt: (): number => felt,
    /** Added to the way of the next item. */
    added(way: Way): Micros {
      const by = put.size === 0 ? undefined : put.get(way);
      if (by === undefined) return 0;
      felt += 1;
      const { latencyMs, jitterMs, spikes = [] } = by;
      const jitterUs = Math.round(1_000 * jitterMs);
      const jitter = jitterUs === 0 ? 0 : draws.between(-jitterUs, jitterUs);
      let stall = 0;
      for (const { percent, minMs = 0, maxMs } of spikes)
        if (100 * random() < percent)
          stall += Math.round(1_000 * (minMs + (maxMs - minMs) * random()));
      return Math.max(-distanceUs, Math.round(1_000 * latencyMs) + jitter) + stall;
    },
    /** Whether packets are lost in either direction. */
    isLossy: (): boolean => put.size > 0 && lossOf("forward") + lossOf("backward") > 0,
    /** @param baseUs the link's one-way delay without faults */
    connection: (clock: SimClock, baseUs: Micros): LossyConnection =>
      new LossyConnection({
        now: () => clock.now() / 1_000,
        after: (ms, act) => clock.after(Math.ceil(1_000 * ms), act),
        random,
        pathOf: (way) => ({
          delayMs: baseUs / 1_000 + (put.get(way)?.latencyMs ?? 0),
          lossPercent: lossOf(way),
        }),
      }),
    carried(): Carried {
      carried ??= { forward: 0, backward: 0 };
      return { ...carried };
    },
    /** Counts an item, and gives the time to serialize it. Only frames have a size. */
    sending(way: Way, item: Item<unknown>): Micros {
      const rateKBps = put.size === 0 ? 0 : (put.get(way)?.rateKBps ?? 0);
      if ((rateKBps === 0 && carried === null) || item.kind !== "frame") return 0;
      const bytes = item.parcel.size();
      if (carried !== null) carried[way] += wireBytesOf(bytes);
      return rateKBps === 0 ? 0 : Math.ceil((1_000 * bytes) / rateKBps);
    },
  };
}

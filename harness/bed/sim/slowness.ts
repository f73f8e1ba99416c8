/**
 * The delay, packet loss and rate limit injected into each direction of a simulated link. The link
 * (link.ts) asks for the extra delay of each item that it carries: a handshake, a frame or a close.
 */
import { wireBytesOf } from "../../record/tcp.ts";
import type { Micros } from "../../record/types.ts";
import type { Carried, Transfer } from "../../rig/bed.ts";
import type { Direction, LinkDelay } from "../../rig/rig.ts";
import { LossyConnection } from "../tcp/connection.ts";
import { PacketJitter } from "../tcp/jitter.ts";
import { steadyRate } from "../tcp/steady-rate.ts";
import type { SimClock } from "./clock.ts";
import type { Draws } from "./draws.ts";
import type { Item } from "./lane.ts";

export type Way = Exclude<Direction, "both">;

export type Slowness = ReturnType<typeof createSlowness>;

/** The number of distinct values that `random` can return. */
const DRAWS = 100_000_000;

/** The extra delay of each item on one connection, where jitter is drawn for each packet. */
function packetJitterOf(
  injected: ReadonlyMap<Way, LinkDelay>,
  baseUs: Micros,
  random: () => number,
): (way: Way, item: Item<unknown>, sentAt: Micros) => Micros {
  const jitter = new PacketJitter((way) => {
    const { latencyMs = 0, jitterMs = 0, rateKBps = 0 } = injected.get(way) ?? {};
    return { delayMs: baseUs / 1_000 + latencyMs, jitterMs, rateKBps };
  }, random);
  return (way, item, sentAt) => {
    if (injected.get(way)?.isPerPacket !== true) return 0;
    const bytes = item.kind === "frame" ? item.parcel.size() : 1;
    // Rounding up keeps a reply behind the acknowledgement of its request.
    return Math.ceil(1_000 * jitter.offsetOf(way, sentAt / 1_000, bytes));
  };
}

/** What a burst takes beyond one round trip. TCP's first window leaves at once. */
function burstTimeOf(bytes: number, distanceUs: Micros, delay: LinkDelay | undefined): Micros {
  const { latencyMs = 0, rateKBps = 0, lossPercent = 0 } = delay ?? {};
  const rttMs = 2 * (distanceUs / 1_000 + latencyMs);
  const linkMs = rateKBps === 0 ? 0 : bytes / rateKBps;
  const windowsMs = (1_000 * bytes) / steadyRate(rttMs, lossPercent).usual - rttMs;
  return Math.ceil(1_000 * Math.max(linkMs, windowsMs));
}

/** @param distanceUs the link's own one-way delay, which jitter can shorten to zero */
export function createSlowness(draws: Draws, distanceUs: Micros) {
  const injected = new Map<Way, LinkDelay>();
  let delayedItems = 0;
  /** Bytes sent each way. Counting needs each frame encoded, so it starts on first request. */
  let carried: Record<Way, number> | null = null;
  const random = (): number => draws.below(DRAWS) / DRAWS;
  const lossOf = (way: Way): number => injected.get(way)?.lossPercent ?? 0;
  return {
    /** Replaces the fault in that direction. */
    set(delay: LinkDelay, direction: Direction): void {
      const ways: readonly Way[] = direction === "both" ? ["forward", "backward"] : [direction];
      for (const way of ways) injected.set(way, delay);
    },
    clear: (): void => injected.clear(),
    /** How many items were delayed. This is the evidence that the fault took effect. */
    felt: (): number => delayedItems,
    /** The extra delay of the next item in this direction. */
    added(way: Way): Micros {
      const delay = injected.size === 0 ? undefined : injected.get(way);
      if (delay === undefined) return 0;
      delayedItems += 1;
      const { latencyMs, jitterMs, spikes = [] } = delay;
      const jitterUs = delay.isPerPacket === true ? 0 : Math.round(1_000 * jitterMs);
      const jitter = jitterUs === 0 ? 0 : draws.between(-jitterUs, jitterUs);
      let stall = 0;
      for (const { percent, minMs = 0, maxMs } of spikes)
        if (100 * random() < percent)
          stall += Math.round(1_000 * (minMs + (maxMs - minMs) * random()));
      return Math.max(-distanceUs, Math.round(1_000 * latencyMs) + jitter) + stall;
    },
    /** Whether packets are lost in either direction. */
    isLossy: (): boolean => injected.size > 0 && lossOf("forward") + lossOf("backward") > 0,
    /** @param baseUs the link's one-way delay without faults */
    connection: (clock: SimClock, baseUs: Micros): LossyConnection =>
      new LossyConnection({
        now: () => clock.now() / 1_000,
        after: (ms, act) => clock.after(Math.ceil(1_000 * ms), act),
        random,
        pathOf: (way) => ({
          delayMs: baseUs / 1_000 + (injected.get(way)?.latencyMs ?? 0),
          lossPercent: lossOf(way),
        }),
      }),
    packetJitter: (baseUs: Micros) => packetJitterOf(injected, baseUs, random),
    carried(): Carried {
      carried ??= { forward: 0, backward: 0 };
      return { ...carried };
    },
    /** See `Simulator.charge`. */
    charge(clock: SimClock, way: Way, { bytes, sentBytes }: Transfer, done: () => void): void {
      const timeOf = (size: number): Micros => burstTimeOf(size, distanceUs, injected.get(way));
      clock.after(timeOf(bytes) - timeOf(sentBytes), () => {
        if (carried !== null) carried[way] += wireBytesOf(bytes - sentBytes);
        done();
      });
    },
    /** Counts an item, and gives the time to serialize it. Only frames have a size. */
    sending(way: Way, item: Item<unknown>): Micros {
      const rateKBps = injected.size === 0 ? 0 : (injected.get(way)?.rateKBps ?? 0);
      if ((rateKBps === 0 && carried === null) || item.kind !== "frame") return 0;
      const bytes = item.parcel.size();
      if (carried !== null) carried[way] += wireBytesOf(bytes);
      return rateKBps === 0 ? 0 : Math.ceil((1_000 * bytes) / rateKBps);
    },
  };
}

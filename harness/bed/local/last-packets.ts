/**
 * Tracks the bytes that a process left in a link's proxy when it ended. On a real network they
 * would have waited in its own send buffer and ended with it, so the proxy must not deliver them.
 * Only a packet that is on an intact link may still arrive, within the link's delay.
 *
 * A blackhole or a refusal holds no bytes. A jam does, and so does a link that queues behind a rate
 * limit or retransmits lost packets.
 */
import { type Link, NO_DELAY } from "../proxy/link-table.ts";

export type Way = "forward" | "backward";

export class LastPackets {
  /** When the last packet of a dead sender arrives, in ms. Infinite while a jam holds it. */
  readonly #dueAtMs = { forward: new Map<Link, number>(), backward: new Map<Link, number>() };

  /** Call it when a sender has ended. Returns the time that its last packet may still take. */
  noteEnd(link: Link, way: Way, nowMs: number): number {
    const { latencyMs, jitterMs } = link.added?.[way] ?? NO_DELAY;
    const delayMs = link.ownMs + latencyMs + jitterMs;
    this.#dueAtMs[way].set(link, isJammed(link, way) ? Infinity : nowMs + delayMs);
    return delayMs;
  }

  /** Call it when the link's cut has changed. True if that would release a dead sender's bytes. */
  noteCut(link: Link, nowMs: number): boolean {
    let isReleased = false;
    for (const way of ["forward", "backward"] as const) {
      const dueAtMs = this.#dueAtMs[way].get(link) ?? nowMs;
      if (isJammed(link, way) && dueAtMs > nowMs) this.#dueAtMs[way].set(link, Infinity);
      else if (dueAtMs === Infinity) {
        this.#dueAtMs[way].delete(link);
        isReleased = true;
      }
    }
    return isReleased;
  }
}

/** Whether bytes may wait for longer than the link's delay, although it is not cut. */
export function mayQueue(link: Link, way: Way): boolean {
  const { rateKBps, lossPercent = 0 } = link.added?.[way] ?? NO_DELAY;
  return rateKBps > 0 || lossPercent > 0;
}

export function isCutOn({ cut }: Link, way: Way): boolean {
  return cut !== null && (cut.direction === "both" || cut.direction === way);
}

function isJammed(link: Link, way: Way): boolean {
  return link.cut?.kind === "jam" && isCutOn(link, way);
}

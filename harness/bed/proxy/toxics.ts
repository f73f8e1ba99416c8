/** Cuts and delays expressed as Toxiproxy toxics. */
import { type Direction, type LinkDelay, LOSS_STALL_MAX_MS } from "../../rig/rig.ts";

export type Stream = "upstream" | "downstream";

export interface ToxicSpec {
  readonly name: string;
  readonly stream: Stream;
  readonly type: "latency" | "bandwidth" | "timeout";
  readonly attributes: Readonly<Record<string, number>>;
}

export const STREAMS = {
  forward: ["upstream"],
  backward: ["downstream"],
  both: ["upstream", "downstream"],
} as const satisfies Record<Direction, readonly Stream[]>;

/** `timeout` 0 drops bytes and never closes; `bandwidth` 0 never sends. */
const CUTS = {
  blackhole: { type: "timeout", attributes: { timeout: 0 } },
  jam: { type: "bandwidth", attributes: { rate: 0 } },
} as const;

export function cutToxics(kind: keyof typeof CUTS, direction: Direction): readonly ToxicSpec[] {
  return STREAMS[direction].map((stream) => ({
    name: `cut-${kind}-${stream}`,
    stream,
    ...CUTS[kind],
  }));
}

export function isCut({ name }: ToxicSpec): boolean {
  return name.startsWith("cut-");
}

/**
 * In the order in which bytes pass them. Toxiproxy takes whole milliseconds, so the round trip
 * is rounded once and split, unequally if need be.
 */
export function delayToxics(forward: LinkDelay, backward: LinkDelay): readonly ToxicSpec[] {
  // It draws jitter from -j to j - 1, which is half a millisecond short on average.
  const meanOf = ({ latencyMs, jitterMs }: LinkDelay): number =>
    latencyMs + (jitterMs > 0 ? 0.5 : 0);
  const out = Math.round(meanOf(forward));
  const back = Math.round(meanOf(forward) + meanOf(backward)) - out;
  return [
    ...streamToxics("upstream", { ...forward, latencyMs: out }),
    ...streamToxics("downstream", { ...backward, latencyMs: back }),
  ];
}

function streamToxics(stream: Stream, delay: LinkDelay): readonly ToxicSpec[] {
  const { latencyMs: latency, jitterMs, rateKBps: rate, lossPercent = 0 } = delay;
  const toxics: ToxicSpec[] = [];
  const add = (
    name: string,
    type: ToxicSpec["type"],
    attributes: ToxicSpec["attributes"],
  ): void => {
    toxics.push({ name: `${name}-${stream}`, stream, type, attributes });
  };
  // Loss shifts a chunk's timestamp, which would cancel a latency toxic added behind it later.
  if (latency + jitterMs + lossPercent > 0)
    add("latency", "latency", { latency, jitter: Math.ceil(jitterMs) });
  if (lossPercent > 0) {
    // Each chunk waits latency ± jitter, and not at all where that is negative. With this
    // negative mean, `lossPercent` of the draws are positive, up to the longest stall.
    const jitter = Math.round((50 * LOSS_STALL_MAX_MS) / Math.max(lossPercent, 1e-6));
    add("loss", "latency", { latency: LOSS_STALL_MAX_MS - jitter, jitter });
  }
  if (rate > 0) add("bandwidth", "bandwidth", { rate });
  return toxics;
}

/**
 * Translates link cuts and delays into toxics, Toxiproxy's faults on one direction of a proxy. Some
 * delays need the embedded proxy, Faultline's own server with Toxiproxy's API and extra toxics.
 */
import { type Direction, type LinkDelay, LOSS_STALL_MAX_MS } from "../../rig/rig.ts";

export type Stream = "upstream" | "downstream";

export interface ToxicSpec {
  readonly name: string;
  readonly stream: Stream;
  readonly type: "latency" | "bandwidth" | "timeout" | "tcp" | "spike";
  readonly attributes: Readonly<Record<string, number>>;
}

export const STREAMS = {
  forward: ["upstream"],
  backward: ["downstream"],
  both: ["upstream", "downstream"],
} as const satisfies Record<Direction, readonly Stream[]>;

/** A jam is a delay that outlasts any run: 23 days, which still fits a timer of Node. */
export const JAM_MS = 2_000_000_000;

/** `timeout` 0 drops bytes and never closes. */
const CUTS = {
  blackhole: { type: "timeout", attributes: { timeout: 0 } },
  jam: { type: "latency", attributes: { latency: JAM_MS, jitter: 0 } },
} as const;

export function cutToxics(kind: keyof typeof CUTS, direction: Direction): readonly ToxicSpec[] {
  return STREAMS[direction].map((stream) => ({
    name: `cut-${kind}-${stream}`,
    stream,
    ...CUTS[kind],
  }));
}

export function isCut({ name }: Pick<ToxicSpec, "name">): boolean {
  return name.startsWith("cut-");
}

/**
 * Returns the toxics in the order in which bytes pass them. Toxiproxy takes whole milliseconds, so
 * the round trip is rounded once and split, unequally if need be.
 *
 * @param isEmbedded the server has the toxics `tcp` and `spike`
 */
export function delayToxics(
  forward: LinkDelay,
  backward: LinkDelay,
  isEmbedded = false,
): readonly ToxicSpec[] {
  // Toxiproxy draws jitter from -j to j - 1, which is half a millisecond short on average.
  const meanOf = (delay: LinkDelay): number =>
    delay.latencyMs + (chunkJitterOf(delay, isEmbedded) > 0 ? 0.5 : 0);
  const out = Math.round(meanOf(forward));
  const back = Math.round(meanOf(forward) + meanOf(backward)) - out;
  return [
    ...streamToxics("upstream", { ...forward, latencyMs: out }, isEmbedded),
    ...streamToxics("downstream", { ...backward, latencyMs: back }, isEmbedded),
  ];
}

/** The jitter of the toxic `latency`, which draws once for each chunk. */
function chunkJitterOf({ jitterMs, isPerPacket }: LinkDelay, isEmbedded: boolean): number {
  return isEmbedded && isPerPacket === true ? 0 : jitterMs;
}

function streamToxics(stream: Stream, delay: LinkDelay, isEmbedded: boolean): readonly ToxicSpec[] {
  const { latencyMs: latency, jitterMs, rateKBps: rate, lossPercent = 0 } = delay;
  const chunkJitterMs = chunkJitterOf(delay, isEmbedded);
  const stalls =
    isEmbedded || lossPercent === 0 ? [] : [{ percent: lossPercent, maxMs: LOSS_STALL_MAX_MS }];
  const spikes: LinkDelay["spikes"] = [...stalls, ...(delay.spikes ?? [])];
  const toxics: ToxicSpec[] = [];
  const add = (name: string, type: ToxicSpec["type"], attributes: ToxicSpec["attributes"]) =>
    toxics.push({ name: `${name}-${stream}`, stream, type, attributes });
  // A spike shifts a chunk's timestamp, which would cancel a latency toxic added behind it later.
  if (latency + jitterMs + spikes.length > 0)
    add("latency", "latency", { latency, jitter: Math.ceil(chunkJitterMs) });
  for (const [index, { percent, minMs = 0, maxMs }] of spikes.entries()) {
    const min = Math.round(minMs);
    const max = Math.round(maxMs);
    // Each chunk waits latency ± jitter, and not at all where that is negative. With this
    // negative mean, `percent` of the draws are positive. They start at 0, so only their mean fits.
    const jitter = Math.round((50 * (minMs + maxMs)) / Math.max(percent, 1e-6));
    if (isEmbedded && minMs > 0)
      add(`spike${index}`, "spike", { perMillion: Math.ceil(1e4 * percent), min, max });
    else add(`spike${index}`, "latency", { latency: Math.ceil(minMs + maxMs) - jitter, jitter });
  }
  if (isEmbedded && needsTcp(delay)) {
    const handshake = Number(delay.hasHandshake === true);
    const jitterUs = Math.round(1_000 * (jitterMs - chunkJitterMs));
    add("tcp", "tcp", { lossPerMillion: Math.ceil(1e4 * lossPercent), handshake, jitterUs });
  }
  if (rate > 0) add("bandwidth", "bandwidth", { rate });
  return toxics;
}

/** Whether the delay has a part that only the embedded proxy can apply as TCP would. */
function needsTcp({ lossPercent = 0, hasHandshake, isPerPacket }: Partial<LinkDelay>): boolean {
  return lossPercent > 0 || hasHandshake === true || isPerPacket === true;
}

/** @param name a server's version, or its name in a record */
export function isEmbeddedProxy(name: string): boolean {
  return name.includes("embedded");
}

/** Whether Toxiproxy could only approximate this delay. */
export function needsEmbedded(delay: Partial<LinkDelay>): boolean {
  return needsTcp(delay) || (delay.spikes ?? []).some(({ minMs = 0 }) => minMs > 0);
}

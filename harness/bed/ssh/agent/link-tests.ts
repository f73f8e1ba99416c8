/**
 * Measures the round trip, bandwidth and outages of the real link between two sites of an `--ssh`
 * run. Both ends run in an agent, the harness's program at a site. These connections bypass the
 * proxies, so no fault of a plan affects them.
 */
import { randomBytes } from "node:crypto";
import type { Socket } from "node:net";
import { monotonicUs } from "../../local/real-time.ts";
import { pause } from "../../process/deadline.ts";
import type { Silence } from "../protocol.ts";

const BYTE = Buffer.of(1);
/** A long link gets fewer pings, so that it takes no longer. */
const PINGS_WITHIN_MS = 3_000;
/** Slow start and the first full queue fall into the warm-up. The limit spares a fast link. */
const BULK = { warmUpMs: 1_000, timedMs: 1_000, bytesMax: 256e6, receiptBytes: 16_384 } as const;
const WATCH_EVERY_MS = 25;
/** The shortest failure timeout that a pair can have. */
const SILENCE_MIN_US = 200_000;

export function echo(socket: Socket): void {
  socket.pipe(socket);
}

/** Discards what arrives, and sends one byte as the receipt for each part. */
export function sink(socket: Socket): void {
  let unconfirmed = 0;
  socket.on("data", (bytes: Buffer) => {
    unconfirmed += bytes.length;
    const receipts = Math.floor(unconfirmed / BULK.receiptBytes);
    unconfirmed %= BULK.receiptBytes;
    if (receipts > 0) socket.write(Buffer.alloc(receipts));
  });
}

/** Round trips to an `echo`, in milliseconds. */
export async function ping(socket: Socket, count: number): Promise<readonly number[]> {
  const times: number[] = [];
  let sentAt = performance.now();
  const end = sentAt + PINGS_WITHIN_MS;
  // The first reply also waits for the end of the handshake.
  let isFirst = true;
  socket.write(BYTE);
  for await (const _reply of socket) {
    if (!isFirst) times.push(performance.now() - sentAt);
    isFirst = false;
    sentAt = performance.now();
    if (times.length === count || (times.length > 0 && sentAt > end)) return times;
    socket.write(BYTE);
  }
  throw new Error("the link closed during the pings");
}

/** Bytes a second that a `sink` confirms. */
export async function timeBulk(socket: Socket): Promise<number> {
  const part = randomBytes(4 * BULK.receiptBytes);
  const began = { atMs: performance.now(), bytes: 0 };
  let latest = began;
  let sent = 0;
  const fill = (): void => {
    for (let hasRoom = true; hasRoom && sent < BULK.bytesMax; sent += part.length)
      hasRoom = socket.write(part);
  };
  // Between two parts the agent must be able to take receipts and calls.
  socket.on("drain", () => setImmediate(fill));
  socket.on("data", (receipts: Buffer) => {
    latest = { atMs: performance.now(), bytes: latest.bytes + BULK.receiptBytes * receipts.length };
  });
  fill();
  await pause(BULK.warmUpMs);
  const warm = latest;
  await pause(BULK.timedMs);
  socket.destroy();
  // A link may have carried everything during the warm-up.
  const from = latest === warm || sent >= BULK.bytesMax ? began : warm;
  return latest === from ? 0 : (1_000 * (latest.bytes - from.bytes)) / (latest.atMs - from.atMs);
}

/** Sends to an `echo` steadily. The result ends that, and returns the long gaps in the replies. */
export function watchSilences(socket: Socket): () => readonly Silence[] {
  const silences: Silence[] = [];
  let repliedUs: number | null = null;
  const noteGap = (): void => {
    const nowUs = monotonicUs();
    const fromUs = repliedUs ?? nowUs;
    const forUs = nowUs - fromUs - 1_000 * WATCH_EVERY_MS;
    if (forUs >= SILENCE_MIN_US) silences.push({ fromUs, forUs });
    repliedUs = nowUs;
  };
  socket.on("data", noteGap).write(BYTE);
  const timer = setInterval(() => socket.write(BYTE), WATCH_EVERY_MS);
  return () => {
    clearInterval(timer);
    socket.destroy();
    noteGap();
    return silences;
  };
}

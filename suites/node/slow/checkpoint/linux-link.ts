/**
 * Runs the host's TCP against this machine's kernel, which plays the guest on a TAP device.
 * Usage, in a new network namespace: linux-link.js <fd of the device> <Trial as JSON>
 */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { readSync, writeSync } from "node:fs";
import { createServer } from "node:net";
import { setImmediate } from "node:timers/promises";
import { forkRandom } from "../../../../harness/workload/random/forked-random.ts";
import { consume, openedStream } from "../../../../node/checkpoint/client-stream.ts";
import type { SessionAction } from "../../../../node/checkpoint/pieces.ts";
import type { Segment } from "../../../../node/qemu/network/frames.ts";
import { frameOf, receiveFrame } from "../../../../node/qemu/network/station.ts";
import { Tcp } from "../../../../node/qemu/network/tcp.ts";

/** Each client uploads `bytes` and closes its side. The server then sends them back. */
export interface Trial {
  readonly clients: number;
  readonly bytes: number;
  readonly mtu?: number;
  /** The data segments to the guest that are lost, counted from 1. */
  readonly lost?: readonly number[];
  /** The server reads nothing until its window has closed. */
  readonly fillsWindow?: boolean;
  /** The state is saved and loaded whenever this many more data segments were sent. */
  readonly restoreEvery?: number;
}

export interface Outcome {
  /** The clients whose echo was intact, and whose connection closed in order. */
  intact: number;
  segments: number;
  largestBytes: number;
}

const PORT = 7;
const device = Number(process.argv[2]);
const trial = JSON.parse(process.argv[3] ?? "") as Trial;
const random = forkRandom(1, "upload");
const upload = Buffer.from(Array.from({ length: trial.bytes }, () => random.below(256)));
const sessions = Array.from({ length: trial.clients }, (_, session) => session);
const streams = new Map(sessions.map((id) => [id, { ...openedStream(upload), isFinished: true }]));
const echoes = sessions.map((): Uint8Array[] => []);
const outcome: Outcome = { intact: 0, segments: 0, largestBytes: 0 };

function transmit(segment: Segment): void {
  const { length } = segment.data;
  if (length > 0) outcome.segments += 1;
  outcome.largestBytes = Math.max(outcome.largestBytes, length);
  if (length === 0 || !trial.lost?.includes(outcome.segments)) writeSync(device, frameOf(segment));
}

function nextFrame(): Buffer | null {
  const frame = Buffer.alloc(1_600);
  try {
    return frame.subarray(0, readSync(device, frame));
  } catch {
    return null;
  }
}

function apply(action: SessionAction): void {
  const stream = streams.get(action.session);
  const echo = echoes[action.session] ?? [];
  if (stream === undefined || action.kind === "fin") return;
  if (action.kind === "consumed") consume(stream, action.position);
  else if (action.kind === "data") {
    echo.push(action.bytes);
    stream.delivered += action.bytes.length;
  } else streams.delete(action.session);
  if (action.kind === "closed" && upload.equals(Buffer.concat(echo))) outcome.intact += 1;
}

execFileSync("ip", ["-batch", "-"], {
  input: `link set guest address 52:54:00:12:34:56 mtu ${trial.mtu ?? 1_500} up
    address add 10.0.2.15/24 dev guest\n`,
});
const server = createServer({ allowHalfOpen: true, pauseOnConnect: trial.fillsWindow === true });
server.on("connection", (socket) => {
  const chunks: Buffer[] = [];
  socket.on("data", (chunk: Buffer) => chunks.push(chunk));
  socket.on("end", () => socket.end(Buffer.concat(chunks)));
  if (trial.fillsWindow === true) server.once("window-closed", () => socket.resume());
});
await once(server.listen(PORT, "10.0.2.15"), "listening");

const options = { guestPort: PORT, streams: () => streams, transmit };
let tcp = new Tcp(options);
let restoredAt = 0;
// No tick: only acknowledgements can repair a loss, and a busy machine causes no timeout.
while (streams.size > 0) {
  tcp.transmit();
  await setImmediate();
  if (outcome.segments - restoredAt >= (trial.restoreEvery ?? Number.POSITIVE_INFINITY)) {
    restoredAt = outcome.segments;
    tcp = new Tcp(options, tcp.save());
  }
  for (let frame = nextFrame(); frame !== null; frame = nextFrame()) {
    const segment = receiveFrame(frame, (reply) => writeSync(device, reply));
    if (segment?.window === 0) server.emit("window-closed");
    if (segment !== null) tcp.receive(segment);
  }
  for (const action of tcp.takeActions()) apply(action);
}
process.stdout.write(JSON.stringify(outcome));
server.close();

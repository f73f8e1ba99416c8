/**
 * The harness's end of a process's control channel (node/wire/control.ts). `attachControl`
 * connects, delivers the process's events to a callback, and returns a client for requests.
 */

import { setTimeout } from "node:timers/promises";
import { WebSocket } from "ws";
import type { Endpoint } from "../../../node/ports/process-file.ts";
import type { ControlChecksums, ControlEvent, ControlRequest } from "../../../node/wire/control.ts";
import { encodeHello, isSameSecret, parseHello } from "../../../node/wire/hello.ts";
import { within } from "../../bed/process/deadline.ts";
import { HarnessError, messageOf } from "../../support/errors.ts";
import { parseControlMessage } from "./control-messages.ts";

/** Generous, because several clusters that start together can starve a process for seconds. */
const ATTACH_DEADLINE_MS = 10_000;
const REDIAL_MS = 20;
const FRAME_BYTES_MAX = 4 * 1024 * 1024;

export interface ControlOptions {
  readonly process: string;
  readonly endpoint: Endpoint;
  readonly cluster: string;
  readonly secret: string;
  readonly onEvent: (event: ControlEvent) => void;
  readonly onChecksums?: (message: ControlChecksums) => void;
  readonly onPong?: () => void;
  /** The channel closed or sent an invalid message. No callback follows. */
  readonly onLost: (why: string) => void;
}

/** The harness's control channel to one process. It bypasses the proxy. */
export interface ControlClient {
  /** Sends a request and awaits `done`. Rejects with CONTROL_LOST on close or timeout. */
  ask(request: Asked, withinMs: number): Promise<Readonly<Record<string, unknown>>>;
  /** Sends a WebSocket ping, which the process answers from its event loop. */
  ping(): void;
  /** Idempotent. `onLost` is not called. */
  close(): void;
}

type WithoutId<Request> = Request extends unknown ? Omit<Request, "id"> : never;
/** A request without its id. */
export type Asked = WithoutId<ControlRequest>;

interface Waiting {
  readonly resolve: (fields: Readonly<Record<string, unknown>>) => void;
  readonly reject: (error: Error) => void;
}

/**
 * Attaches to a ready process, which then sends all its events since it started.
 * @throws HarnessError CONTROL_LOST if the handshake is refused or times out
 */
export async function attachControl(options: ControlOptions): Promise<ControlClient> {
  const deadline = performance.now() + ATTACH_DEADLINE_MS;
  for (;;) {
    try {
      return await attachOnce(options);
    } catch (error: unknown) {
      const isTurnedAway = error instanceof HarnessError && error.cause instanceof TurnedAway;
      if (!isTurnedAway || performance.now() > deadline) throw error;
      await setTimeout(REDIAL_MS);
    }
  }
}

/** The server dropped the connection before the handshake (timeout or overload), so retry. */
class TurnedAway extends Error {
  override readonly name = "TurnedAway";
}

async function attachOnce(options: ControlOptions): Promise<ControlClient> {
  const { address, port } = options.endpoint;
  const socket = new WebSocket(`ws://${address}:${port}/`, {
    perMessageDeflate: false,
    maxPayload: FRAME_BYTES_MAX,
    handshakeTimeout: ATTACH_DEADLINE_MS,
    // Masking protects proxies on the open web. On loopback it is needless, and dominates a
    // message's cost.
    generateMask: (mask) => mask.fill(0),
  });
  const waiting = new Map<number, Waiting>();
  let lastId = 0;
  let isClosing = false;
  let lostWhy: string | null = null;
  const lose = (why: string): void => {
    if (lostWhy !== null) return;
    lostWhy = why;
    for (const { reject } of waiting.values()) reject(lost(options.process, why));
    waiting.clear();
    socket.terminate();
    if (!isClosing) options.onLost(why);
  };
  const take = (text: string): void => {
    const message = parseControlMessage(text);
    if (!message.ok) {
      lose(message.why);
    } else if (message.value.kind === "event") {
      options.onEvent(message.value);
    } else if (message.value.kind === "checksums") {
      options.onChecksums?.(message.value);
    } else {
      waiting.get(message.value.id)?.resolve(message.value.fields);
      waiting.delete(message.value.id);
    }
  };
  await handshake(socket, options, take);
  socket.on("error", (error) => lose(error.message));
  socket.on("pong", () => options.onPong?.());
  socket.on("close", (code) => lose(`closed with ${code}`));
  if (socket.readyState !== WebSocket.OPEN) lose("closed after the hello");
  return {
    ask(request, withinMs) {
      if (lostWhy !== null) return Promise.reject(lost(options.process, lostWhy));
      lastId += 1;
      const id = lastId;
      const answer = new Promise<Readonly<Record<string, unknown>>>((resolve, reject) => {
        waiting.set(id, { resolve, reject });
      });
      socket.send(JSON.stringify({ ...request, id }));
      const late = (): Error => {
        waiting.delete(id);
        return lost(options.process, `no answer to "${request.kind}" within ${withinMs} ms`);
      };
      return within(answer, withinMs, late);
    },
    ping() {
      if (lostWhy === null) socket.ping();
    },
    close() {
      isClosing = true;
      lose("closed by the harness");
    },
  };
}

/** Performs the handshake. Later messages are delivered in order, without loss. */
async function handshake(
  socket: WebSocket,
  options: ControlOptions,
  take: (text: string) => void,
): Promise<void> {
  const accepted = new Promise<void>((resolve, reject) => {
    let isAccepted = false;
    const { cluster, secret } = options;
    const own = { cluster, role: "harness", name: "harness", path: null, secret } as const;
    socket.on("open", () => socket.send(encodeHello(own)));
    socket.on("message", (data: Buffer) => {
      const text = data.toString();
      if (isAccepted) return take(text);
      const hello = parseHello(text);
      if (!hello.ok) return reject(new Error(hello.why));
      if (hello.value.cluster !== cluster || !isSameSecret(hello.value.secret, secret)) {
        return reject(new Error("it belongs to another run"));
      }
      isAccepted = true;
      return resolve();
    });
    socket.once("error", (error: NodeJS.ErrnoException) => {
      reject(error.code === "ECONNRESET" ? new TurnedAway(error.message) : error);
    });
    let isOpen = false;
    socket.once("open", () => {
      isOpen = true;
    });
    socket.once("close", (code) => {
      const why = `closed with ${code} before the hello`;
      reject(isOpen ? new TurnedAway(why) : new Error(why));
    });
  });
  const late = (): Error => new Error(`no hello within ${ATTACH_DEADLINE_MS} ms`);
  try {
    await within(accepted, ATTACH_DEADLINE_MS, late);
  } catch (cause: unknown) {
    // Without a listener, a later error would crash the harness.
    socket.on("error", () => undefined);
    socket.terminate();
    throw lost(options.process, messageOf(cause), cause);
  }
}

export function lost(process: string, why: string, cause?: unknown): HarnessError {
  return new HarnessError("CONTROL_LOST", `control channel of ${process}: ${why}`, {
    hint: `Read ${process}.log and ${process}.stderr in the run folder.`,
    cause,
  });
}

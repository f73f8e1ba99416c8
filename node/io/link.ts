/** One greeted WebSocket connection: messages of one kind, a bound on what waits to be sent, and one `close` whatever ended it. */
import type { Socket } from "node:net";
import type { WebSocket } from "ws";

/** More may wait for a peer only while it takes some (it may be stopped); else the connection is given up. Unit: bytes. */
const WAITING_BYTES_MAX = 64 * 1024 * 1024;
/** It takes nothing when it has taken nothing for so long. Unit: milliseconds. */
const STANDS_STILL_MS = 3_000;
/** What one turn says leaves in pieces of this size. Unit: bytes. */
const CORKED_BYTES_MAX = 1024 * 1024;

/**
 * A machine that lost its power says no farewell, and a connection over which nothing is due would stand for ever: its kernel is asked after so
 * long without a byte, and then every second. Unit: milliseconds.
 */
const KEEP_ALIVE_MS = 1_000;

export interface LinkHandlers {
  /** In the order of sending. The bytes are a view of a larger buffer, which is not used again: whoever keeps a part for long copies it, or keeps all of it. */
  readonly message: (data: Uint8Array) => void;
  /** Once, never inside a call of the link; no message follows. */
  readonly closed: () => void;
}

export interface Link {
  /** Best effort; dropped once the connection is gone. Leaves with `flush`, or at the end of the turn. */
  send(data: Uint8Array | string): void;
  /** What was sent in this turn leaves now, in one write: each alone would be a system call and a wake-up of the other side. */
  flush(): void;
  /** Drops the connection without a farewell; `closed` follows. Idempotent. */
  close(): void;
  /** No message until `resume`: the peer's data waits in the kernel. */
  pause(): void;
  resume(): void;
}

export type MessageKind = "binary" | "text";

/** A WebSocket, and the connection that carries it. */
export interface Carried {
  readonly socket: WebSocket;
  readonly carrier: Socket;
}

/** Takes over a socket whose hellos were exchanged in this call's turn; so no message is missed. */
export function createLink(
  { socket, carrier }: Carried,
  kind: MessageKind,
  handlers: LinkHandlers,
): Link {
  let isOpen = true;
  let isCorked = false;
  let corkedBytes = 0;
  /** All that was sent, and how much of it the peer had taken, when. */
  let sentBytes = 0;
  let taken: { readonly bytes: number; readonly at: number } | null = null;
  carrier.setKeepAlive(true, KEEP_ALIVE_MS);
  const flush = (): void => {
    if (!isCorked) return;
    isCorked = false;
    corkedBytes = 0;
    carrier.uncork();
  };
  const isStandingStill = (): boolean => {
    const waiting = socket.bufferedAmount;
    if (waiting <= WAITING_BYTES_MAX) {
      taken = null;
      return false;
    }
    const bytes = sentBytes - waiting;
    const now = performance.now();
    if (taken === null || bytes > taken.bytes) taken = { bytes, at: now };
    return now - taken.at > STANDS_STILL_MS;
  };
  const close = (): void => {
    isOpen = false;
    socket.terminate();
  };
  socket.on("message", (data: Buffer, isBinary: boolean) => {
    if (!isOpen) return;
    if (isBinary === (kind === "binary")) handlers.message(data);
    else close();
  });
  // Its cause is seen as the close that follows.
  socket.on("error", () => undefined);
  socket.once("close", () => {
    isOpen = false;
    handlers.closed();
  });
  return {
    send(data) {
      if (!isOpen) return;
      if (!isCorked) {
        isCorked = true;
        carrier.cork();
        process.nextTick(flush);
      }
      socket.send(data);
      sentBytes += data.length;
      corkedBytes += data.length;
      if (corkedBytes > CORKED_BYTES_MAX) flush();
      if (isStandingStill()) close();
    },
    flush,
    close,
    pause: () => socket.pause(),
    resume: () => socket.resume(),
  };
}

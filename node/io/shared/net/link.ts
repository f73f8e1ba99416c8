/**
 * A WebSocket connection after its handshake. Carries one kind of message, bounds the send buffer,
 * and reports `closed` exactly once, whatever the cause.
 */
import type { Socket } from "node:net";
import type { WebSocket } from "ws";

/** Above this send backlog, the connection is closed if the peer stalls (it may be stopped). */
const WAITING_BYTES_MAX = 64 * 1024 * 1024;
/** A peer counts as stalled once it has read nothing for this long. */
const STALLED_AFTER_MS = 3_000;
/** Messages sent in one event loop turn are written in batches of about this size. */
const CORKED_BYTES_MAX = 1024 * 1024;

/**
 * Idle time before TCP keepalive probes start; they then repeat every second. A machine that loses
 * power sends no FIN, so an idle connection would otherwise stay open forever.
 */
const KEEP_ALIVE_MS = 1_000;

export interface LinkHandlers {
  /**
   * Messages arrive in order. `data` is a view of a larger buffer that is never reused. Copy it for
   * long-term storage, or the whole buffer stays allocated.
   */
  readonly message: (data: Uint8Array) => void;
  /** Called once, never from inside a `Link` method. No message follows. */
  readonly closed: () => void;
}

export interface Link {
  /**
   * Best effort: dropped if the connection is closed. Buffered until `flush` or the end of the
   * event loop turn.
   */
  send(data: Uint8Array | string): void;
  /**
   * Sends the buffered messages now, in one write. Separate writes would each cost a system call
   * and a wake-up of the receiver.
   */
  flush(): void;
  /** Calls back once the peer has answered a ping that is sent now, or else after `closed`. */
  ping(done: () => void): void;
  /** Drops the connection without a closing handshake. `closed` follows. Idempotent. */
  close(): void;
}

export type MessageKind = "binary" | "text";

/** A WebSocket and its underlying TCP socket. */
export interface Carried {
  readonly socket: WebSocket;
  readonly carrier: Socket;
}

/**
 * Wraps a socket. Call it in the turn that completes the handshake, so that no message is missed.
 */
export function createLink(
  { socket, carrier }: Carried,
  kind: MessageKind,
  handlers: LinkHandlers,
): Link {
  let isOpen = true;
  let isCorked = false;
  let corkedBytes = 0;
  /** Total bytes sent, and the peer's last observed progress in reading them. */
  let sentBytes = 0;
  let lastProgress: { readonly bytes: number; readonly at: number } | null = null;
  carrier.setKeepAlive(true, KEEP_ALIVE_MS);
  const flush = (): void => {
    if (!isCorked) return;
    isCorked = false;
    corkedBytes = 0;
    carrier.uncork();
  };
  const isPeerStalled = (): boolean => {
    const waiting = socket.bufferedAmount;
    if (waiting <= WAITING_BYTES_MAX) {
      lastProgress = null;
      return false;
    }
    const bytes = sentBytes - waiting;
    const now = performance.now();
    if (lastProgress === null || bytes > lastProgress.bytes) lastProgress = { bytes, at: now };
    return now - lastProgress.at > STALLED_AFTER_MS;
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
  const ping = watchPeer({ socket, carrier }, () => {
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
      if (isPeerStalled()) close();
    },
    flush,
    ping,
    close,
  };
}

/** Reports the end of the connection, and returns `Link.ping`. */
function watchPeer({ socket, carrier }: Carried, onClosed: () => void): Link["ping"] {
  const unanswered: (() => void)[] = [];
  let isClosed = false;
  const reportClosed = (): void => {
    if (isClosed) return;
    isClosed = true;
    onClosed();
    for (const done of unanswered.splice(0)) done();
  };
  // Errors are handled by the `close` event that follows.
  socket.on("error", () => undefined);
  socket.once("close", reportClosed);
  // `close` comes a turn after the peer's FIN, which is too late to revoke a route lease (RT2).
  carrier.once("end", reportClosed);
  socket.on("pong", () => unanswered.shift()?.());
  return (done) => {
    if (isClosed) return done();
    unanswered.push(done);
    socket.ping();
  };
}

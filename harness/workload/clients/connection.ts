/**
 * A TCP connection, in the Redis protocol, to the application in the protected VM. It reconnects
 * automatically. Commands are pipelined and replies arrive in order. An unanswered command times
 * out, but the connection stays open: sessions are idle during a takeover, which may outlast the
 * deadline.
 */

import { connect, type Socket } from "node:net";
import { type Address, type DialOptions, TIMEOUT_MS } from "../../rig/connection.ts";
import { BAD_REPLY } from "../history/choice.ts";
import { createReplyDecoder, encodeCommand, type Reply, type ReplyDecoder } from "./resp.ts";

export type Target = Address;

export type Answer =
  | { readonly kind: "reply"; readonly reply: Reply }
  /** The command may have run, or may still run. */
  | { readonly kind: "lost"; readonly error: string };

export interface Connection {
  isOpen(): boolean;
  /** @param done called once, asynchronously; with `lost` if the connection is not open */
  send(words: readonly string[], done: (answer: Answer) => void): void;
  /** Closes permanently. In-flight commands end immediately as lost. */
  close(): void;
}

export type ConnectionEvents = Pick<DialOptions, "opened" | "timeoutMs">;

const RECONNECT_MS = 5;
/** A local connection opens within a millisecond or not at all. */
const CONNECT_MAX_MS = 500;
/** Interval between deadline checks. */
const WATCH_EVERY_MS = 10;

export interface Waiting {
  /**
   * Null after the deadline. The entry stays, because its late reply keeps its place in the stream.
   */
  done: ((answer: Answer) => void) | null;
  readonly sentAt: number;
}

/** A socket, from the attempt to connect until it is closed. */
interface Line {
  readonly socket: Socket;
  readonly decoder: ReplyDecoder;
  readonly waiting: Waiting[];
  /** Number of entries at the front of `waiting` that have timed out. */
  expired: number;
  isOpen: boolean;
  /** Time of the last activity from the peer, in milliseconds. */
  heardAt: number;
  outgoing: string;
  error: string;
}

/** With commands pending, this much silence means that the peer is gone. */
export function silenceMaxMs(timeoutMs: number): number {
  return 2 * Math.max(timeoutMs, TIMEOUT_MS);
}

export function createConnection(target: Target, events: ConnectionEvents = {}): Connection {
  let line: Line | null = null;
  let reconnect: NodeJS.Timeout | null = null;
  let isClosed = false;
  /**
   * A bad-reply error that closed the previous connection while no command was pending. The next
   * command reports it.
   */
  let untold: string | null = null;

  function dial(): void {
    reconnect = null;
    const own = openLine(target);
    line = own;
    own.socket.once("connect", () => {
      own.isOpen = true;
      own.heardAt = performance.now();
      events.opened?.();
    });
    own.socket.once("close", () => {
      const isTold = loseAll(own);
      if (!isTold && own.error.startsWith(BAD_REPLY)) untold = own.error;
      if (isClosed) return;
      line = null;
      reconnect = setTimeout(dial, RECONNECT_MS);
    });
  }

  const watch = setInterval(() => {
    if (line !== null) watchOver(line, events.timeoutMs ?? TIMEOUT_MS);
  }, WATCH_EVERY_MS);
  dial();
  return {
    isOpen: () => line?.isOpen ?? false,
    send(words, done) {
      if (line === null || !line.isOpen) {
        queueMicrotask(() => done({ kind: "lost", error: "NOT_CONNECTED" }));
        return;
      }
      if (untold !== null) {
        const error = untold;
        untold = null;
        queueMicrotask(() => done({ kind: "lost", error }));
        return;
      }
      line.waiting.push({ done, sentAt: performance.now() });
      enqueue(line, encodeCommand(words));
    },
    close() {
      isClosed = true;
      clearInterval(watch);
      if (reconnect !== null) clearTimeout(reconnect);
      if (line === null) return;
      line.socket.destroy();
      loseAll(line);
    },
  };
}

function openLine({ address, port }: Target): Line {
  const socket = connect({ host: address, port, noDelay: true });
  const own: Line = {
    socket,
    decoder: createReplyDecoder(),
    waiting: [],
    expired: 0,
    isOpen: false,
    heardAt: performance.now(),
    outgoing: "",
    error: "CLOSED",
  };
  socket.on("data", (chunk) => take(own, chunk));
  socket.once("end", () => {
    own.isOpen = false;
  });
  socket.once("error", (error: NodeJS.ErrnoException) => {
    own.error = error.code ?? error.message;
  });
  return own;
}

/** One system call for all commands of one turn of the event loop. */
function enqueue(line: Line, text: string): void {
  if (line.outgoing === "") {
    queueMicrotask(() => {
      const { outgoing } = line;
      line.outgoing = "";
      line.socket.write(outgoing, "latin1");
    });
  }
  line.outgoing += text;
}

function take(line: Line, chunk: Uint8Array): void {
  line.heardAt = performance.now();
  const replies = line.decoder.push(chunk);
  if (!replies.ok) {
    giveUp(line, `${BAD_REPLY}: ${replies.why}`);
    return;
  }
  for (const reply of replies.value) {
    const waiting = line.waiting.shift();
    if (waiting === undefined) {
      giveUp(line, `${BAD_REPLY}: an answer to no command`);
      return;
    }
    if (line.expired > 0) line.expired -= 1;
    waiting.done?.({ kind: "reply", reply });
  }
}

function watchOver(line: Line, timeoutMs: number): void {
  const now = performance.now();
  if (!line.isOpen) {
    if (now - line.heardAt > CONNECT_MAX_MS) giveUp(line, "SILENT");
    return;
  }
  for (let index = line.expired; index < line.waiting.length; index += 1) {
    const waiting = line.waiting[index];
    if (waiting === undefined || now - waiting.sentAt < timeoutMs) break;
    line.expired += 1;
    lose(waiting, "TIMEOUT");
  }
  const [first] = line.waiting;
  if (first !== undefined && now - Math.max(first.sentAt, line.heardAt) > silenceMaxMs(timeoutMs)) {
    giveUp(line, "SILENT");
  }
}

function giveUp(line: Line, error: string): void {
  line.error = error;
  line.isOpen = false;
  line.socket.destroy();
}

/** Returns whether any command ended with the line's error. */
function loseAll(line: Line): boolean {
  line.isOpen = false;
  const lost = line.waiting.splice(0).filter(({ done }) => done !== null);
  for (const waiting of lost) lose(waiting, line.error);
  return lost.length > 0;
}

export function lose(waiting: Waiting, error: string): void {
  const { done } = waiting;
  waiting.done = null;
  done?.({ kind: "lost", error });
}

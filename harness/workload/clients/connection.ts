/**
 * A TCP connection, in the Redis protocol, to the application in the protected VM. It reconnects
 * automatically. Commands are pipelined and replies arrive in order. An unanswered command times
 * out, but the connection stays open: sessions are idle during a takeover, which may outlast the
 * deadline.
 */

import { connect, type Socket } from "node:net";
import { type Address, type DialOptions, TIMEOUT_MS } from "../../rig/connection.ts";
import { BAD_REPLY } from "../history/choice.ts";
import { createReplyDecoder, encodeCommand, type Reply } from "./resp.ts";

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
    const own = new Line(target);
    line = own;
    own.socket.once("connect", () => events.opened?.());
    own.socket.once("close", () => {
      const isTold = own.loseAll();
      if (!isTold && own.error.startsWith(BAD_REPLY)) untold = own.error;
      if (isClosed) return;
      line = null;
      reconnect = setTimeout(dial, RECONNECT_MS);
    });
  }

  const watch = setInterval(() => line?.watch(events.timeoutMs ?? TIMEOUT_MS), WATCH_EVERY_MS);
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
      line.send(words, done);
    },
    close() {
      isClosed = true;
      clearInterval(watch);
      if (reconnect !== null) clearTimeout(reconnect);
      line?.socket.destroy();
      line?.loseAll();
    },
  };
}

/** A socket, from the attempt to connect until it is closed. */
class Line {
  readonly socket: Socket;
  isOpen = false;
  error = "CLOSED";
  readonly #decoder = createReplyDecoder();
  readonly #waiting: Waiting[] = [];
  /** Number of entries at the front of `waiting` that have timed out. */
  #expired = 0;
  /** Time of the last activity from the peer, in milliseconds. */
  #heardAt = performance.now();
  #outgoing = "";

  constructor({ address, port }: Target) {
    this.socket = connect({ host: address, port, noDelay: true })
      .once("connect", () => {
        this.isOpen = true;
        this.#heardAt = performance.now();
      })
      .on("data", (chunk) => this.#take(chunk))
      .once("end", () => {
        this.isOpen = false;
      })
      .once("error", (error: NodeJS.ErrnoException) => {
        this.error = error.code ?? error.message;
      });
  }

  /** One system call for all commands of one turn of the event loop. */
  send(words: readonly string[], done: (answer: Answer) => void): void {
    this.#waiting.push({ done, sentAt: performance.now() });
    if (this.#outgoing === "") {
      queueMicrotask(() => {
        this.socket.write(this.#outgoing, "latin1");
        this.#outgoing = "";
      });
    }
    this.#outgoing += encodeCommand(words);
  }

  watch(timeoutMs: number): void {
    const now = performance.now();
    if (!this.isOpen) {
      if (now - this.#heardAt > CONNECT_MAX_MS) this.#giveUp("SILENT");
      return;
    }
    for (let next = this.#waiting[this.#expired]; next; next = this.#waiting[this.#expired]) {
      if (now - next.sentAt < timeoutMs) break;
      this.#expired += 1;
      lose(next, "TIMEOUT");
    }
    const silentSince = Math.max(this.#waiting[0]?.sentAt ?? now, this.#heardAt);
    if (now - silentSince > silenceMaxMs(timeoutMs)) this.#giveUp("SILENT");
  }

  /** Returns whether any command ended with the line's error. */
  loseAll(): boolean {
    this.isOpen = false;
    const lost = this.#waiting.splice(0).filter(({ done }) => done !== null);
    for (const waiting of lost) lose(waiting, this.error);
    return lost.length > 0;
  }

  #take(chunk: Uint8Array): void {
    this.#heardAt = performance.now();
    const replies = this.#decoder.push(chunk);
    if (!replies.ok) {
      this.#giveUp(`${BAD_REPLY}: ${replies.why}`);
      return;
    }
    for (const reply of replies.value) {
      const waiting = this.#waiting.shift();
      if (waiting === undefined) {
        this.#giveUp(`${BAD_REPLY}: an answer to no command`);
        return;
      }
      if (this.#expired > 0) this.#expired -= 1;
      waiting.done?.({ kind: "reply", reply });
    }
  }

  #giveUp(error: string): void {
    this.error = error;
    this.isOpen = false;
    this.socket.destroy();
  }
}

export function lose(waiting: Waiting, error: string): void {
  const { done } = waiting;
  waiting.done = null;
  done?.({ kind: "lost", error });
}

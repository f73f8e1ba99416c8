/**
 * A client connection in virtual time, with the same rules as the TCP client. It reconnects,
 * pipelines commands, and times them out without closing.
 */

import { millis, type World } from "../../bed/sim/world.ts";
import type { Micros } from "../../record/types.ts";
import { TIMEOUT_MS } from "../../rig/connection.ts";
import {
  type Answer,
  type Connection,
  type ConnectionEvents,
  lose,
  silenceMaxMs,
  type Waiting,
} from "../../workload/clients/connection.ts";
import {
  createReplyDecoder,
  encodeCommand,
  type ReplyDecoder,
} from "../../workload/clients/resp.ts";
import { BAD_REPLY } from "../../workload/history/choice.ts";
import type { ClientSocket, SimSwitch } from "./sim-switch.ts";

const RECONNECT_US = millis(5);
const TIMEOUT_CHECK_US = millis(50);

/** One TCP connection to the switch. A reconnect replaces it. */
interface Stream {
  readonly socket: ClientSocket;
  readonly decoder: ReplyDecoder;
  waiting: Waiting[];
  isOpen: boolean;
  lastReceivedAt: Micros;
}

/** A client's view of a switch. */
type Dialled = Pick<SimSwitch, "connect">;

export class SimConnection implements Connection {
  readonly #world: World;
  readonly #target: Dialled;
  readonly #events: ConnectionEvents;
  #stream: Stream | null = null;
  #isClosed = false;
  /** An error that closed the last stream while no command waited. The next command gets it. */
  #unreported: string | null = null;

  constructor(world: World, target: Dialled, events: ConnectionEvents = {}) {
    this.#world = world;
    this.#target = target;
    this.#events = events;
    this.#dial();
    this.#checkTimeouts();
  }

  isOpen(): boolean {
    return this.#stream?.isOpen ?? false;
  }

  send(words: readonly string[], done: (answer: Answer) => void): void {
    const { clock } = this.#world;
    const stream = this.#stream;
    if (stream === null || !stream.isOpen) {
      clock.after(0, () => done({ kind: "lost", error: "NOT_CONNECTED" }));
      return;
    }
    const error = this.#unreported;
    if (error !== null) {
      this.#unreported = null;
      clock.after(0, () => done({ kind: "lost", error }));
      return;
    }
    stream.waiting.push({ done, sentAt: clock.now() });
    stream.socket.write(Buffer.from(encodeCommand(words), "latin1"));
  }

  close(): void {
    this.#isClosed = true;
    if (this.#stream !== null) this.#drop(this.#stream, "CLOSED");
  }

  #dial(): void {
    if (this.#isClosed) return;
    const { clock, vm } = this.#world;
    const isCurrent = (): boolean => this.#stream === stream;
    const socket = this.#target.connect(vm, {
      opened: () => {
        if (!isCurrent()) return;
        stream.isOpen = true;
        stream.lastReceivedAt = clock.now();
        this.#events.opened?.();
      },
      data: (bytes) => {
        if (isCurrent()) this.#receive(stream, bytes);
      },
      closed: (error) => {
        if (isCurrent()) this.#drop(stream, error);
      },
    });
    const decoder = createReplyDecoder();
    const stream: Stream = {
      socket,
      decoder,
      waiting: [],
      isOpen: false,
      lastReceivedAt: clock.now(),
    };
    this.#stream = stream;
  }

  #drop(stream: Stream, error: string): void {
    this.#stream = null;
    stream.isOpen = false;
    stream.socket.destroy();
    const lost = stream.waiting.filter(({ done }) => done !== null);
    stream.waiting = [];
    if (lost.length === 0 && error.startsWith(BAD_REPLY)) this.#unreported = error;
    if (!this.#isClosed) this.#world.clock.after(RECONNECT_US, () => this.#dial());
    for (const waiting of lost) lose(waiting, error);
  }

  #receive(stream: Stream, bytes: Uint8Array): void {
    stream.lastReceivedAt = this.#world.clock.now();
    const replies = stream.decoder.push(bytes);
    if (!replies.ok) {
      this.#drop(stream, `${BAD_REPLY}: ${replies.why}`);
      return;
    }
    for (const reply of replies.value) {
      const waiting = stream.waiting.shift();
      if (waiting === undefined) {
        this.#drop(stream, `${BAD_REPLY}: an answer to no command`);
        return;
      }
      waiting.done?.({ kind: "reply", reply });
    }
  }

  readonly #checkTimeouts = (): void => {
    if (this.#isClosed) return;
    const { clock } = this.#world;
    clock.after(TIMEOUT_CHECK_US, this.#checkTimeouts);
    const stream = this.#stream;
    const first = stream?.waiting[0];
    if (stream === null || first === undefined) return;
    const { timeoutMs = TIMEOUT_MS } = this.#events;
    if (
      clock.now() - Math.max(first.sentAt, stream.lastReceivedAt) >
      millis(silenceMaxMs(timeoutMs))
    ) {
      this.#drop(stream, "SILENT");
      return;
    }
    for (const waiting of stream.waiting) {
      if (clock.now() - waiting.sentAt < millis(timeoutMs)) break;
      lose(waiting, "TIMEOUT");
    }
  };
}

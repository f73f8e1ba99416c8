/**
 * A client connection in virtual time, with the same rules as the TCP client. It reconnects,
 * pipelines commands, and times them out without closing.
 */

import { millis, type World } from "../../../bed/sim/world.ts";
import type { Micros } from "../../../record/types.ts";
import { TIMEOUT_MS } from "../../../rig/connection.ts";
import { BAD_REPLY } from "../../../workload/choice.ts";
import {
  type Answer,
  type Connection,
  type ConnectionEvents,
  lose,
  silenceMaxMs,
  type Waiting,
} from "../../../workload/connection.ts";
import { createReplyDecoder, encodeCommand, type ReplyDecoder } from "../../../workload/resp.ts";
import type { ClientSocket, SimSwitch } from "./sim-switch.ts";

const RECONNECT_US = millis(5);
const WATCH_EVERY_US = millis(50);

interface Line {
  readonly socket: ClientSocket;
  readonly decoder: ReplyDecoder;
  waiting: Waiting[];
  isOpen: boolean;
  heardAt: Micros;
}

/** A client's view of a switch. */
type Dialled = Pick<SimSwitch, "connect">;

export class SimConnection implements Connection {
  readonly #world: World;
  readonly #target: Dialled;
  readonly #events: ConnectionEvents;
  #line: Line | null = null;
  #isClosed = false;
  /** Why the line before was dropped, where no command could end with it: the next one does. */
  #unreported: string | null = null;

  constructor(world: World, target: Dialled, events: ConnectionEvents = {}) {
    this.#world = world;
    this.#target = target;
    this.#events = events;
    this.#dial();
    this.#watch();
  }

  isOpen(): boolean {
    return this.#line?.isOpen ?? false;
  }

  send(words: readonly string[], done: (answer: Answer) => void): void {
    const { clock } = this.#world;
    const line = this.#line;
    if (line === null || !line.isOpen) {
      clock.after(0, () => done({ kind: "lost", error: "NOT_CONNECTED" }));
      return;
    }
    const error = this.#unreported;
    if (error !== null) {
      this.#unreported = null;
      clock.after(0, () => done({ kind: "lost", error }));
      return;
    }
    line.waiting.push({ done, sentAt: clock.now() });
    line.socket.write(Buffer.from(encodeCommand(words), "latin1"));
  }

  close(): void {
    this.#isClosed = true;
    if (this.#line !== null) this.#drop(this.#line, "CLOSED");
  }

  #dial(): void {
    if (this.#isClosed) return;
    const { clock, vm } = this.#world;
    const isCurrent = (): boolean => this.#line === line;
    const socket = this.#target.connect(vm, {
      opened: () => {
        if (!isCurrent()) return;
        line.isOpen = true;
        line.heardAt = clock.now();
        this.#events.opened?.();
      },
      data: (bytes) => {
        if (isCurrent()) this.#take(line, bytes);
      },
      closed: (error) => {
        if (isCurrent()) this.#drop(line, error);
      },
    });
    const decoder = createReplyDecoder();
    const line: Line = { socket, decoder, waiting: [], isOpen: false, heardAt: clock.now() };
    this.#line = line;
  }

  #drop(line: Line, error: string): void {
    this.#line = null;
    line.isOpen = false;
    line.socket.destroy();
    const lost = line.waiting.filter(({ done }) => done !== null);
    line.waiting = [];
    if (lost.length === 0 && error.startsWith(BAD_REPLY)) this.#unreported = error;
    if (!this.#isClosed) this.#world.clock.after(RECONNECT_US, () => this.#dial());
    for (const waiting of lost) lose(waiting, error);
  }

  #take(line: Line, bytes: Uint8Array): void {
    line.heardAt = this.#world.clock.now();
    const replies = line.decoder.push(bytes);
    if (!replies.ok) {
      this.#drop(line, `${BAD_REPLY}: ${replies.why}`);
      return;
    }
    for (const reply of replies.value) {
      const waiting = line.waiting.shift();
      if (waiting === undefined) {
        this.#drop(line, `${BAD_REPLY}: an answer to no command`);
        return;
      }
      waiting.done?.({ kind: "reply", reply });
    }
  }

  readonly #watch = (): void => {
    if (this.#isClosed) return;
    const { clock } = this.#world;
    clock.after(WATCH_EVERY_US, this.#watch);
    const line = this.#line;
    const first = line?.waiting[0];
    if (line === null || first === undefined) return;
    const { timeoutMs = TIMEOUT_MS } = this.#events;
    if (clock.now() - Math.max(first.sentAt, line.heardAt) > millis(silenceMaxMs(timeoutMs))) {
      this.#drop(line, "SILENT");
      return;
    }
    for (const waiting of line.waiting) {
      if (clock.now() - waiting.sentAt < millis(timeoutMs)) break;
      lose(waiting, "TIMEOUT");
    }
  };
}

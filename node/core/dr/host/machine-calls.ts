import type { Entry, EntryPayload, MachineResult } from "../../machine/entry.ts";
import type { CopyReply, CopyRequest } from "../contract/messages.ts";

type OnReply = (reply: CopyReply) => void;

/** Requests to the copy inside one running machine, and callbacks that wait for its writes. */
export class MachineCalls {
  /** Requests that the host core has not been given yet. */
  readonly outbox: EntryPayload[] = [];
  readonly #queued = new Map<CopyRequest, OnReply>();
  /** By log entry. Entries inherited in a Level 3 takeover have no callback here. */
  readonly #running = new Map<number, OnReply>();
  readonly #waiting: { readonly write: number; readonly done: () => void }[] = [];
  #lastWrite = 0;

  request(request: CopyRequest, done: OnReply): void {
    this.#queued.set(request, done);
    this.outbox.push({ kind: "dr", request });
  }

  whenDurable(done: () => void): void {
    this.#waiting.push({ write: this.#lastWrite, done });
  }

  takeRun(entries: readonly Entry[]): void {
    for (const entry of entries) {
      if (entry.kind !== "dr") continue;
      const done = this.#queued.get(entry.request);
      if (done !== undefined) this.#running.set(entry.i, done);
      this.#queued.delete(entry.request);
    }
  }

  onResult({ writes, replies = [] }: MachineResult): void {
    for (const reply of replies) {
      this.#lastWrite = reply.lastWrite;
      this.#running.get(reply.entry)?.(reply);
      this.#running.delete(reply.entry);
    }
    this.#lastWrite = writes.at(-1)?.number ?? this.#lastWrite;
  }

  /** @param completed every write up to this number is durable */
  settle(completed: number): void {
    while ((this.#waiting[0]?.write ?? Number.POSITIVE_INFINITY) <= completed) {
      this.#waiting.shift()?.done();
    }
  }
}

/**
 * Calls from a host to the copy of the volume inside its machine, the sandbox that executes the
 * guest (../copy.ts). A request travels as machine input, so that both machines of a lockstep pair
 * execute it:
 *
 * - `request` puts it into `outbox`, which dr-host.ts injects into the host core.
 * - The core numbers it as an entry of the input log, which `onEntriesSubmitted` records.
 * - The machine's result carries a reply with that number, and `onResult` runs the callback.
 */
import type { Entry, EntryPayload, MachineResult } from "../../machine/entry.ts";
import type { CopyReply, CopyRequest } from "../contract/messages.ts";

type OnReply = (reply: CopyReply) => void;

export class MachineCalls {
  /** Requests that the host core has not been given yet. */
  readonly outbox: EntryPayload[] = [];
  readonly #queued = new Map<CopyRequest, OnReply>();
  /** Callbacks by log entry. Entries that the peer submitted before a takeover have none here. */
  readonly #running = new Map<number, OnReply>();
  readonly #waiting: { readonly write: number; readonly done: () => void }[] = [];
  #lastWrite = 0;

  request(request: CopyRequest, done: OnReply): void {
    this.#queued.set(request, done);
    this.outbox.push({ kind: "dr", request });
  }

  /** Calls `done` once all writes that the machine has reported so far are durable. */
  whenDurable(done: () => void): void {
    this.#waiting.push({ write: this.#lastWrite, done });
  }

  onEntriesSubmitted(entries: readonly Entry[]): void {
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
  onDurable(completed: number): void {
    while ((this.#waiting[0]?.write ?? Number.POSITIVE_INFINITY) <= completed) {
      this.#waiting.shift()?.done();
    }
  }
}

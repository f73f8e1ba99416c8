/** A connection through an adapter's client, with deadlines and reconnects but without retries. */
import { inspect } from "node:util";
import { pause, within } from "../../bed/process/deadline.ts";
import type { Answer, Connection, ConnectionEvents } from "../../workload/connection.ts";
import type { AdapterNode, Driver, NodeClient } from "./adapter.ts";

/** The same as for the pair's clients. */
const DEADLINE_MS = 2_000;
const RECONNECT_MS = 50;

export function inTime<Value>(call: () => Value | Promise<Value>): Promise<Value> {
  return within((async () => call())(), DEADLINE_MS, () => new Timeout("TIMEOUT"));
}

class Timeout extends Error {}

/** A client that fails to close is of no further interest. */
export function discard(client: NodeClient | Promise<NodeClient>): void {
  (async () => (await client).close())().catch(() => undefined);
}

export interface SessionOptions extends ConnectionEvents {
  readonly driver: Pick<Driver, "connect" | "isRefusal">;
  /** The adapter broke its contract, so the history cannot be trusted. */
  onMisuse(message: string): void;
}

export class Session implements Connection {
  readonly #options: SessionOptions;
  readonly #pending = new Set<(answer: Answer) => void>();
  #node: AdapterNode | null = null;
  #client: NodeClient | null = null;
  /** Counts dropped connections, which invalidates attempts that are under way. */
  #generation = 0;
  #isClosed = false;

  constructor(options: SessionOptions) {
    this.#options = options;
  }

  /** Operations that are pending on another node become indeterminate. */
  moveTo(node: AdapterNode): void {
    if (node === this.#node) return;
    this.#node = node;
    this.#drop("PRIMARY_CHANGED", 0);
  }

  isOpen(): boolean {
    return this.#client !== null;
  }

  /** Takes `GET key` and `SET key value`. */
  send([, key = "", value]: readonly string[], done: (answer: Answer) => void): void {
    const client = this.#client;
    if (client === null) {
      setImmediate(done, { kind: "lost", error: "NOT_CONNECTED" });
      return;
    }
    const end = (answer: Answer): void => {
      if (this.#pending.delete(end)) done(answer);
    };
    this.#pending.add(end);
    inTime(() => this.#perform(client, key, value))
      .then(end, (thrown: unknown) => {
        const error = thrown instanceof Error ? thrown : new Error(String(thrown));
        const isRefused =
          !(error instanceof Timeout) && this.#options.driver.isRefusal?.(error) === true;
        if (isRefused) end({ kind: "reply", reply: { kind: "error", text: error.message } });
        else if (client === this.#client) this.#drop(error.message, RECONNECT_MS);
      })
      .catch((error: unknown) => this.#options.onMisuse(String(error)));
  }

  close(): void {
    this.#isClosed = true;
    this.#drop("CLOSED", 0);
  }

  async #perform(client: NodeClient, key: string, value: string | undefined): Promise<Answer> {
    if (value !== undefined) {
      await client.write(key, value);
      return { kind: "reply", reply: { kind: "simple", text: "OK" } };
    }
    const text: unknown = await client.read(key);
    if (typeof text === "string" || text === null)
      return { kind: "reply", reply: { kind: "bulk", text } };
    const error = `read() must return a string or null, got ${inspect(text)}`;
    this.#options.onMisuse(error);
    return { kind: "lost", error };
  }

  #drop(error: string, reconnectMs: number): void {
    if (this.#client !== null) discard(this.#client);
    this.#client = null;
    this.#generation += 1;
    void this.#dial(this.#generation, reconnectMs);
    for (const end of [...this.#pending]) end({ kind: "lost", error });
  }

  async #dial(generation: number, afterMs: number): Promise<void> {
    await pause(afterMs);
    const node = this.#node;
    if (this.#isClosed || node === null || generation !== this.#generation) return;
    const opening = (async () => this.#options.driver.connect(node))();
    // Many libraries connect lazily, so only a reply shows that the connection is open.
    const isOpen = await inTime(async () => (await opening).role()).then(
      () => true,
      () => false,
    );
    const client = isOpen ? await opening : null;
    if (client === null || generation !== this.#generation) {
      discard(opening);
      void this.#dial(generation, RECONNECT_MS);
      return;
    }
    this.#client = client;
    this.#options.opened?.();
  }
}

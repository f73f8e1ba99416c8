/**
 * Wraps a promise-based client library (a driver) as the session on which workloads invoke
 * operations. It adds timeouts and reconnects, but never retries an operation. As in Jepsen, an
 * operation ends `ok`, `fail` (it had no effect) or `info` (indeterminate).
 */

import { setTimeout as pause } from "node:timers/promises";
import { inspect, isDeepStrictEqual } from "node:util";
import { isKeyValueResult } from "../../record/parse.ts";
import type { Json } from "../../record/types.ts";
import {
  type DialOptions,
  notConnected,
  type SessionDriver,
  type SystemSession,
  TIMEOUT_MS,
} from "../../rig/connection.ts";
import { messageOf } from "../../support/errors.ts";
import { hideSecrets } from "../../support/secrets.ts";
import type { Ending } from "../contract.ts";
import { OWN_OPERATION, toJson } from "../history/choice.ts";

const RECONNECT_MS = 50;

interface Closable {
  close(): unknown;
}

export function inTime<Value>(call: () => Value | Promise<Value>, ms = TIMEOUT_MS): Promise<Value> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Timeout("TIMEOUT")), ms);
    void (async () => call())()
      .then(resolve, reject)
      .finally(() => clearTimeout(timer));
  });
}

class Timeout extends Error {}
class Misuse extends Error {}

/** Closes a client and ignores any error. */
export function discard(client: Closable | Promise<Closable>): void {
  (async () => (await client).close())().catch(() => undefined);
}

/** Many libraries connect lazily, so only a reply to `ask` shows that the connection is open. */
export async function verified<Client extends Closable>(
  opening: Client | Promise<Client>,
  ask: (client: Client) => Promise<unknown>,
  withinMs = TIMEOUT_MS,
): Promise<Client> {
  try {
    await inTime(async () => ask(await opening), withinMs);
    return await opening;
  } catch (error: unknown) {
    discard(opening);
    throw error;
  }
}

export class DriverSession<Where> implements SystemSession {
  connectError: string | undefined;
  readonly #driver: SessionDriver<Where>;
  readonly #options: DialOptions;
  readonly #pending = new Set<(ending: Ending) => void>();
  #where: Where;
  #client: Closable | null = null;
  /** Counts dropped connections, which invalidates attempts that are under way. */
  #generation = 0;
  #isClosed = false;

  constructor(driver: SessionDriver<Where>, where: Where, options: DialOptions = {}) {
    this.#driver = driver;
    this.#where = where;
    this.#options = options;
    void this.#dial(this.#generation, 0);
  }

  /** Reconnects to another server. Operations pending on the old one become indeterminate. */
  moveTo(where: Where): void {
    if (isDeepStrictEqual(where, this.#where)) return;
    this.#where = where;
    this.#drop("PRIMARY_CHANGED", 0);
  }

  get node(): string | undefined {
    return this.#driver.nodeOf?.(this.#where);
  }

  isOpen(): boolean {
    return this.#client !== null;
  }

  invoke(method: string, args: readonly unknown[], done: (ending: Ending) => void): void {
    const client = this.#client;
    if (client === null) {
      setImmediate(done, { kind: "info", error: notConnected(this.connectError) });
      return;
    }
    const end = (ending: Ending): void => {
      if (this.#pending.delete(end)) done(ending);
    };
    this.#pending.add(end);
    const failed = (thrown: unknown): void => {
      const error = thrown instanceof Error ? thrown : new Error(String(thrown));
      if (error instanceof Misuse) this.#driver.onMisuse(error.message);
      const isOurs = error instanceof Timeout || error instanceof Misuse;
      if (!isOurs && this.#driver.isRefusal?.(error) === true)
        end({ kind: "fail", error: error.message });
      else if (client === this.#client) this.#drop(error.message, RECONNECT_MS);
    };
    const isStronger =
      this.#options.isReadBack === true && method === "read" && hasReadBack(client);
    inTime(() => perform(client, isStronger ? "readBack" : method, args), this.#options.timeoutMs)
      .then((value) => end({ kind: "ok", value }), failed)
      .catch((error: unknown) => this.#driver.onMisuse(String(error)));
  }

  close(): void {
    this.#isClosed = true;
    this.#drop("CLOSED", 0);
  }

  #drop(error: string, reconnectMs: number): void {
    if (this.#client !== null) discard(this.#client);
    this.#client = null;
    this.#generation += 1;
    void this.#dial(this.#generation, reconnectMs);
    for (const end of [...this.#pending]) end({ kind: "info", error });
  }

  async #dial(generation: number, afterMs: number): Promise<void> {
    await pause(afterMs);
    if (this.#isClosed || generation !== this.#generation) return;
    const client = await this.#driver.connect(this.#where).catch((error: unknown) => {
      this.connectError = hideSecrets(messageOf(error));
      return null;
    });
    if (client === null || generation !== this.#generation) {
      if (client !== null) discard(client);
      void this.#dial(generation, RECONNECT_MS);
      return;
    }
    this.#client = client;
    this.connectError = undefined;
    this.#options.opened?.();
  }
}

function hasReadBack(client: object): boolean {
  return typeof Reflect.get(client, "readBack") === "function";
}

const READ = [
  "a string or null",
  (value: unknown) => typeof value === "string" || value === null,
] as const;

/** What each method must resolve to, and how messages name that. Others may return anything. */
const RESULTS: Readonly<Record<string, readonly [string, (value: unknown) => boolean]>> = {
  read: READ,
  readBack: READ,
  cas: ["a boolean", (value) => typeof value === "boolean"],
  list: ["an array of strings", (value) => Array.isArray(value) && isKeyValueResult(value)],
  sql: ["an array of rows", (value) => Array.isArray(value) && value.every(Array.isArray)],
};
const WITHOUT_RESULT = ["write", "touch", "append", "delete"];

async function perform(client: object, name: string, args: readonly unknown[]): Promise<Json> {
  if (name === "ping") return perform(client, "read", ["ping"]).then(() => null);
  if (name === "touch" && !(name in client)) return perform(client, "write", [args[0], "probe"]);
  const method: unknown = Reflect.get(client, name);
  if (typeof method !== "function") throw new Misuse(`the client has no method ${name}()`);
  const value: unknown = await Reflect.apply(method, client, args);
  if (WITHOUT_RESULT.includes(name)) return null;
  const [expected, isValid] = RESULTS[name] ?? [];
  if (isValid?.(value) === false)
    throw new Misuse(`${name}() must return ${expected}, got ${inspect(value)}`);
  try {
    return name === OWN_OPERATION ? toJson(value) : (value as Json);
  } catch (error: unknown) {
    throw new Misuse(`${name}() must return JSON data: ${messageOf(error)}`);
  }
}

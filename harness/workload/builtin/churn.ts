/**
 * The workload `churn`, which random fault plans use on servers such as etcd. It needs only `read`
 * and `write`. Each kind of key shows one kind of bug:
 *
 * - A new key is written once and read back, so the loss of any single write shows.
 * - A few registers are contended, so a stale read shows.
 * - A key whose write is visible but unacknowledged is overwritten once and then left alone. If the
 *   system applies the first write again, its value returns.
 */
import type {
  Call,
  ClientState,
  Ending,
  GeneratorContext,
  OperationGenerator,
  WorkloadDefinition,
} from "../contract.ts";

const REGISTERS = 4;
/** Operations after which other registers take over. Short histories are quick to explain. */
const REGISTER_LIFE = 4_000;
const LIST_LENGTH = 24;
/** Enough to make most servers compact their logs. Later values are short. */
const BYTES_MAX = 16 * 2 ** 20;
/** Readers poll this many of the newest unacknowledged writes. A new primary may apply one late. */
const WATCHED = 24;

export const churn: WorkloadDefinition = {
  name: "churn",
  summary: "new keys, contended registers and overwrites of unacknowledged writes",
  generator: (context) => new Churn(context),
};

class Churn implements OperationGenerator {
  readonly #context: GeneratorContext;
  readonly #calls = new Map<number, Call>();
  /** How each key is read back. */
  readonly #keys = new Map<string, "read" | "list">();
  /** New keys whose write has no result yet, or an indeterminate one. */
  #unacknowledged: readonly string[] = [];
  /** The unacknowledged keys that a read has found. */
  readonly #visible: string[] = [];
  /** The last value seen in each register. A `cas` that expects it often succeeds. */
  readonly #known = new Map<string, string | null>();
  #count = 0;
  #appends = 0;
  #bytes = 0;

  constructor(context: GeneratorContext) {
    this.#context = context;
  }

  next(client: ClientState): Call {
    this.#count += 1;
    // Every other client only reads, so that reads go on at a node whose writes hang.
    const call = client.index % 2 === 1 ? this.#read(client) : this.#write(client);
    if (call.f !== "read") this.#keys.set(call.key ?? "", call.f === "append" ? "list" : "read");
    this.#calls.set(client.index, call);
    return call;
  }

  ended({ index }: ClientState, ending: Ending): void {
    const { f, key = "", value } = this.#calls.get(index) ?? {};
    if (ending.kind === "ok" && this.#known.has(key))
      this.#known.set(key, (value ?? ending.value) as string | null);
    if (!this.#unacknowledged.includes(key)) return;
    const isFound = f === "read" && ending.kind === "ok" && ending.value !== null;
    if (isFound) this.#visible.push(key);
    if (isFound || (f === "write" && ending.kind !== "info"))
      this.#unacknowledged = this.#unacknowledged.filter((other) => other !== key);
  }

  pauseMs({ random }: ClientState, usualMs: number): number {
    return random.below(2 * usualMs + 1);
  }

  finalReads(): readonly Call[] {
    return [...this.#keys].map(([key, f]) => ({ f, key }));
  }

  #read(client: ClientState): Call {
    const { length } = this.#unacknowledged;
    const watched = this.#unacknowledged[client.random.below(3 * length + 1)];
    return { f: "read", key: watched ?? this.#register(client) };
  }

  #write(client: ClientState): Call {
    const { operations, prefix, keysMax, valueBytes } = this.#context;
    const value = `${client.index}.${this.#count}|`;
    const visible = this.#visible.shift();
    if (visible !== undefined) return { f: "write", key: visible, value };
    const kind = client.random.below(10);
    if (kind < 5 && this.#keys.size < keysMax) {
      const key = `${prefix}n${this.#count}`;
      this.#bytes += valueBytes;
      this.#unacknowledged = [key, ...this.#unacknowledged].slice(0, WATCHED);
      const length = this.#bytes > BYTES_MAX ? 0 : valueBytes;
      return { f: "write", key, value: value.padEnd(length, value) };
    }
    if (kind === 5 && operations.includes("append") && operations.includes("list")) {
      this.#appends += 1;
      return { f: "append", key: `${prefix}l${Math.ceil(this.#appends / LIST_LENGTH)}`, value };
    }
    const key = this.#register(client);
    if (kind === 6 && operations.includes("cas"))
      return { f: "cas", key, expected: this.#known.get(key) ?? null, value };
    return kind === 7 ? { f: "read", key } : { f: "write", key, value };
  }

  #register({ random }: ClientState): string {
    const first = REGISTERS * Math.floor(this.#count / REGISTER_LIFE);
    const key = `${this.#context.prefix}r${first + random.below(REGISTERS)}`;
    if (!this.#known.has(key)) this.#known.set(key, null);
    return key;
  }
}

/**
 * Reads each node's own copy once the load has stopped. Keys that differ are read again until they
 * agree or nothing changes any more, so that a write which is still under way raises no alarm.
 */

import {
  auditCopies,
  type Comparison,
  type Copy,
  compare,
  hasDiverged,
  isBehind,
  type Value,
  type WrittenKeys,
} from "../../check/servers/copies.ts";
import { counted } from "../../check/shared/wording.ts";
import type { AuditFields } from "../../record/event-fields.ts";
import { messageOf } from "../../support/errors.ts";
import { discard, inTime } from "../../workload/clients/driver-session.ts";
import { DRIVER_PACE } from "../../workload/clients/guest-endpoint.ts";
import type { Observer } from "../protocols/contract.ts";

const BATCH_KEYS = 256;
const CALL_MAX_MS = 10_000;
const ROUND_MS = 200;
/** Plain reads may each cost a round trip to the primary. Keys beyond this time are left out. */
const PLAIN_READS_MAX_MS = 5_000;
/** Progress prolongs the wait to at most this many times `patienceMs`. */
const PATIENCES_MAX = 10;

interface CopyRequest {
  /** The nodes that report that they are in sync, the primary first. */
  readonly nodes: readonly string[];
  /** For each other data node, why it is not compared. */
  readonly leftOut: readonly string[];
  readonly written: WrittenKeys;
  /** How long a copy may stay behind, and how long diverged or unreadable, without progress. */
  readonly patienceMs: { readonly behind: number; readonly diverged: number };
  open(node: string): Observer | Promise<Observer>;
  readonly nowMs: () => number;
  /** Rejects if the run has ended. */
  readonly pause: (ms: number) => Promise<void>;
  readonly onMisuse: (message: string) => void;
}

/**
 * @returns the result of the check `divergence`, and that of `catch-up` if anything was compared
 */
export async function compareCopies(request: CopyRequest): Promise<readonly AuditFields[]> {
  const reader = new CopyReader(request);
  try {
    return await reader.run();
  } finally {
    reader.disconnect();
  }
}

class NodeFailed extends Error {
  readonly copy: Copy;

  constructor(copy: Copy, cause: unknown) {
    super(`${copy.node} could not be read: ${messageOf(cause)}`);
    this.copy = copy;
  }
}

class CopyReader {
  readonly #request: CopyRequest;
  readonly #clients = new Map<Copy, Observer | Promise<Observer>>();
  readonly #leftOut: string[];
  readonly #compared = new Set<string>();
  readonly #startMs: number;
  #copies: readonly Copy[];
  /** The keys that have not yet been equal on all nodes. */
  #open: readonly string[];
  #by = { readCopy: false, digest: false, read: false };
  #progressMs: number;
  /** A hook failed on a node, so agreement among the others proves too little. */
  #isInDoubt = false;
  #isDataChanging = false;

  constructor(request: CopyRequest) {
    this.#request = request;
    this.#leftOut = [...request.leftOut];
    this.#open = request.written.keys();
    this.#startMs = this.#progressMs = request.nowMs();
    this.#copies = request.nodes.map((node) => ({
      node,
      newest: -1,
      values: new Map(),
      digest: null,
    }));
  }

  async run(): Promise<readonly AuditFields[]> {
    const { written, patienceMs, nowMs, pause } = this.#request;
    if (this.#open.length === 0) return this.#unchecked("the clients wrote no key");
    const backOff = (): Promise<void> => pause(ROUND_MS + (nowMs() - this.#progressMs) / 8);
    for (; this.#copies.length > 1; await backOff()) {
      if (!(await this.#round())) continue;
      const found = compare(this.#copies, written);
      const limitMs = Math.max(
        found.others.some(hasDiverged) ? patienceMs.diverged : -1,
        found.others.some(isBehind) ? patienceMs.behind : -1,
      );
      const deadline = Math.min(
        this.#progressMs + limitMs,
        this.#startMs + PATIENCES_MAX * limitMs,
      );
      if (nowMs() > deadline) return this.#results(found, limitMs < 0);
    }
    return this.#unchecked("fewer than two copies can be read");
  }

  disconnect(): void {
    for (const client of this.#clients.values()) discard(client);
    this.#clients.clear();
  }

  /** False if it must be repeated. */
  async #round(): Promise<boolean> {
    const { nowMs, patienceMs } = this.#request;
    try {
      const clients = await this.#onAll(async (client) => client);
      const [readCopy, digest] = (["readCopy", "digest"] as const).map((hook) =>
        clients.every((client) => typeof client[hook] === "function"),
      ) as [boolean, boolean];
      this.#by = { readCopy, digest: digest && !this.#isDataChanging, read: !readCopy && !digest };
      if (readCopy || !digest) await this.#readKeys();
      if (this.#by.digest) await this.#readDigests();
      return true;
    } catch (error: unknown) {
      if (!(error instanceof NodeFailed)) throw error;
      this.disconnect();
      // Many standbys refuse a plain read.
      if (!this.#by.read && nowMs() < this.#progressMs + patienceMs.diverged) return false;
      this.#isInDoubt ||= this.#by.readCopy || this.#by.digest;
      this.#copies = this.#copies.filter((copy) => copy !== error.copy);
      this.#leftOut.push(error.message);
      return false;
    }
  }

  /** Each batch spans the whole run, so that the first ones are a fair sample. */
  async #readKeys(): Promise<void> {
    const { written, nowMs, pause } = this.#request;
    const all = this.#open;
    const copies = this.#copies;
    const startMs = nowMs();
    const differing = new Map<string, readonly Value[]>();
    const batches = Math.ceil(all.length / BATCH_KEYS);
    const isFirst = this.#compared.size === 0;
    for (let batch = 0; batch < batches; batch += 1) {
      if (this.#by.read && isFirst && nowMs() > startMs + PLAIN_READS_MAX_MS) break;
      const keys: string[] = [];
      for (let at = batch; at < all.length; at += batches) keys.push(all[at] ?? "");
      const replies = await this.#onAll((client) => this.#valuesOf(client, keys));
      for (const key of keys.filter((key) => replies.every((reply) => reply.has(key)))) {
        const values = replies.map((reply) => reply.get(key) ?? null);
        if (values.some((value) => value !== null)) this.#compared.add(key);
        if (values.some((value) => value !== values[0])) differing.set(key, values);
        for (const [index, copy] of copies.entries())
          copy.newest = Math.max(copy.newest, written.since(key, values[index] ?? null));
      }
      if (batch % 16 === 15) await pause(0);
    }
    this.#open = all.filter((key) => differing.has(key));
    if (isFirst || this.#open.length < all.length) this.#progressMs = nowMs();
    for (const [index, copy] of copies.entries()) {
      copy.values.clear();
      for (const key of this.#open) copy.values.set(key, differing.get(key)?.[index] ?? null);
      // A standby may keep only a log, which it applies when it is promoted.
      if (this.#by.read && index > 0 && copy.newest < 0 && this.#open.length > 0)
        throw new NodeFailed(copy, "read() finds no key there");
    }
  }

  /** A list that the node does not serve is left out. */
  async #valuesOf(client: Observer, keys: readonly string[]): Promise<Map<string, Value>> {
    const { written, onMisuse } = this.#request;
    const values = new Map<string, Value>();
    const own = this.#by.readCopy ? keys.filter((key) => !written.isList(key)) : [];
    const found: unknown = own.length === 0 ? [] : await client.readCopy?.(own);
    const isValue = (value: unknown): value is Value => value === null || typeof value === "string";
    if (Array.isArray(found) && found.length === own.length && found.every(isValue))
      for (const [index, key] of own.entries()) values.set(key, found[index] ?? null);
    else onMisuse("readCopy() must return an array with a string or null for each key");
    const read = async (key: string): Promise<void> => {
      if (client.read === undefined) throw new Error("its client cannot read");
      if (!written.isList(key)) return void values.set(key, await client.read(key));
      const list = await client.list?.(key).catch(() => undefined);
      if (list !== undefined) values.set(key, list.length === 0 ? null : list.join("\n"));
    };
    const rest = keys.filter((key) => this.#by.read || written.isList(key));
    while (rest.length > 0)
      await inTime(() => Promise.all(rest.splice(0, DRIVER_PACE.window).map(read)));
    return values;
  }

  async #readDigests(): Promise<void> {
    const { nowMs, patienceMs, onMisuse } = this.#request;
    const digests = await this.#onAll(async (client) => client.digest?.());
    const highest = Math.max(...this.#copies.map(({ digest }) => digest?.position ?? -1));
    for (const [index, copy] of this.#copies.entries()) {
      const { position = Number.NaN, hash } = digests[index] ?? {};
      if (!Number.isFinite(position) || typeof hash !== "string")
        return onMisuse("digest() must return { position: a number, hash: a string }");
      const isNew = hash !== copy.digest?.hash;
      copy.digest = { position, hash, firstAt: (isNew ? null : copy.digest?.firstAt) ?? position };
      if (!isNew) continue;
      this.#progressMs = nowMs();
      // An application beside the clients still writes, so no two digests describe one moment.
      const isLate = nowMs() > this.#startMs + patienceMs.diverged;
      this.#isDataChanging ||= isLate && highest >= 0 && position > highest;
    }
    if (!this.#isDataChanging) return;
    this.#by.digest = false;
    for (const copy of this.#copies) copy.digest = null;
    this.#leftOut.push("the digests were left out, because the data kept changing");
  }

  #onAll<Result>(call: (client: Observer) => Promise<Result>): Promise<Result[]> {
    const ask = async (copy: Copy): Promise<Result> => {
      const opening = this.#clients.get(copy) ?? this.#request.open(copy.node);
      this.#clients.set(copy, opening);
      return call(await opening);
    };
    return Promise.all(
      this.#copies.map((copy) =>
        inTime(() => ask(copy), CALL_MAX_MS).catch((error: unknown) => {
          throw new NodeFailed(copy, error);
        }),
      ),
    );
  }

  #results(found: Comparison, areEqual: boolean): readonly AuditFields[] {
    const { written, nowMs } = this.#request;
    const by = this.#by;
    const keys = this.#compared;
    const parts = [
      ...(keys.size === 0 ? [] : [counted(keys.size, "key")]),
      ...(by.digest ? ["the digests"] : []),
    ];
    if (parts.length === 0) return this.#unchecked("no copy showed any data");
    const nodes = this.#copies.map(({ node }) => node).sort();
    const what = `${parts.join(" and ")} compared on ${nodes.join(", ")}${by.read ? " by read()" : ""}`;
    if (areEqual && by.read)
      return this.#unchecked(`${what}, which may ask the primary; add readCopy() to the client`);
    if (areEqual && this.#isInDoubt) return this.#unchecked(what);
    const text = [what, ...this.#leftOut].join("; ");
    return auditCopies(found, written, { keys, text, waitedMs: nowMs() - this.#startMs });
  }

  #unchecked(reason: string): readonly AuditFields[] {
    const result = { name: "divergence", why: [reason, ...this.#leftOut].join("; "), way: null };
    return [{ ...result, ...(this.#isInDoubt ? { verdict: "unknown" } : SKIPPED) }];
  }
}

const SKIPPED = { verdict: "pass", isSkipped: true } as const;

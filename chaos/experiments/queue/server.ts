/**
 * A connection to the Redis or Valkey server behind `--queue`. Commands and workers also use it to
 * find each other: each is a member that announces itself with `heartbeat`.
 */

import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { isIP } from "node:net";
import { hostname } from "node:os";
import { join } from "node:path";
import { Redis } from "ioredis";
import * as v from "valibot";
import { within } from "../../../harness/bed/process/deadline.ts";
import { HarnessError, messageOf } from "../../../harness/support/errors.ts";
import { builtFile } from "../../../harness/support/package-paths.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";

export const HEARTBEAT_MS = 1_000;
export const POLL_MS = 100;
const PREFIX = "faultline";
/** A sorted set of members, scored by the server's time of their last heartbeat. */
const MEMBERS = `${PREFIX}:members`;
const MEMBER_EXPIRES_S = 10;
const REPLY_WITHIN_MS = 15_000;
/** The library's own back-off grows to 5 s, and would miss a server that returns in time. */
const RECONNECT_MS = 250;

const printable = v.pipe(v.string(), v.regex(/^\P{Cc}*$/u));
const memberSchema = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({
    role: v.picklist(["campaign", "worker"]),
    name: printable,
    build: printable,
    threads: v.number(),
    /** The queues that a worker serves, as `laneName` names them. */
    lanes: v.optional(v.array(printable), []),
  }),
);
export type Member = v.InferOutput<typeof memberSchema>;
type Self = Pick<Member, "role" | "threads"> & Partial<Pick<Member, "lanes">>;

export class QueueServer {
  readonly build = buildId();
  /** Host and port, without the password. */
  readonly address: string;
  readonly redis: Redis;
  readonly #self: string;

  /** @throws UsageError for a malformed URL; HarnessError NO_QUEUE */
  static async connect(url: string, self: Self): Promise<QueueServer> {
    const server = new QueueServer(url, self);
    // The error event has the cause. `connect` itself only reports a closed connection.
    const connected = new Promise((resolve, reject) => {
      server.redis.on("error", reject).connect().then(resolve, reject);
    });
    await server.reply(connected).catch((error: unknown) => {
      server.redis.disconnect();
      throw error;
    });
    return server;
  }

  private constructor(url: string, self: Self) {
    this.address = addressOf(url);
    this.redis = new Redis(url, {
      lazyConnect: true,
      maxRetriesPerRequest: null,
      disconnectTimeout: 0,
      retryStrategy: () => RECONNECT_MS,
      ...tlsOf(new URL(url)),
    });
    this.#self = JSON.stringify({
      ...self,
      name: `${hostname()}/${process.pid}`,
      build: this.build,
    });
  }

  /** For BullMQ's constructors. */
  get options(): { connection: Redis; prefix: string } {
    return { connection: this.redis, prefix: PREFIX };
  }

  /** Waits out a short outage. A longer one, or an error reply, becomes NO_QUEUE. */
  reply<Value>(request: Promise<Value>): Promise<Value> {
    const late = (): Error => new Error(`no reply in ${REPLY_WITHIN_MS / 1_000} s`);
    return within(request, REPLY_WITHIN_MS, late).catch((cause: unknown) => {
      const error: unknown = cause instanceof AggregateError ? cause.errors[0] : cause;
      const message = `cannot use the queue at ${this.address}: ${messageOf(error)}`;
      const hint = "Check the server and its password. sim --resume continues a campaign.";
      throw new HarnessError("NO_QUEUE", message, { hint, cause });
    });
  }

  /** Announces this process and returns all current members. */
  async heartbeat(): Promise<readonly Member[]> {
    const now = Number((await this.redis.time())[0]);
    const [, , members] = await Promise.all([
      this.redis.zadd(MEMBERS, now, this.#self),
      this.redis.zremrangebyscore(MEMBERS, 0, now - MEMBER_EXPIRES_S),
      this.redis.zrangebyscore(MEMBERS, 0, "+inf"),
    ]);
    return members
      .map((text) => v.safeParse(memberSchema, text))
      .flatMap((parsed) => (parsed.success ? parsed.output : []));
  }

  async close(): Promise<void> {
    // If the server is gone, the entry expires by itself.
    await within(this.redis.zrem(MEMBERS, this.#self), HEARTBEAT_MS, Error).catch(() => undefined);
    this.redis.disconnect();
  }
}

/** Hosted servers choose their certificate by this name. TLS does not allow an address there. */
function tlsOf({ protocol, hostname: host }: URL): { readonly tls?: { servername: string } } {
  const isName = isIP(host) === 0 && !host.startsWith("[");
  return protocol === "rediss:" && isName ? { tls: { servername: host } } : {};
}

function addressOf(text: string): string {
  const isBadEscape = /%(?![0-9a-f]{2})/i.test(text);
  if (/^rediss?:\/\/[^/?#]+(\/\d*)?$/.test(text) && URL.canParse(text) && !isBadEscape) {
    const { hostname: host, port } = new URL(text);
    return `${host}:${port || 6379}`;
  }
  // The text is not repeated, because it may hold a password.
  throw new UsageError(
    "--queue is not a Redis URL",
    "Write redis://[:password@]host[:port][/db], with the password URL-encoded.",
  );
}

/**
 * A hash of the code that decides a seed's result. The commit would not do: an image does not know
 * it, and two modified checkouts share it.
 */
function buildId(): string {
  const hash = createHash("sha256");
  for (const folder of ["bin/harness", "node/guests"].map(builtFile)) {
    const names = readdirSync(folder, { recursive: true, encoding: "utf8" })
      .filter((name) => /\.(js|wasm)$/.test(name))
      .map((name) => name.replaceAll("\\", "/"));
    for (const name of names.sort()) hash.update(name).update(readFileSync(join(folder, name)));
  }
  return hash.digest("hex").slice(0, 12);
}

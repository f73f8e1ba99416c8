/**
 * The client of NATS JetStream. A key is a subject of one stream, and its value is the subject's
 * last message. It calls the JetStream API directly, because the library's wrapper retries.
 * Its settings are `user`, `password` and `token`; `reads: "leader"` skips the confirmation of reads.
 */
import { createHash } from "node:crypto";
import type { NatsConnection } from "@nats-io/transport-node";
import { type Address, OWN_SCHEMA } from "../../workload/contract.ts";
import {
  type Digest,
  missingLibrary,
  type NodeClient,
  type Protocol,
  type Role,
  type Settings,
} from "./contract.ts";

const STREAM = OWN_SCHEMA;
/** Longer than the harness waits. */
const REQUEST_MS = 30_000;
/** A stream without a leader leaves most requests unanswered. */
const ROLE_MS = 1_000;
/** A follower under load is seldom `current`. It is ready if it is this close, and replies. */
const READY = { lag: 1_000, activeNs: 2e9 };
/** Below the shortest election timeout. */
const STEADY_MS = 3_000;

const NO_MESSAGE = 10_037;
const NO_STREAM = 10_059;
const WRONG_SEQUENCE = [10_071, 10_164];

interface Reply {
  readonly error?: { readonly err_code: number; readonly description: string };
  readonly name?: string;
  readonly message?: { readonly seq: number; readonly data?: string };
  readonly cluster?: {
    readonly leader?: string;
    readonly replicas?: readonly { name: string; current: boolean; active: number; lag?: number }[];
  };
}

const load = () =>
  import("@nats-io/transport-node").catch(missingLibrary("@nats-io/transport-node"));

export const nats = {
  name: "nats",
  port: 4_222,
  servedBy: "any",
  load,
  async connect(at, settings = {}) {
    return clientOf(await dialNats(at, settings), settings, (await load()).headers);
  },
  // The server had no subscriber for the message. An error reply proves nothing: it may come from
  // a deposed leader while the new one stores the message.
  isRefusal: ({ cause }) => cause instanceof Error && cause.name === "NoResponders",
  pathProblem: () => "takes no path with nats://",
  settingsOf({ url, env, command, own }) {
    const flag = (name: string) => new RegExp(`(?:^| )--?${name}[ =]+(\\S+)`).exec(command)?.[1];
    return {
      user: url.user ?? flag("user") ?? own("NATS_USERNAME"),
      password: env["NATS_PASSWORD"] ?? flag("pass") ?? own("NATS_PASSWORD"),
      token: flag("auth") ?? own("NATS_TOKEN"),
      createStream: "yes",
    };
  },
} satisfies Protocol;

export async function dialNats(
  { address, port }: Address,
  { user, password = "", token }: Settings = {},
): Promise<NatsConnection> {
  const login = user === undefined ? {} : { user, pass: password };
  return (await load()).connect({
    servers: `${address}:${port}`,
    reconnect: false,
    ignoreClusterUpdates: true,
    noAsyncTraces: true,
    ...(token === undefined ? login : { token }),
  });
}

async function api(nc: NatsConnection, call: string, body = {}, timeout = REQUEST_MS) {
  return (await nc.request(`$JS.API.${call}`, JSON.stringify(body), { timeout })).json<Reply>();
}

function checked(reply: Reply): Reply {
  if (reply.error === undefined) return reply;
  throw new Error(`${reply.error.description} (${reply.error.err_code})`);
}

/** Idempotent. The stream keeps every message, so that its replicas can be compared. */
export async function createStream(nc: NatsConnection): Promise<void> {
  const config = {
    name: STREAM,
    subjects: [`${STREAM}.*`],
    storage: "file",
    num_replicas: nc.info?.cluster === undefined ? 1 : 3,
  };
  checked(await api(nc, `STREAM.CREATE.${STREAM}`, config, ROLE_MS));
}

const subjectOf = (key: string): string =>
  `${STREAM}.k${encodeURIComponent(key).replaceAll(".", "%2E").replaceAll("*", "%2A")}`;
/** An empty message stands for a missing key. */
const payloadOf = (value: string | null): string => (value === null ? "" : `=${value}`);
const valueIn = (payload = ""): string | null => (payload === "" ? null : payload.slice(1));

function clientOf(
  nc: NatsConnection,
  settings: Settings,
  newHeaders: Awaited<ReturnType<typeof load>>["headers"],
): NodeClient {
  const copy = new Copy(nc);
  const publish = async (key: string, value: string | null, after?: number): Promise<Reply> => {
    const headers = newHeaders();
    headers.set("Nats-Expected-Last-Subject-Sequence", `${after}`);
    const options = { timeout: REQUEST_MS, ...(after === undefined ? {} : { headers }) };
    return (await nc.request(subjectOf(key), payloadOf(value), options)).json<Reply>();
  };
  const last = async (key: string): Promise<{ seq: number; value: string | null }> => {
    const reply = await api(nc, `STREAM.MSG.GET.${STREAM}`, { last_by_subj: subjectOf(key) });
    const isMissing = [NO_MESSAGE, NO_STREAM].includes(reply.error?.err_code ?? 0);
    const { seq = 0, data = "" } = isMissing ? {} : (checked(reply).message ?? {});
    return { seq, value: valueIn(Buffer.from(data, "base64").toString()) };
  };
  const fromLeader = async (key: string) => (await last(key)).value;
  // A deposed leader still replies to reads. Only a write proves that the value is the latest.
  const confirmed = async (key: string): Promise<string | null> => {
    const { seq, value } = await last(key);
    const reply = await publish(key, value, seq);
    if (WRONG_SEQUENCE.includes(reply.error?.err_code ?? 0)) return confirmed(key);
    checked(reply);
    return value;
  };
  return {
    role: steady(() => roleOf(nc, settings)),
    read: settings["reads"] === "leader" ? fromLeader : confirmed,
    readBack: fromLeader,
    write: async (key, value) => checked(await publish(key, value)),
    readCopy: (keys) => copy.read(keys),
    digest: () => copy.digest(),
    close: () => nc.close(),
  };
}

/** A slow reply or a burst of lag is no loss of redundancy, so a role outlasts it. */
function steady(ask: () => Promise<Role>): () => Promise<Role> {
  let last = { role: "waiting" as Role, at: 0 };
  return async () => {
    const role = await ask();
    if (role !== "waiting") last = { role, at: performance.now() };
    return performance.now() - last.at < STEADY_MS ? last.role : role;
  };
}

async function roleOf(nc: NatsConnection, settings: Settings): Promise<Role> {
  const { server_name: name, jetstream, cluster: clusterName } = nc.info ?? {};
  if (jetstream !== true) throw new Error("JetStream is off: start the server with --jetstream");
  const reply = await api(nc, `STREAM.INFO.${STREAM}`, {}, ROLE_MS).catch((error: unknown) => {
    if (nc.isClosed()) throw error;
    return null;
  });
  if (reply?.error?.err_code === NO_STREAM && settings["createStream"] === "yes")
    await createStream(nc);
  if (reply === null || reply.error !== undefined) return "waiting";
  if (clusterName === undefined || reply.cluster?.leader === name) return "primary";
  const own = reply.cluster?.replicas?.find((replica) => replica.name === name);
  if (own === undefined || reply.cluster?.leader === undefined) return "waiting";
  const isClose = own.active > 0 && own.active < READY.activeNs && (own.lag ?? 0) < READY.lag;
  return own.current || isClose ? "standby" : "waiting";
}

const BATCH = 1_000;

/** One server's replica of the stream, read through a consumer that runs on that server. */
class Copy {
  readonly #nc: NatsConnection;
  readonly #payloads = new Map<string, string>();
  readonly #hash = createHash("sha256");
  #count = 0;
  #position = 0;
  #consumer: string | undefined;
  #reading: Promise<void> | undefined;

  constructor(nc: NatsConnection) {
    this.#nc = nc;
  }

  async read(keys: readonly string[]): Promise<readonly (string | null)[]> {
    await this.#catchUp();
    return keys.map((key) => valueIn(this.#payloads.get(subjectOf(key))));
  }

  async digest(): Promise<Digest> {
    await this.#catchUp();
    const hash = this.#hash.copy().digest("hex").slice(0, 8);
    return { position: this.#position, hash: `${this.#count} messages, hash ${hash}` };
  }

  #catchUp(): Promise<void> {
    this.#reading ??= (async () => {
      while ((await this.#fetch()) === BATCH);
    })().finally(() => {
      this.#reading = undefined;
    });
    return this.#reading;
  }

  /** The cluster puts a consumer on a random replica, and offers no way to choose. */
  async #place(): Promise<string> {
    const config = {
      deliver_policy: "by_start_sequence",
      opt_start_seq: this.#position + 1,
      ack_policy: "none",
      num_replicas: 1,
      mem_storage: true,
      inactive_threshold: REQUEST_MS * 1e6,
    };
    const { server_name: own } = this.#nc.info ?? {};
    for (let tries = 0; tries < 30; tries += 1) {
      const request = { stream_name: STREAM, config };
      const reply = await api(this.#nc, `CONSUMER.CREATE.${STREAM}`, request);
      const { name = "", cluster } = checked(reply);
      if (this.#nc.info?.cluster === undefined || cluster?.leader === own) return name;
      await api(this.#nc, `CONSUMER.DELETE.${STREAM}.${name}`);
    }
    throw new Error(`no consumer could be placed on ${own}`);
  }

  /** Resolves to the number of new messages. */
  async #fetch(): Promise<number> {
    const consumer = this.#consumer ?? (await this.#place());
    // After an error, the next call continues with a new consumer.
    this.#consumer = undefined;
    const inbox = (await load()).createInbox();
    const messages = this.#nc.subscribe(inbox, { timeout: REQUEST_MS });
    const request = JSON.stringify({ batch: BATCH, no_wait: true });
    this.#nc.publish(`$JS.API.CONSUMER.MSG.NEXT.${STREAM}.${consumer}`, request, { reply: inbox });
    let count = 0;
    for await (const message of messages) {
      const { subject, reply = "", headers } = message;
      if (subject !== inbox) {
        count += 1;
        // $JS.ACK.[domain.account.]stream.consumer.deliveries.sequence.…
        const tokens = reply.split(".");
        this.#add(Number(tokens[tokens.indexOf(consumer) + 2]), subject, message.string());
        if (count < BATCH) continue;
      } else if (headers?.code !== 404 && headers?.code !== 408) break;
      this.#consumer = consumer;
      return count;
    }
    throw new Error("the consumer that reads this server's copy has ended");
  }

  #add(sequence: number, subject: string, payload: string): void {
    this.#position = sequence;
    this.#count += 1;
    this.#hash.update(`${sequence} ${subject} ${payload}\n`);
    this.#payloads.set(subject, payload);
  }
}

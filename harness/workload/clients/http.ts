/** The HTTP client of `--workload http://...` and of request files. It never repeats a request. */
import * as http from "node:http";
import * as https from "node:https";
import { isIP } from "node:net";
import { connect as connectTls } from "node:tls";
import { type Endpoint, type SystemSession, TIMEOUT_MS } from "../../rig/connection.ts";
import type { Services } from "../../rig/services.ts";
import { MIB } from "../../support/input/text-file.ts";
import type { Ending, WorkloadOptions } from "../contract.ts";
import { FAILED_BODY_READ_MAX } from "../history/reply-excerpt.ts";
import { decoded } from "./content-encoding.ts";

/** As a URL's host, it stands for the address at which clients reach the cluster at the time. */
export const CLUSTER_HOST = "cluster";

/** The history's entry for a request that only measures downtime, and whose data is not checked. */
export const PING = { f: "ping", key: "request", value: null, role: "probe" } as const;

/** A listing of 100,000 rows fits. */
const BODY_BYTES_MAX = 32 * MIB;
const LOOPBACK = /^(?:localhost|127\.[\d.]+|\[::1\])$/;

export interface HttpRequest {
  readonly method: string;
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
  /** Sent in place of `body`, which then only describes it. */
  readonly bytes?: Buffer;
  /** The reply gets `bytes`. */
  readonly needsBytes?: boolean;
  /** The body can have any size: only the start of an error's body is kept. */
  readonly isBodyIgnored?: boolean;
}

export interface HttpReply {
  readonly status: number;
  /** Present if it is the result of a request file's command. */
  readonly exitStatus?: number;
  readonly headers: http.IncomingHttpHeaders;
  readonly body: string;
  readonly bytes?: Buffer;
}

export type HttpFailure = Exclude<Ending, { kind: "ok" }>;

/** A request file's command. It must not reject. */
export type Errand = (services: Services, timeoutMs: number) => Promise<HttpReply | HttpFailure>;

/** Each request takes an idle connection or makes its own. */
export class HttpSender {
  readonly #cluster: Endpoint;
  readonly #timeoutMs: number;
  readonly #keepAlive: boolean;
  readonly #agents = new Map<string, http.Agent>();
  #isClosed = false;

  constructor(cluster: Endpoint, timeoutMs: number, keepAlive = true) {
    this.#keepAlive = keepAlive;
    this.#cluster = cluster;
    this.#timeoutMs = timeoutMs;
  }

  /** Never rejects. */
  async send(request: HttpRequest): Promise<HttpReply | HttpFailure> {
    if (this.#isClosed) return { kind: "fail", error: "CLOSED" };
    const timeout = new AbortController();
    const timer = setTimeout(() => timeout.abort(), this.#timeoutMs);
    try {
      return await replyOf(await this.#start(request, timeout.signal), request);
    } catch (error: unknown) {
      const { code, message } = error as NodeJS.ErrnoException;
      if (timeout.signal.aborted) return { kind: "info", error: "TIMEOUT" };
      return { kind: code === "ECONNREFUSED" ? "fail" : "info", error: code ?? message };
    } finally {
      clearTimeout(timer);
    }
  }

  /** Runs a command in the cluster's services, with the time limit of a request. */
  async run(errand: Errand): Promise<HttpReply | HttpFailure> {
    const { services } = this.#cluster;
    if (this.#isClosed) return { kind: "fail", error: "CLOSED" };
    if (services !== undefined) return errand(services, this.#timeoutMs);
    return { kind: "fail", error: "COUNT and EXEC need the services of a compose file" };
  }

  close(): void {
    this.#isClosed = true;
    for (const agent of this.#agents.values()) agent.destroy();
  }

  #start({ url, method, headers: own, body: text, bytes }: HttpRequest, signal: AbortSignal) {
    const body = bytes ?? text;
    const at = url.hostname === CLUSTER_HOST ? this.#cluster.address?.() : undefined;
    const host = at === undefined ? url.host : `${at.address}:${url.port || at.port}`;
    const headers = { ...own, ...(body !== "" && { "content-length": Buffer.byteLength(body) }) };
    // The system under test usually has a self-signed certificate. Other hosts need a valid one.
    const isUnderTest =
      at !== undefined || this.#cluster.tunnel !== undefined || LOOPBACK.test(url.hostname);
    const agent = this.#agentFor(url.protocol);
    const options = { method, headers, signal, agent, rejectUnauthorized: !isUnderTest };
    return new Promise<http.IncomingMessage>((resolve, reject) => {
      (url.protocol === "https:" ? https : http)
        .request(Object.assign(new URL(url), { host }), options, resolve)
        .on("error", reject)
        .end(body);
    });
  }

  #agentFor(protocol: string): http.Agent {
    const known = this.#agents.get(protocol);
    if (known !== undefined) return known;
    const isSecure = protocol === "https:";
    const { tunnel } = this.#cluster;
    const agent = new (isSecure ? https : http).Agent({
      keepAlive: this.#keepAlive,
      noDelay: true,
    });
    if (tunnel !== undefined) {
      agent.createConnection = ({ host, port, servername }: https.RequestOptions) => {
        const socket = tunnel({ address: String(host), port: Number(port) });
        const name = servername && isIP(servername) === 0 ? { servername } : {};
        return isSecure ? connectTls({ socket, ...name, rejectUnauthorized: false }) : socket;
      };
    }
    this.#agents.set(protocol, agent);
    return agent;
  }
}

async function replyOf(response: http.IncomingMessage, request: HttpRequest): Promise<HttpReply> {
  const { statusCode: status = 0, headers } = response;
  const chunks: Buffer[] = [];
  let size = 0;
  const isQuoted = status >= 400 && headers["content-encoding"] === undefined;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    if (request.isBodyIgnored === true && !(isQuoted && size < FAILED_BODY_READ_MAX)) continue;
    size += chunk.length;
    if (size > BODY_BYTES_MAX) throw new Error(`the reply exceeds ${BODY_BYTES_MAX / MIB} MiB`);
    chunks.push(chunk);
  }
  const encodings = size === 0 ? "" : (headers["content-encoding"] ?? "");
  const body = decoded(Buffer.concat(chunks), encodings, BODY_BYTES_MAX);
  return { status, headers, body: body.toString(), ...(request.needsBytes && { bytes: body }) };
}

/** Its sessions are always open, and every method calls `perform`, which must not reject. */
export function requestEndpoint(
  cluster: Endpoint,
  perform: (via: HttpSender, args: readonly unknown[]) => Promise<Ending>,
): Endpoint {
  return {
    operations: ["ping"],
    lastReplyAt: cluster.lastReplyAt,
    pace: { connections: 1, window: 1, retryMs: 50 },
    dial({ opened, timeoutMs = TIMEOUT_MS, keepAlive } = {}): SystemSession {
      const via = new HttpSender(cluster, timeoutMs, keepAlive);
      const pending = new Set<(ending: Ending) => void>();
      queueMicrotask(() => opened?.());
      return {
        isOpen: () => true,
        invoke(_method, args, done) {
          const end = (ending: Ending): void => {
            if (pending.delete(end)) done(ending);
          };
          pending.add(end);
          void perform(via, args).then(end);
        },
        close() {
          for (const end of [...pending]) end({ kind: "info", error: "CLOSED" });
          via.close();
        },
      };
    },
  };
}

export function httpEndpoint(url: URL, options: WorkloadOptions, cluster: Endpoint): Endpoint {
  const method = String(options["method"]);
  const body = String(options["body"]);
  const { status } = options;
  const headers = body === "" ? {} : { "content-type": String(options["contentType"]) };
  return requestEndpoint(cluster, async (via) => {
    const reply = await via.send({ method, url, headers, body, isBodyIgnored: true });
    if ("error" in reply) return reply;
    if (reply.status === status) return { kind: "ok", value: null };
    return { kind: "fail", error: `status ${reply.status}, expected ${status}`, body: reply.body };
  });
}

/** The client of `--workload http://...`. Its only method is `ping`, which sends the request. */
import * as http from "node:http";
import * as https from "node:https";
import { connect as connectTls } from "node:tls";
import {
  type DialOptions,
  type Endpoint,
  type SystemSession,
  TIMEOUT_MS,
} from "../../rig/connection.ts";
import type { Ending, WorkloadOptions } from "../contract.ts";

/** As a URL's host, it stands for the address at which clients reach the cluster at the time. */
export const CLUSTER_HOST = "cluster";

export function httpEndpoint(url: URL, options: WorkloadOptions, cluster: Endpoint): Endpoint {
  const target = (): URL => {
    const at = url.hostname === CLUSTER_HOST ? cluster.address?.() : undefined;
    if (at === undefined) return url;
    const host = `${at.address}:${url.port === "" ? at.port : url.port}`;
    return Object.assign(new URL(url), { host });
  };
  return {
    operations: ["ping"],
    pace: { connections: 1, window: 1, retryMs: 50 },
    dial: (dial = {}) => httpSession(target, options, dial, cluster.tunnel),
  };
}

/** It is always open: each request takes an idle connection or makes its own. */
function httpSession(
  target: () => URL,
  { method, body, status, contentType }: WorkloadOptions,
  { opened, timeoutMs = TIMEOUT_MS }: DialOptions,
  tunnel: Endpoint["tunnel"],
): SystemSession {
  const library = target().protocol === "https:" ? https : http;
  const agent = new library.Agent({ keepAlive: true, noDelay: true });
  if (tunnel !== undefined) {
    agent.createConnection = ({ host, port }) => {
      const socket = tunnel({ address: String(host), port: Number(port) });
      return library === https ? connectTls({ socket, servername: String(host) }) : socket;
    };
  }
  const headers =
    body === ""
      ? {}
      : { "content-type": String(contentType), "content-length": Buffer.byteLength(String(body)) };
  const pending = new Set<(ending: Ending) => void>();
  queueMicrotask(() => opened?.());
  return {
    isOpen: () => true,
    invoke(_method, _args, done) {
      const request = library.request(target(), { method: String(method), headers, agent });
      const timer = setTimeout(() => end({ kind: "info", error: "TIMEOUT" }), timeoutMs);
      const end = (ending: Ending): void => {
        if (!pending.delete(end)) return;
        clearTimeout(timer);
        if (ending.kind === "info") request.destroy();
        done(ending);
      };
      const failed = ({ code, message }: NodeJS.ErrnoException): void =>
        end({ kind: code === "ECONNREFUSED" ? "fail" : "info", error: code ?? message });
      pending.add(end);
      request.on("error", failed).on("response", (response) => {
        const { statusCode } = response;
        const wrong = { kind: "fail", error: `status ${statusCode}, expected ${status}` } as const;
        response.on("end", () => end(statusCode === status ? { kind: "ok", value: null } : wrong));
        response.on("error", failed).resume();
      });
      request.end(String(body));
    },
    close() {
      for (const end of [...pending]) end({ kind: "info", error: "CLOSED" });
      agent.destroy();
    },
  };
}

/**
 * The web console of a live cluster. HTTP serves only static files. All state and every change go
 * through a WebSocket, which needs the token and the page's own origin.
 */
import { randomBytes, timingSafeEqual } from "node:crypto";
import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { createServer, type IncomingMessage, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { type WebSocket, WebSocketServer } from "ws";
import { STATE } from "../../../harness/bed/compose/layout.ts";
import { usesContainers } from "../../../harness/record/beds.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { builtFile } from "../../../harness/support/package-paths.ts";
import { PROTOCOL, UNAUTHORIZED } from "../../../reports/console/view.ts";
import type { ClusterService } from "../service.ts";
import { type PageOptions, Pages } from "./pages.ts";

/** docker-compose.yml publishes this port of the controller on the machine's loopback. */
const IN_CONTAINER = { address: "0.0.0.0", port: 6390 };
const TOKEN_BYTES = 16;

/**
 * Sets `service.consoleUrl` and returns a function that stops the console.
 *
 * @param port on the user's loopback; 0 picks a free one
 * @param earlierUrl of the same cluster before a restart; its open pages then reconnect
 */
export async function startConsole(
  service: ClusterService,
  port: number,
  earlierUrl: string | null = null,
  options: PageOptions = {},
): Promise<() => void> {
  const isContainer = usesContainers(service.rig.bed);
  const earlier = earlierUrl === null ? null : new URL(earlierUrl);
  const token =
    earlier?.hash.split("=")[1] ?? tokenIn(isContainer ? STATE : service.rig.real.privateDir);
  const endpoint = isContainer
    ? IN_CONTAINER
    : { address: "127.0.0.1", port: Number(earlier?.port ?? port) };
  const pages = new Pages(service, options);
  const server = await startConsoleServer({ ...endpoint, token }, (socket) => pages.add(socket));
  service.consoleUrl = `http://127.0.0.1:${port || server.port}/#token=${token}`;
  return () => {
    server.close();
    pages.close();
  };
}

/** The token is stored so that an open page reconnects to a restarted controller. */
function tokenIn(folder: string): string {
  const file = join(folder, "console-token");
  const stored = existsSync(file) ? readFileSync(file, "utf8") : "";
  if (stored.length === 2 * TOKEN_BYTES) return stored;
  const token = randomBytes(TOKEN_BYTES).toString("hex");
  writeFileSync(file, token, { mode: 0o600 });
  return token;
}

const FILES = [
  ["/", "index.html", "text/html"],
  ["/main.js", "main.js", "text/javascript"],
  ["/console.css", "console.css", "text/css"],
  ["/icon.svg", "icon.svg", "image/svg+xml"],
] as const;

const HEADERS = {
  "content-security-policy":
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; " +
    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  "x-content-type-options": "nosniff",
  "referrer-policy": "no-referrer",
  "cache-control": "no-store",
};

/** Stops DNS rebinding. Any port is allowed, because Docker and SSH forward from other ports. */
const LOOPBACK_HOST = /^(127\.0\.0\.1|localhost|\[::1\])(:\d+)?$/;
const MESSAGE_BYTES_MAX = 16_384;
const CONNECTIONS_MAX = 128;

/** @throws HarnessError PORT_TAKEN, NOT_BUILT */
async function startConsoleServer(
  { address, port, token }: { address: string; port: number; token: string },
  onPage: (socket: WebSocket) => void,
): Promise<{ readonly port: number; close(): void }> {
  const http = createServer(fileHandler());
  http.maxConnections = CONNECTIONS_MAX;
  await once(http.listen(port, address), "listening").catch((cause: unknown) => {
    const hint = "Choose another port with --console <port>.";
    const message = `the console cannot listen on ${address}:${port}`;
    throw new HarnessError("PORT_TAKEN", message, { hint, cause });
  });
  const sockets = new WebSocketServer({
    server: http,
    maxPayload: MESSAGE_BYTES_MAX,
    handleProtocols: () => PROTOCOL,
    verifyClient: ({ req }, done) => done(req.headers.origin !== undefined && isOwn(req), 403),
  });
  sockets.on("connection", (socket, request) => {
    // `close` follows every error.
    socket.on("error", () => undefined);
    // A browser hides the status of a refused upgrade from the page, but shows a close code.
    if (hasToken(request, token)) onPage(socket);
    else socket.close(UNAUTHORIZED, "missing or wrong token");
  });
  return {
    port: (http.address() as AddressInfo).port,
    close() {
      for (const socket of sockets.clients) socket.terminate();
      http.close();
      http.closeAllConnections();
    },
  };
}

function fileHandler(): RequestListener {
  const files = FILES.map(([path, name, type]) => {
    return { path, type, body: readFileSync(builtFile(`bin/console/${name}`)) };
  });
  return (request, response) => {
    const reply = (status: number, body: string | Buffer, type = "text/plain"): void => {
      const headers = { ...HEADERS, allow: "GET, HEAD", "content-type": `${type}; charset=utf-8` };
      response.writeHead(status, headers).end(body);
    };
    const file = files.find(({ path }) => path === request.url?.split("?")[0]);
    if (!isOwn(request)) reply(403, "Open the console at 127.0.0.1 or localhost.\n");
    else if (request.method !== "GET" && request.method !== "HEAD") reply(405, "Use GET.\n");
    else if (file === undefined) reply(404, "Not found.\n");
    else reply(200, file.body, file.type);
  };
}

function isOwn({ headers: { host = "", origin } }: IncomingMessage): boolean {
  return LOOPBACK_HOST.test(host) && (origin === undefined || origin === `http://${host}`);
}

function hasToken({ headers }: IncomingMessage, token: string): boolean {
  const [, offered = ""] = (headers["sec-websocket-protocol"] ?? "").split(",");
  const [given, expected] = [Buffer.from(offered.trim()), Buffer.from(token)];
  return given.length === expected.length && timingSafeEqual(given, expected);
}

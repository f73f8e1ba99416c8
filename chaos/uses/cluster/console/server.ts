/**
 * The web console's HTTP and WebSocket server. HTTP serves static files and the metrics. Every
 * change goes through a WebSocket, which needs the access token and the console's own origin.
 */

import { timingSafeEqual } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, type IncomingMessage, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { type WebSocket, WebSocketServer } from "ws";
import { HarnessError } from "../../../../harness/support/errors.ts";
import { builtFile } from "../../../../harness/support/package-paths.ts";
import { PROTOCOL, UNAUTHORIZED } from "../../../../reports/console/view.ts";
import type { Endpoints } from "../metrics.ts";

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
export async function startConsoleServer(
  {
    address,
    port,
    token,
    monitoring,
  }: { address: string; port: number; token: string; monitoring?: Endpoints },
  onPage: (socket: WebSocket) => void,
): Promise<{ readonly port: number; close(): void }> {
  const http = createServer(requestHandler(monitoring));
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

function requestHandler(monitoring: Endpoints | undefined): RequestListener {
  const files = FILES.map(([path, name, type]) => {
    return { path, type, body: readFileSync(builtFile(`bin/console/${name}`)) };
  });
  return (request, response) => {
    const reply = (status: number, body: string | Buffer, type = "text/plain"): void => {
      const headers = { ...HEADERS, allow: "GET, HEAD", "content-type": `${type}; charset=utf-8` };
      response.writeHead(status, headers).end(body);
    };
    const [asked = ""] = request.url?.split("?") ?? [];
    const file = files.find(({ path }) => path === asked);
    const read = monitoring?.get(asked);
    // A scraper in another container uses the controller's name as the host.
    if (read === undefined && !isOwn(request))
      reply(403, "Open the console at 127.0.0.1 or localhost.\n");
    else if (request.method !== "GET" && request.method !== "HEAD") reply(405, "Use GET.\n");
    else if (read !== undefined)
      read().then(
        ({ status, body, type }) => reply(status, body, type),
        () => reply(500, "The cluster's status is not available.\n"),
      );
    else if (file === undefined) reply(404, "Not found.\n");
    else reply(200, file.body, file.type);
  };
}

function isOwn({ headers: { host = "", origin } }: IncomingMessage): boolean {
  return LOOPBACK_HOST.test(host) && (origin === undefined || origin === `http://${host}`);
}

function hasToken({ headers }: IncomingMessage, token: string): boolean {
  const [, offered = ""] = (headers["sec-websocket-protocol"] ?? "").split(",");
  const given = Buffer.from(offered.trim());
  const expected = Buffer.from(token);
  return given.length === expected.length && timingSafeEqual(given, expected);
}

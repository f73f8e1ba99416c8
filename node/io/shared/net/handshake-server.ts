/**
 * A WebSocket server that delivers no message until the handshake completes
 * (docs/internals/protocol/wire.md, "Handshake"). A pending connection costs at most one slot (of
 * 16 by default), 4 KiB and one second. When the slots are full, a new connection evicts the
 * oldest, so idle connections cannot lock out a peer.
 */
import { lookup } from "node:dns/promises";
import type { IncomingMessage } from "node:http";
import { isIP, type Server, type Socket } from "node:net";
import type { Duplex } from "node:stream";
import { type WebSocket, WebSocketServer } from "ws";
import type { Endpoint } from "../../../ports/process-file.ts";
import {
  encodeHello,
  HELLO_BYTES_MAX,
  HELLO_WITHIN_MS,
  type Hello,
  parseOwnHello,
} from "../../../wire/hello.ts";
import type { Parsed } from "../../../wire/parsed.ts";
import { codeOf, EndProcess } from "../process/end-process.ts";
import { createLink, type Link, type LinkHandlers, type MessageKind } from "./link.ts";

/** From Node 22, importing this module also loads `fetch`, which slows every start of a host. */
const { createServer } = process.getBuiltinModule("node:http");

/** Default limit on one server's connections with an incomplete handshake. */
const PENDING_MAX = 16;

/** Room for a burst: the kernel drops a SYN beyond it silently, and the retry takes a second. */
const BACKLOG = 4_096;

/** The identity that this process presents in every handshake. */
export type Self = Omit<Hello, "path">;

export interface HandshakeServerOptions {
  readonly endpoint: Endpoint;
  readonly self: Self;
  readonly kind: MessageKind;
  readonly frameBytesMax: number;
  /** Handshakes that peers start at once, if more than the default 16 must fit. */
  readonly handshakes?: number;
  /** Checks role, name and path. Cluster and secret are already verified. */
  readonly admit: (hello: Hello) => Parsed<null>;
  /** Called when the handshake completes, in the event loop turn that received the peer's hello. */
  connected(hello: Hello, openLink: (handlers: LinkHandlers) => Link): void;
  /** A connection was rejected. `why` comes from a small fixed set. */
  refused(why: string): void;
}

export interface HandshakeServer {
  /** Closes every connection, including pending ones, and stops listening. */
  close(): void;
}

/** @throws EndProcess addressTaken when the address cannot be bound */
export async function listenWithHandshake(
  options: HandshakeServerOptions,
): Promise<HandshakeServer> {
  const http = createServer({ maxHeaderSize: HELLO_BYTES_MAX, noDelay: true });
  const sockets = new WebSocketServer({
    noServer: true,
    perMessageDeflate: false,
    clientTracking: false,
    maxPayload: options.frameBytesMax,
  });
  const pending = new Map<Duplex, NodeJS.Timeout>();
  const pendingMax = Math.max(PENDING_MAX, options.handshakes ?? 0);
  const open = new Set<Duplex>();
  const endPending = (socket: Duplex): void => {
    clearTimeout(pending.get(socket));
    pending.delete(socket);
  };
  const reject = (socket: Duplex, why: string): void => {
    if (pending.has(socket)) options.refused(why);
    endPending(socket);
    socket.destroy();
  };
  http.on("connection", (socket: Socket) => {
    open.add(socket);
    socket.on("error", () => undefined);
    socket.once("close", () => {
      open.delete(socket);
      endPending(socket);
    });
    const oldest = pending.keys().next().value;
    if (pending.size >= pendingMax && oldest !== undefined) reject(oldest, "crowded out");
    pending.set(socket, setTimeout(reject, HELLO_WITHIN_MS, socket, "no hello in time"));
  });
  http.on("request", (_request, response) => {
    options.refused("no upgrade");
    response.writeHead(426, { connection: "close", upgrade: "websocket" }).end();
  });
  http.on("upgrade", (request: IncomingMessage, socket, head) => {
    if (request.headers.origin !== undefined) {
      options.refused("origin");
      socket.end("HTTP/1.1 403 Forbidden\r\nConnection: close\r\nContent-Length: 0\r\n\r\n");
      return;
    }
    sockets.handleUpgrade(request, socket, head, (ws) => {
      handshake(ws, request.socket, options, { endPending, reject });
    });
  });
  await bind(http, options.endpoint);
  return {
    close() {
      http.close();
      for (const socket of open) socket.destroy();
    },
  };
}

interface PendingSockets {
  readonly endPending: (socket: Duplex) => void;
  readonly reject: (socket: Duplex, why: string) => void;
}

function handshake(
  ws: WebSocket,
  socket: Socket,
  options: HandshakeServerOptions,
  { endPending, reject }: PendingSockets,
): void {
  const onError = (): void => reject(socket, "malformed");
  // Counted from the start of the connection, so the 4 KiB include the upgrade request.
  const onData = (): void => {
    if (socket.bytesRead > HELLO_BYTES_MAX) reject(socket, "too much before the hello");
  };
  ws.on("error", onError);
  // Runs before the WebSocket's own reader sees the bytes.
  socket.prependListener("data", onData);
  ws.once("message", (data: Buffer, isBinary: boolean) => {
    if (socket.destroyed) return;
    const hello = isBinary ? null : checkHello(data.toString(), options);
    if (hello === null || !hello.ok) return reject(socket, hello?.why ?? "no hello");
    endPending(socket);
    socket.off("data", onData);
    ws.off("error", onError);
    ws.send(encodeHello({ ...options.self, path: hello.value.path }));
    const carried = { socket: ws, carrier: socket };
    options.connected(hello.value, (handlers) => createLink(carried, options.kind, handlers));
  });
}

function checkHello(text: string, { self, admit }: HandshakeServerOptions): Parsed<Hello> {
  const hello = parseOwnHello(text, self);
  if (!hello.ok) return hello;
  const admitted = admit(hello.value);
  return admitted.ok ? hello : admitted;
}

/**
 * On a dual-stack Docker network a service's name resolves to its IPv6 address first, but published
 * ports lead to its IPv4 address. A name without one is left to `listen`.
 */
async function preferIPv4(name: string): Promise<string> {
  const found = await lookup(name, 4).catch(() => null);
  return found?.address ?? name;
}

/** @throws EndProcess addressTaken */
export async function bind(server: Server, { address, port }: Endpoint): Promise<void> {
  const host = isIP(address) === 0 ? await preferIPv4(address) : address;
  return new Promise((resolve, reject) => {
    server.once("error", (error) => {
      const message = `cannot bind ${address}:${port}: ${codeOf(error)}`;
      reject(new EndProcess("addressTaken", message, error));
    });
    server.listen({ host, port, backlog: BACKLOG }, () => {
      server.removeAllListeners("error");
      resolve();
    });
  });
}

/** Each address once, since the links of several peers may share one listener. */
export function listenersOf(ends: readonly { readonly listen: Endpoint | null }[]): Endpoint[] {
  const all = ends.flatMap(({ listen }) => listen ?? []);
  return [
    ...new Map(all.map((endpoint) => [`${endpoint.address} ${endpoint.port}`, endpoint])).values(),
  ];
}

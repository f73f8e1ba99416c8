/**
 * Maintains one connection to an address: dials, handshakes, and redials while it is down. The
 * caller of `startDialler` gets each new connection through `connected`, and opens a `Link` on it.
 *
 * In the handshake, each side sends one `Hello` message that identifies it (node/wire/hello.ts).
 */
import { connect, isIP, type Socket } from "node:net";
import { WebSocket } from "ws";
import type { Endpoint } from "../../../ports/process-file.ts";
import {
  encodeHello,
  HELLO_BYTES_MAX,
  HELLO_WITHIN_MS,
  type Hello,
  parseOwnHello,
} from "../../../wire/hello.ts";
import { type Parsed, refuse } from "../../../wire/parsed.ts";
import type { DialQueue, DialResult } from "./dial-queue.ts";
import type { Self } from "./handshake-server.ts";
import { createLink, type Link, type LinkHandlers } from "./link.ts";

export interface DiallerOptions {
  readonly endpoint: Endpoint;
  /** Local address to dial from. Default: any. */
  readonly from?: string | null;
  readonly self: Self;
  /** The expected remote identity. `path` is sent in the handshake and must be echoed. */
  readonly peer: Pick<Hello, "role" | "name" | "path">;
  readonly frameBytesMax: number;
  readonly redialMs: number;
  /** Shared with other diallers of the same address. */
  readonly queue?: DialQueue | undefined;
  /** Called when the handshake completes. The dialler redials once this link has closed. */
  connected(openLink: (handlers: LinkHandlers) => Link): void;
  /** A dial was refused, or accepted and closed before the other side's hello. */
  refused?(): void;
  /** The remote side failed the handshake check. `why` comes from a small fixed set. */
  wrongPeer(why: string): void;
}

export interface Dialler {
  /** Closes the connection and stops redialling. */
  close(): void;
}

/**
 * A proxy accepts a connection to a dead peer and then closes it. The upgrade waits this long, so
 * that building an HTTP request does not delay noticing that.
 */
const UPGRADE_AFTER_MS = 2;

/** A silent connection to a name is pinged this often, and closed after that many pings without input. */
const LIVENESS = { everyMs: 2_000, unansweredMax: 4 };

export function startDialler(options: DiallerOptions): Dialler {
  const { endpoint, from = null, redialMs } = options;
  let isClosed = false;
  let timer: NodeJS.Timeout | null = null;
  let current: Socket | null = null;

  function refused(): void {
    if (!isClosed) options.refused?.();
  }

  function begin(host: string): void {
    if (options.queue === undefined) dial(host, () => undefined);
    else options.queue({ dial: (ended) => dial(host, ended), refused });
  }

  function dial(host: string, ended: (result: DialResult) => void): void {
    if (isClosed) {
      ended("unanswered");
      return;
    }
    const dialledAt = performance.now();
    const local = from === null ? {} : { localAddress: from };
    const carrier = connect({ host, port: endpoint.port, ...local });
    current = carrier;
    let reached: string | undefined;
    handshake(carrier, options, (result) => {
      if (result === "connected") reached = carrier.remoteAddress;
      if (result === "refused") refused();
      ended(result);
    });
    carrier.once("close", () => {
      if (isClosed) return;
      // A failover waits for the first redial after a break, so that one skips the name lookup.
      const isShort = performance.now() - dialledAt < redialMs;
      if (reached !== undefined && !isShort) setImmediate(begin, reached);
      else timer = setTimeout(begin, redialMs, endpoint.address);
    });
  }

  begin(endpoint.address);
  return {
    close() {
      isClosed = true;
      if (timer !== null) clearTimeout(timer);
      current?.destroy();
    },
  };
}

/** Upgrades a connecting socket and exchanges hellos. Destroys the socket unless that succeeds. */
function handshake(
  carrier: Socket,
  options: DiallerOptions,
  ended: (result: DialResult) => void,
): void {
  let isEnded = false;
  const end = (result: DialResult): void => {
    if (isEnded) return;
    isEnded = true;
    clearTimeout(deadline);
    if (result !== "connected") carrier.destroy();
    ended(result);
  };
  // Silence, as behind a cut link, is not a refusal.
  const deadline = setTimeout(end, HELLO_WITHIN_MS, "unanswered");
  for (const event of ["error", "end", "close"]) carrier.on(event, () => end("refused"));
  carrier.once("connect", () => setTimeout(upgrade, UPGRADE_AFTER_MS));

  function upgrade(): void {
    if (isEnded) return;
    const socket = openSocket(carrier, options);
    socket.on("error", () => end("refused"));
    socket.once("open", () => {
      // The upgrade and the hello each take a round trip, so each gets the full time.
      deadline.refresh();
      socket.send(encodeHello({ ...options.self, path: options.peer.path }));
    });
    socket.once("message", (data: Buffer, isBinary: boolean) => {
      if (isEnded) return;
      const hello = isBinary ? refuse("no hello") : checkHello(data, options);
      end(hello.ok ? "connected" : "unanswered");
      if (!hello.ok) return options.wrongPeer(hello.why);
      if (isIP(options.endpoint.address) === 0) closeWhenDead(socket, carrier);
      options.connected((handlers) => createLink({ socket, carrier }, "binary", handlers));
    });
  }
}

/**
 * Containers are dialled by name, and may be reconnected with another address. TCP would then
 * retransmit for a quarter of an hour, since its keepalive covers only idle connections.
 */
function closeWhenDead(socket: WebSocket, carrier: Socket): void {
  let bytesRead = 0;
  let unanswered = 0;
  const timer = setInterval(() => {
    unanswered = socket.isPaused || carrier.bytesRead > bytesRead ? 0 : unanswered + 1;
    bytesRead = carrier.bytesRead;
    if (unanswered > LIVENESS.unansweredMax) socket.terminate();
    else if (unanswered > 0) socket.ping();
  }, LIVENESS.everyMs).unref();
  carrier.once("close", () => clearInterval(timer));
}

function openSocket(carrier: Socket, { endpoint, frameBytesMax }: DiallerOptions): WebSocket {
  const host = endpoint.address.includes(":") ? `[${endpoint.address}]` : endpoint.address;
  return new WebSocket(`ws://${host}:${endpoint.port}/`, {
    createConnection: () => carrier,
    perMessageDeflate: false,
    maxPayload: Math.max(frameBytesMax, HELLO_BYTES_MAX),
    // Masking protects proxies on the public web, and would dominate the cost of a message here.
    generateMask: (mask) => mask.fill(0),
  });
}

/** Accepts only the hello of the expected peer. */
function checkHello(data: Buffer, { self, peer }: DiallerOptions): Parsed<Hello> {
  const hello = parseOwnHello(data.toString(), self);
  if (!hello.ok) return hello;
  const { role, name, path } = hello.value;
  if (role !== peer.role || name !== peer.name || path !== peer.path)
    return refuse("somebody else");
  return hello;
}

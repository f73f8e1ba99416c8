/**
 * Opens the connections between the sites of an `--ssh` run. Apart from SSH, no others cross the
 * real network. They use TLS 1.3 with a pre-shared key that the harness makes for one run, so each
 * end proves that it has the key. The key's identity names the channel that the caller wants. It is
 * visible, but cannot be altered.
 */
import { once } from "node:events";
import { connect, createServer, type Server, type TLSSocket } from "node:tls";
import type { Endpoint } from "../../../../node/ports/process-file.ts";
import { messageOf } from "../../../support/errors.ts";

/** OpenSSL ties a key of this kind to SHA-256. Each connection also agrees on a key of its own. */
const TLS = { minVersion: "TLSv1.3", ciphers: "TLS_AES_128_GCM_SHA256" } as const;
/** Allows for two lost packets, and still reports a closed port within 30 s. */
const HANDSHAKE_WITHIN_MS = 8_000;
/** Far more than a run needs. It bounds the memory that strangers can make the agent use. */
const CONNECTIONS_MAX = 2_048;

export type Handler = (socket: TLSSocket) => void;

/**
 * Listens on all addresses, since a site behind NAT does not know its own.
 * @param handlerOf undefined for an identity that is to be refused
 */
export async function listenSecurely(
  { address, port }: { readonly address?: string; readonly port: number },
  key: Buffer,
  handlerOf: (identity: string) => Handler | undefined,
): Promise<Server> {
  const handlers = new WeakMap<TLSSocket, Handler>();
  const pskCallback = (socket: TLSSocket, identity: string): Buffer | null => {
    const handler = handlerOf(identity);
    if (handler === undefined) return null;
    handlers.set(socket, handler);
    return key;
  };
  // The server has no certificate, so a handshake without the key cannot succeed.
  const options = { ...TLS, pskCallback, handshakeTimeout: HANDSHAKE_WITHIN_MS, noDelay: true };
  const server = createServer(options, (socket) => {
    socket.on("error", () => socket.destroy());
    const handler = handlers.get(socket);
    if (handler === undefined) socket.destroy();
    else handler(socket);
  });
  server.maxConnections = CONNECTIONS_MAX;
  server.on("tlsClientError", (_error, socket) => socket.destroy());
  await once(server.listen({ port, ...(address && { host: address }) }), "listening");
  // A connection that cannot be accepted, for want of descriptors, must not end the agent.
  return server.on("error", () => undefined);
}

/** Resolves once the peer has proved that it has the key. Nothing is sent before that. */
export function connectSecurely(peer: Endpoint, key: Buffer, identity: string): Promise<TLSSocket> {
  return new Promise((resolve, reject) => {
    const socket = connect({
      ...TLS,
      host: peer.address,
      port: peer.port,
      pskCallback: () => ({ psk: key, identity }),
      // A server may ignore the key and show a certificate instead. None is good enough.
      ca: [],
      rejectUnauthorized: true,
      checkServerIdentity: withoutKey,
    });
    const late = new Error(`no reply within ${HANDSHAKE_WITHIN_MS / 1_000} s`);
    const deadline = setTimeout(() => socket.destroy(late), HANDSHAKE_WITHIN_MS);
    socket.setNoDelay(true);
    socket.once("close", () => clearTimeout(deadline));
    socket.on("error", (cause: Error) => {
      // A name with several addresses fails with one error for each.
      if (cause instanceof AggregateError)
        return reject(new Error(cause.errors.map(messageOf).join(", "), { cause }));
      const isNetwork = cause === late || "syscall" in cause;
      reject(isNetwork ? cause : withoutKey());
    });
    socket.once("secureConnect", () => {
      clearTimeout(deadline);
      // TLS 1.3 reports a handshake by pre-shared key as a resumed session.
      if (socket.isSessionReused()) resolve(socket);
      else socket.destroy(withoutKey());
    });
  });
}

function withoutKey(): Error {
  return new Error("the program there does not have this run's key");
}

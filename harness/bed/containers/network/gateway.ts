/**
 * Tunnels connections from the harness into the containers' networks. Each node has a holder, a
 * sidecar container that owns its network namespace. A tunnel enters through the published port of
 * one holder, the gateway, and connects onward from the holder that the caller names.
 */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import type { Address } from "../../../rig/connection.ts";
import type { Preamble } from "../holder/protocol.ts";

const LOOPBACK = "127.0.0.1";

export class Gateway {
  isClosed = false;
  /** The gateway's published port. */
  port = 0;
  readonly token = randomBytes(16).toString("hex");
  readonly #forwards = new Map<string, Promise<Address>>();
  readonly #servers: Server[] = [];
  readonly #sockets = new Set<Socket>();

  /** If the holder cannot connect onwards, the socket closes. */
  dial(holder: string, to?: Address): Socket {
    const socket = this.#track(connect({ host: LOOPBACK, port: this.port, noDelay: true }));
    const preamble: Preamble = { token: this.token, holder, to };
    socket.write(`${JSON.stringify(preamble)}\n`);
    return socket;
  }

  /**
   * A loopback address for libraries that open their own sockets. Each key has one.
   * @param dial opens the onward connection of each
   */
  forward(key: string, dial: () => Socket): Promise<Address> {
    const known = this.#forwards.get(key) ?? this.#listen(dial);
    this.#forwards.set(key, known);
    return known;
  }

  close(): void {
    this.isClosed = true;
    for (const server of this.#servers) server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  async #listen(dial: () => Socket): Promise<Address> {
    if (this.isClosed) throw new Error("the containers have stopped");
    const server = createServer({ noDelay: true }, (socket) => {
      const onward = dial();
      this.#track(socket).pipe(onward).pipe(socket);
      socket.on("close", () => onward.destroy());
      onward.on("close", () => socket.destroySoon());
    });
    this.#servers.push(server.listen(0, LOOPBACK).unref());
    await once(server, "listening");
    return { address: LOOPBACK, port: (server.address() as AddressInfo).port };
  }

  #track(socket: Socket): Socket {
    this.#sockets.add(socket);
    return socket.on("error", () => undefined).on("close", () => this.#sockets.delete(socket));
  }
}

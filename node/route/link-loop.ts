/**
 * Applies a network link's injected delay and faults to client traffic that bypasses the link's
 * proxy. The switch, the process that forwards clients to the active host, has one `LinkLoop` for
 * each link.
 *
 * The loop is a connection from the switch to itself, through a second proxy that gets the same
 * delays and cuts as the link. For each client packet the switch sends as many padding bytes
 * through the loop, in the packet's direction, and delivers the packet when they arrive. While the
 * harness reports the link as clear (no delay and no fault), packets skip the loop and cost
 * nothing.
 */
import { connect, createServer, type Server, type Socket } from "node:net";
import type { Endpoint } from "../ports/process-file.ts";
import type { Hop } from "./transit.ts";

/** The same as between a host and a switch. */
const REDIAL_MS = 20;

/** One end of the loop, and the padding that it has sent. */
class Sender {
  socket: Socket | null = null;
  /** Oldest first. `missing` counts the bytes that the other end has yet to receive. */
  readonly #pending: { missing: number; readonly arrived: () => void }[] = [];

  send(size: number, arrived: () => void): void {
    this.#pending.push({ missing: size, arrived });
    this.socket?.write(Buffer.alloc(size));
  }

  /** Resends the padding that the previous connection lost. */
  attach(socket: Socket): void {
    this.socket?.destroy();
    this.socket = socket;
    for (const { missing } of this.#pending) socket.write(Buffer.alloc(missing));
  }

  /** The other end has received `count` more bytes. */
  confirm(count: number): void {
    let left = count;
    for (let oldest = this.#pending[0]; oldest !== undefined; oldest = this.#pending[0]) {
      if (oldest.missing > left) {
        oldest.missing -= left;
        return;
      }
      left -= oldest.missing;
      this.#pending.shift();
      oldest.arrived();
    }
  }
}

export class LinkLoop {
  /** False until the harness reports otherwise, so a restarted switch skips no fault. */
  isClear = false;
  /** Accepts the loop's connection. The caller binds it to the proxy's upstream address. */
  readonly server: Server;
  /** From the link's dialler to its listener. */
  readonly forward: Hop;
  readonly backward: Hop;
  readonly #dialler = new Sender();
  readonly #listener = new Sender();

  constructor() {
    this.forward = this.#hopOf(this.#dialler);
    this.backward = this.#hopOf(this.#listener);
    this.server = createServer({ noDelay: true }, (socket) => this.#accept(socket));
  }

  /** Connects through the proxy, and reconnects whenever a cut closes the connection. */
  dial(proxy: Endpoint): void {
    const socket = connect({ host: proxy.address, port: proxy.port, noDelay: true });
    socket.on("connect", () => this.#dialler.attach(socket));
    socket.on("data", (padding: Buffer) => this.#listener.confirm(padding.length));
    // Errors are handled by the `close` event that follows.
    socket.on("error", () => undefined);
    socket.on("close", () => {
      this.#dialler.socket = null;
      setTimeout(() => this.dial(proxy), REDIAL_MS);
    });
  }

  #accept(socket: Socket): void {
    this.#listener.attach(socket);
    socket.on("data", (padding: Buffer) => this.#dialler.confirm(padding.length));
    socket.on("error", () => undefined);
    socket.on("close", () => {
      if (this.#listener.socket !== socket) return;
      this.#listener.socket = null;
      // A link that is cut in one direction may not pass this close on to the dialler.
      this.#dialler.socket?.destroy();
    });
  }

  #hopOf(sender: Sender): Hop {
    return (size, arrived) => {
      if (this.isClear) arrived();
      // A FIN or a reset has no bytes, but must cross the link too.
      else sender.send(Math.max(size, 1), arrived);
    };
  }
}

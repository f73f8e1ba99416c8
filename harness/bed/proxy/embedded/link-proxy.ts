/**
 * One TCP proxy of the embedded server, Faultline's stand-in for Toxiproxy. It listens, connects to
 * its upstream for each client, and applies the toxics (injected faults) of both directions.
 * `server.ts` creates and changes it on API requests.
 */

import { once } from "node:events";
import { connect, createServer, type Server, type Socket } from "node:net";
import { wireBytesOf } from "../../../record/tcp.ts";
import { messageOf } from "../../../support/errors.ts";
import { Chain } from "./chain.ts";
import { ApiError, changeToxic, type Stream, type Toxic } from "./toxic.ts";
import { Transport } from "./transport.ts";

/** Addresses are `host:port`; port 0 listens on a free one. */
export interface ProxySettings {
  readonly name: string;
  readonly listen: string;
  readonly upstream: string;
  readonly enabled: boolean;
}

const STREAMS = ["upstream", "downstream"] as const;

export class LinkProxy {
  /** `enabled` is ignored here: the proxy is enabled if it has a server. */
  #settings: ProxySettings;
  #server: Server | null = null;
  readonly #toxics: Record<Stream, Toxic[]> = { upstream: [], downstream: [] };
  readonly #chains: Record<Stream, Set<Chain>> = { upstream: new Set(), downstream: new Set() };
  readonly #sockets = new Set<Socket>();
  readonly #transports = new Set<Transport>();
  #largestBurst = 0;
  /** The bytes that each stream would have put on a wire. */
  readonly carried: Record<Stream, number> = { upstream: 0, downstream: 0 };

  constructor(settings: ProxySettings) {
    this.#settings = settings;
  }

  /** The proxy as the API returns it. */
  view(): ProxySettings & { readonly toxics: readonly Toxic[] } {
    return { ...this.#settings, enabled: this.#server !== null, toxics: this.toxics() };
  }

  toxics(): readonly Toxic[] {
    return STREAMS.flatMap((stream) => this.#toxics[stream]);
  }

  takeLargestBurst(): number {
    const bytes = this.#largestBurst;
    this.#largestBurst = 0;
    return bytes;
  }

  isAt({ listen, upstream }: ProxySettings): boolean {
    const own = endpointOf(this.#settings.listen);
    const other = endpointOf(listen);
    const isSameListen = own.host === other.host && own.port === other.port;
    return isSameListen && upstream === this.#settings.upstream;
  }

  /**
   * Connections survive only if neither address changes.
   * @throws ApiError 500 when it cannot listen
   */
  async update(by: ProxySettings): Promise<void> {
    const { listen, upstream } = by;
    if (!this.isAt(by)) {
      await this.stop();
      this.#settings = { ...this.#settings, listen, upstream };
    }
    if (by.enabled) await this.start();
    else await this.stop();
  }

  /** Idempotent. @throws ApiError 500 when it cannot listen */
  async start(): Promise<void> {
    if (this.#server !== null) return;
    const { host, port } = endpointOf(this.#settings.listen);
    // A half-closed socket stays open until its chain has forwarded the end of the stream.
    const options = { allowHalfOpen: true, pauseOnConnect: true, noDelay: true };
    const server = createServer(options, (client) => this.#accept(client));
    try {
      await once(server.listen({ host, port, exclusive: true }), "listening");
    } catch (error: unknown) {
      throw new ApiError(500, `listen tcp ${this.#settings.listen}: ${messageOf(error)}`);
    }
    const bound = server.address();
    if (bound !== null && typeof bound === "object") {
      this.#settings = { ...this.#settings, listen: `${host}:${bound.port}` };
    }
    this.#server = server;
  }

  /** Closes the listener and every connection. Idempotent. */
  async stop(): Promise<void> {
    const server = this.#server;
    if (server === null) return;
    this.#server = null;
    const closed = once(server.close(), "close");
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  /** @throws ApiError 404 */
  toxic(name: string): Toxic {
    const found = this.toxics().find((toxic) => toxic.name === name);
    if (found === undefined) throw new ApiError(404, "toxic not found");
    return found;
  }

  /** @throws ApiError 409 */
  addToxic(toxic: Toxic): Toxic {
    if (this.toxics().some(({ name }) => name === toxic.name)) {
      throw new ApiError(409, "toxic already exists");
    }
    this.#toxics[toxic.stream].push(toxic);
    for (const chain of this.#chains[toxic.stream]) chain.add(toxic);
    return toxic;
  }

  /** Fields absent from `body` are unchanged. @throws ApiError 404, 400 */
  changeToxic(name: string, body: unknown): Toxic {
    const toxic = this.toxic(name);
    changeToxic(toxic, body);
    for (const chain of this.#chains[toxic.stream]) chain.update(toxic);
    for (const transport of this.#transports) transport.update();
    return toxic;
  }

  /** @throws ApiError 404 */
  removeToxic(name: string): void {
    const toxic = this.toxic(name);
    const list = this.#toxics[toxic.stream];
    list.splice(list.indexOf(toxic), 1);
    for (const chain of this.#chains[toxic.stream]) chain.remove(toxic);
    for (const transport of this.#transports) transport.update();
  }

  #accept(client: Socket): void {
    const to = endpointOf(this.#settings.upstream);
    const upstream = connect({ ...to, allowHalfOpen: true, noDelay: true });
    for (const socket of [client, upstream]) {
      this.#sockets.add(socket);
      // A `close` event always follows.
      socket.on("error", () => undefined);
      socket.once("close", () => this.#sockets.delete(socket));
    }
    const giveUp = (): void => void client.destroy();
    upstream.once("close", giveUp);
    upstream.once("connect", () => {
      upstream.off("close", giveUp);
      if (client.destroyed) upstream.destroy();
      else this.#join(client, upstream);
    });
  }

  #join(client: Socket, upstream: Socket): void {
    // As in Toxiproxy, this applies to connections opened under the toxic, whichever side closes
    // first.
    const isReset = this.toxics().some(({ type }) => type === "reset_peer");
    const close = (socket: Socket): void => {
      if (isReset) socket.resetAndDestroy();
      else socket.destroySoon();
    };
    const transport = new Transport(this.#toxics, (bytes) => {
      this.#largestBurst = Math.max(this.#largestBurst, bytes);
    });
    this.#transports.add(transport);
    let open = STREAMS.length;
    const begin = (stream: Stream, source: Socket, target: Socket): void => {
      const gate = transport.gateOf(stream);
      const chain = new Chain(source, target, close, (bytes, release) => {
        this.carried[stream] += wireBytesOf(bytes);
        gate(bytes, release);
      });
      for (const toxic of this.#toxics[stream]) chain.add(toxic);
      this.#chains[stream].add(chain);
      target.once("close", () => {
        this.#chains[stream].delete(chain);
        open -= 1;
        if (open > 0) return;
        this.#transports.delete(transport);
        transport.close();
      });
    };
    begin("upstream", client, upstream);
    begin("downstream", upstream, client);
    client.resume();
  }
}

/** @throws ApiError 500 unless the address is `host:port` */
function endpointOf(address: string): { readonly host: string; readonly port: number } {
  const [, host = "", digits] = /^\[?(.*?)\]?:(\d{1,5})$/.exec(address) ?? [];
  if (digits === undefined) throw new ApiError(500, `address ${address}: expected host:port`);
  const known: Readonly<Record<string, string>> = { "": "0.0.0.0", localhost: "127.0.0.1" };
  return { host: known[host] ?? host, port: Number(digits) };
}

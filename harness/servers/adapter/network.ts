/**
 * Keeps traffic between nodes on their proxies. Systems such as etcd advertise one address per node
 * to all peers, but a partition needs one proxy per pair. A relay on the advertised address looks
 * up which node owns each incoming connection and forwards it to that node's proxy. The lookup is
 * immediate for a node that connects from its own address; otherwise it asks the kernel. A
 * connection that is closed by then has no owner, and unknown-sender.ts chooses its link.
 *
 * A proxy connects from 127.0.0.1, and Toxiproxy cannot be told otherwise. With `peerAddresses` a
 * second relay behind each proxy connects from the dialler's advertised address instead.
 */

import { once } from "node:events";
import { connect, createServer, type Server, type Socket } from "node:net";
import { PassThrough } from "node:stream";
import type { Endpoint } from "../../../node/ports/process-file.ts";
import type { LinkPlan } from "../../bed/local/address-plan.ts";
import type { RealBed } from "../../bed/local/real-bed.ts";
import type { Child } from "../../bed/process/child.ts";
import { textOf } from "../../bed/proxy/proxy-links.ts";
import { HarnessError } from "../../support/errors.ts";
import type { AdapterNode } from "./adapter.ts";
import { type NodeSocket, SocketTable } from "./sockets.ts";
import { worstLinkOf } from "./unknown-sender.ts";

/** The kernel's table can skip a row that moves while it is being read. */
const LOOKUPS_MAX = 3;

/** Where a connection leads, and from which address. Undefined closes it. */
type Router = (socket: Socket) => Promise<(Endpoint & { from?: string | undefined }) | undefined>;

export class NodeNetwork {
  readonly #bed: RealBed;
  readonly #nodes: readonly AdapterNode[];
  readonly #table = new SocketTable((error) => this.#bed.breakBy(error));
  readonly #servers: Server[] = [];
  readonly #relayed = new Set<Socket>();
  readonly #seen = { samples: 0, proxied: new Set<string>(), direct: new Set<string>() };
  /** Connections of an unknown sender that may have fared worse than on their own link. */
  #guessed = 0;
  #isClosed = false;
  #running: Promise<unknown> = Promise.resolve();
  #next: Promise<readonly NodeSocket[]> | null = null;

  constructor(bed: RealBed, nodes: readonly AdapterNode[]) {
    this.#bed = bed;
    this.#nodes = nodes;
  }

  /** @throws HarnessError PORT_TAKEN, also if another program would answer the clients */
  async listen(ports: readonly number[]): Promise<void> {
    for (const node of this.#nodes) {
      for (const port of new Set(ports))
        await this.#serve({ address: node.advertised, port }, (socket) =>
          this.#route(socket, node, port),
        );
      for (const { dialler, relay, upstream } of this.#bed.plan.links) {
        if (dialler === node.name && relay !== undefined)
          await this.#serve(relay, async () => ({ ...upstream, from: node.advertised }));
      }
    }
  }

  /** Reads the nodes' connections. Callers that arrive during a read share the next one. */
  sample(): Promise<readonly NodeSocket[]> {
    this.#next ??= this.#running.then(async () => {
      this.#next = null;
      const sockets = await this.#table.socketsOf(this.#children());
      this.#classify(sockets);
      return sockets;
    });
    this.#running = this.#next.catch(() => undefined);
    return this.#next;
  }

  /** An adapter that declares `clientProxies` may still connect to `node.address`. */
  async checkClients(): Promise<void> {
    const { links, topology } = this.#bed.plan;
    const own = links.filter(({ id }) => topology.clientLinks?.some((link) => link.id === id));
    if (own.length > 0 && !(await this.#table.hasConnection(own.map(({ listen }) => listen))))
      this.#seen.direct.add("the clients with their nodes");
  }

  /** Whether any node has been seen to connect to another, by whatever way. */
  async hasPeerTraffic(): Promise<boolean> {
    await this.sample();
    return this.#seen.proxied.size + this.#seen.direct.size > 0;
  }

  /** Records what all samples so far have shown, for the check `proxied`. */
  async report(): Promise<void> {
    await this.sample();
    const { samples, proxied, direct } = this.#seen;
    this.#bed.report("connections", {
      samples,
      proxied: proxied.size,
      direct: [...direct],
      guessed: this.#guessed,
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#table.close();
    for (const server of this.#servers) server.close();
    for (const socket of this.#relayed) socket.destroy();
  }

  #children(): readonly Child[] {
    const started = this.#nodes.filter(({ name }) => this.#bed.processes.lives(name) > 0);
    return started.map(({ name }) => this.#bed.processes.child(name));
  }

  #classify(sockets: readonly NodeSocket[]): void {
    const { proxied, direct } = this.#seen;
    this.#seen.samples += 1;
    const owners = new Map(sockets.map(({ node, local, remote }) => [`${local} ${remote}`, node]));
    for (const { node, local, remote } of sockets) {
      const peer = owners.get(`${remote} ${local}`) ?? node;
      if (node < peer) direct.add(`${node} with ${peer}`);
      const link = this.#bed.plan.links.find(({ listen }) => remote === textOf(listen));
      if (link?.dialler === node) proxied.add(`${local} ${remote}`);
      else if (link !== undefined) direct.add(`${node} on the link ${link.id}`);
    }
  }

  async #serve({ address, port }: Endpoint, route: Router): Promise<void> {
    const server = createServer({ noDelay: true }, (socket) => {
      this.#relay(socket, route).catch((error: unknown) => this.#bed.breakBy(error));
    });
    this.#servers.push(server.listen(port, address));
    await once(server, "listening").catch((cause: unknown) => {
      const hint = `Stop the program that listens on port ${port} of all addresses.`;
      throw new HarnessError("PORT_TAKEN", `port ${port} is in use`, { hint, cause });
    });
  }

  async #relay(socket: Socket, route: Router): Promise<void> {
    this.#track(socket);
    // What the sender wrote must outlast its socket, which a reset destroys.
    const sent = socket.pipe(new PassThrough());
    socket.on("close", () => sent.end());
    const target = await route(socket);
    if (target === undefined || this.#isClosed) return void socket.destroy();
    const { address: host, port, from } = target;
    const onward = connect({ host, port, noDelay: true, localAddress: from });
    this.#track(onward);
    sent.pipe(onward).pipe(socket);
    sent.on("end", () => onward.destroySoon());
    onward.on("close", () => socket.destroySoon());
  }

  async #route(socket: Socket, node: AdapterNode, port: number): ReturnType<Router> {
    // Peers redial a dead node many times a second, and a lookup is not cheap.
    const { processes } = this.#bed;
    if (processes.lives(node.name) === 0 || processes.child(node.name).exit() !== null)
      return undefined;
    const from = { address: socket.remoteAddress ?? "", port: socket.remotePort ?? 0 };
    const to = { address: node.advertised, port };
    const running = this.#children().filter((child) => child.exit() === null);
    let owner = this.#nodes.find(({ address }) => address === from.address)?.name;
    for (let count = 0; owner === undefined && count < LOOKUPS_MAX; count += 1)
      owner = await this.#table.ownerOf(this.#children(), from, to);
    const { links } = this.#bed.plan;
    const source = links.some(({ relay }) => relay !== undefined) ? node.advertised : undefined;
    if (owner === node.name) return { address: node.address, port, from: source };
    const inbound = links.filter(
      ({ dialler, listener, listen }) =>
        listener === node.name &&
        listen.port === port &&
        (dialler === owner || running.some(({ name }) => name === dialler)),
    );
    const isUnknown = owner === undefined && !(await this.#table.isHeld(from, to));
    const link = isUnknown
      ? this.#linkOfUnknownSender(socket, inbound)
      : inbound.find(({ dialler }) => dialler === owner);
    if (link !== undefined) this.#seen.proxied.add(`${textOf(from)} ${textOf(to)}`);
    return link?.listen;
  }

  #linkOfUnknownSender(socket: Socket, candidates: readonly LinkPlan[]): LinkPlan | undefined {
    const { link, isGuess } = worstLinkOf(candidates.map(({ id }) => this.#bed.links.of(id)));
    // With `peerAddresses` the link names the sender, and a wrong name is worse than a loss.
    const isDropped = link?.name.relay !== undefined && candidates.length > 1;
    if ((isGuess || isDropped) && socket.bytesRead > 0) this.#guessed += 1;
    return isDropped ? undefined : link?.name;
  }

  #track(socket: Socket): void {
    this.#relayed.add(socket);
    socket.on("error", () => socket.destroy()).on("close", () => this.#relayed.delete(socket));
  }
}

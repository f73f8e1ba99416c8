/**
 * Does what Galera leaves to an operator: after the primary component is lost, it bootstraps a new
 * one on the most advanced node. Each node recovers its position, reports it over a TCP connection
 * and waits there for the command `join` or `bootstrap`. After `join`, `restart` may follow.
 */
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { inTime } from "../../../workload/clients/driver-session.ts";
import type { AdapterNode } from "../../adapter/adapter.ts";
import { galeraStatus, type MysqlPool, SYNCED } from "../../protocols/mysql.ts";

/**
 * `stopped` waits for a command. `running` is outside any primary component. `joining` was told to
 * join, and has not opened its client port.
 */
export type NodeState =
  | { readonly kind: "primary" | "silent" | "joining" }
  | { readonly kind: "stopped" | "running"; readonly position: number };

/**
 * The index of the node to bootstrap, or -1. A silent node may hold commits that the others lack.
 * If every node runs, they are only partitioned, and restore the component when they meet.
 */
export function nodeToBootstrap(states: readonly NodeState[]): number {
  const known = states.flatMap((state) => ("position" in state ? state : []));
  if (known.length < states.length || known.every(({ kind }) => kind === "running")) return -1;
  // A tie goes to a running node, which may be about to restore the component with another.
  const ranks = known.map(({ kind, position }) => position + (kind === "running" ? 0.5 : 0));
  return ranks.indexOf(Math.max(...ranks));
}

/**
 * The indexes of the joiners that have no donor left. Such a node requests its state transfer for
 * ever, and reports its position only after a restart. A silent node may still be a donor.
 */
export function nodesToRestart(states: readonly NodeState[]): readonly number[] {
  if (states.some(({ kind }) => kind === "primary" || kind === "silent")) return [];
  return states.flatMap(({ kind }, index) => (kind === "joining" ? index : []));
}

export class Operator {
  readonly #nodes: readonly AdapterNode[];
  readonly #dial: (node: AdapterNode) => MysqlPool;
  readonly #stopped = new Map<string, { readonly socket: Socket; readonly position: number }>();
  /** The nodes whose current server was told to join. */
  readonly #joiners = new Map<string, Socket>();
  /** Every node has been told to join once. No fault comes before that. */
  #isFormed = false;
  readonly #server = createServer((socket) => this.#accept(socket));

  constructor(nodes: readonly AdapterNode[], dial: (node: AdapterNode) => MysqlPool) {
    this.#nodes = nodes;
    this.#dial = dial;
  }

  async listen(): Promise<AddressInfo> {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    return this.#server.address() as AddressInfo;
  }

  async step(): Promise<void> {
    if (this.#stopped.size === 0) return;
    const states = await Promise.all(this.#nodes.map((node) => this.#stateOf(node)));
    if (states.some(({ kind }) => kind === "primary")) {
      if (this.#isFormed) for (const name of this.#stopped.keys()) this.#send(name, "join");
      else await this.#joinNext();
      return;
    }
    const stranded = nodesToRestart(states);
    for (const { name } of this.#nodes.filter((_, index) => stranded.includes(index))) {
      this.#joiners.get(name)?.end("restart\n");
      this.#joiners.delete(name);
    }
    const index = nodeToBootstrap(states);
    const node = this.#nodes[index];
    if (node === undefined) return;
    if (states[index]?.kind === "stopped") return this.#send(node.name, "bootstrap");
    const bootstrap = "SET GLOBAL wsrep_provider_options = 'pc.bootstrap=YES'";
    await this.#ask(node, (pool) => pool.query(bootstrap));
  }

  close(): void {
    this.#server.close();
    for (const { socket } of this.#stopped.values()) socket.destroy();
    for (const socket of this.#joiners.values()) socket.destroy();
  }

  /** One node at a time: a donor whose group changes during a transfer can stay a donor for ever. */
  async #joinNext(): Promise<void> {
    const [next] = this.#stopped.keys();
    const started = this.#nodes.filter(({ name }) => !this.#stopped.has(name));
    const statuses = await Promise.all(
      started.map((node) => this.#ask(node, galeraStatus).catch(() => null)),
    );
    if (next === undefined || statuses.some((status) => status?.get("local_state") !== SYNCED))
      return;
    this.#send(next, "join");
    this.#isFormed = this.#stopped.size === 0;
  }

  #accept(socket: Socket): void {
    socket.on("error", () => socket.destroy());
    socket.once("data", (line) => {
      const [name = "", position] = line.toString().split(" ");
      this.#stopped.set(name, { socket, position: Number(position) });
      socket.on("close", () => {
        if (this.#stopped.get(name)?.socket === socket) this.#stopped.delete(name);
        if (this.#joiners.get(name) === socket) this.#joiners.delete(name);
      });
    });
  }

  #send(name: string, command: "join" | "bootstrap"): void {
    const socket = this.#stopped.get(name)?.socket;
    if (socket === undefined) return;
    this.#stopped.delete(name);
    socket.write(`${command}\n`);
    if (command === "join") this.#joiners.set(name, socket);
    else socket.end();
  }

  async #stateOf(node: AdapterNode): Promise<NodeState> {
    const stopped = this.#stopped.get(node.name);
    if (stopped !== undefined) return { kind: "stopped", position: stopped.position };
    return this.#reportedStateOf(node).catch((error: unknown) => {
      const { code } = error as NodeJS.ErrnoException;
      const isJoining = code === "ECONNREFUSED" && this.#joiners.has(node.name);
      return { kind: isJoining ? "joining" : "silent" };
    });
  }

  async #reportedStateOf(node: AdapterNode): Promise<NodeState> {
    const status = await this.#ask(node, galeraStatus);
    const component = status.get("cluster_status");
    if (component === "Primary") return { kind: "primary" };
    if (component !== "non-Primary") return { kind: "silent" };
    return { kind: "running", position: Number(status.get("last_committed")) };
  }

  #ask<Result>(node: AdapterNode, ask: (pool: MysqlPool) => Promise<Result>): Promise<Result> {
    const pool = this.#dial(node);
    return inTime(() => ask(pool)).finally(() => pool.close());
  }
}

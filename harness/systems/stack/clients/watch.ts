/** Follows the roles of a stack's nodes, through the client's protocol or a label's command. */
import { setTimeout as sleep } from "node:timers/promises";
import { messageOf } from "../../../support/errors.ts";
import { discard, inTime } from "../../../workload/clients/driver-session.ts";
import type { Role } from "../../adapter/adapter.ts";
import { Roles } from "../../adapter/roles.ts";
import type { StackBed } from "../bed/bed.ts";
import type { StackNode } from "../file/stack.ts";
import type { ClientUrl } from "../setup/client-url.ts";
import { requireNodes } from "../setup/topology.ts";
import type { Observer, Protocol } from "./protocols.ts";

/** Clients find a new primary up to this much later. */
const POLL_MS = 100;
/** `docker exec` is slow, and disturbs the machine. */
const COMMAND_EVERY_MS = 1_000;

export interface Member {
  readonly node: StackNode;
  readonly port: number;
  /** A Sentinel. */
  readonly isMonitor: boolean;
}

export class StackWatch {
  readonly roles = new Roles();
  /** The nodes that the protocol's client observes. */
  readonly members = new Map<string, Member>();
  /** The last error of each node that does not answer. */
  readonly errors = new Map<string, string>();
  /** Called after each observation. */
  onChange: () => void = () => undefined;
  readonly #bed: StackBed;
  readonly #protocol: Protocol | null;
  readonly #commanded: StackNode[] = [];
  #isClosed = false;

  constructor(bed: StackBed, protocol: Protocol | null) {
    this.#bed = bed;
    this.#protocol = protocol;
  }

  /** Some node's role is observed. */
  get hasRoles(): boolean {
    return this.members.size + this.#commanded.length > 0;
  }

  start(url: ClientUrl | null): void {
    const { stack } = this.#bed;
    if (url === null || this.#protocol === null) {
      this.#commanded.push(...stack.nodes.filter((it) => it.primaryCommand !== undefined));
      for (const node of this.#commanded) void this.#runCommand(node);
      return;
    }
    const isMonitor = url.scheme === "redis-sentinel";
    for (const { host, port } of url.hosts)
      for (const node of requireNodes(stack, host)) this.#add({ node, port, isMonitor });
    // Two databases on one port may have nothing in common. Members and Sentinels usually do.
    if (isMonitor || this.#protocol.isServedByAny) void this.#findPeers(url, isMonitor);
  }

  /** One node is the primary, and every other could take over or vote. */
  isWhole(): boolean {
    const { primary } = this.roles;
    const names = [...this.members.keys(), ...this.#commanded.map(({ name }) => name)];
    const isReady = (name: string): boolean =>
      this.roles.of(name) === (name === primary ? "primary" : "standby");
    return !this.hasRoles || (primary !== null && names.every(isReady));
  }

  describe(): string {
    const names = [...this.members.keys(), ...this.#commanded.map(({ name }) => name)];
    const states = names.map(
      (it) => `${it}: ${this.roles.of(it) ?? this.errors.get(it) ?? "silent"}`,
    );
    return this.#bed.stack.redact(states.join("; "));
  }

  close(): void {
    this.#isClosed = true;
  }

  #add(member: Member): void {
    if (this.members.has(member.node.name)) return;
    this.members.set(member.node.name, member);
    void this.#observe(member);
  }

  async #repeat(everyMs: number, act: () => unknown): Promise<void> {
    for (; !this.#isClosed; await sleep(everyMs, null, { ref: false })) await act();
  }

  #findPeers({ hosts }: ClientUrl, isMonitor: boolean): Promise<void> {
    const held = this.#bed.stack.nodes.filter((it) => !it.isJob && it.networks.length > 0);
    return this.#repeat(POLL_MS, () => {
      for (const { port } of hosts)
        for (const node of held)
          if (this.#bed.network.holderOf(node.name).ports.has(port))
            this.#add({ node, port, isMonitor });
    });
  }

  /** It connects from the node's own holder, so that no link fault hides a role. */
  async #observe({ node, port, isMonitor }: Member): Promise<void> {
    const { network, containers } = this.#bed;
    let observer = null as Promise<Observer> | null;
    const ask = async (protocol: Protocol): Promise<Role> => {
      observer ??= network
        .forward(node.name, node.name, port)
        .then((at) => protocol.observe(node, at, isMonitor));
      const opened = await observer;
      const role = await opened.role();
      const servers = ((await opened.servers?.()) ?? []).map(({ address, port }) => {
        const server = network.nodeAt(address);
        if (server === undefined) throw new Error(`it names ${address}, which is not a service`);
        this.#add({ node: server, port, isMonitor: false });
        return server.name;
      });
      if (isMonitor) this.roles.vote(node.name, servers[0] ?? null);
      return role;
    };
    await this.#repeat(POLL_MS, async () => {
      const protocol = this.#protocol;
      const role =
        protocol === null || !containers.of(node.name).isRunning
          ? null
          : await inTime(() => ask(protocol)).catch((error: unknown) => {
              this.errors.set(node.name, messageOf(error));
              return null;
            });
      if (role === null && observer !== null) discard(observer);
      if (role === null) observer = null;
      this.#take(node, role);
    });
    if (observer !== null) discard(observer);
  }

  #runCommand(node: StackNode): Promise<void> {
    const { containers } = this.#bed;
    const container = containers.of(node.name);
    const command = ["/bin/sh", "-c", node.primaryCommand ?? ""];
    const isUp = (): boolean => container.isRunning && !container.isPaused;
    return this.#repeat(COMMAND_EVERY_MS, async () => {
      const isPrimary =
        isUp() && (await containers.succeeds(container, command).catch(() => false));
      this.#take(node, isPrimary ? "primary" : isUp() ? "standby" : null);
    });
  }

  #take({ name }: StackNode, role: Role | null): void {
    if (this.#isClosed) return;
    this.roles.take(name, role);
    this.onChange();
  }
}

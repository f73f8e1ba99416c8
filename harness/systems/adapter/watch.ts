/** Asks the nodes for their roles, and records changes of role, primary and redundancy. */
import { inspect } from "node:util";
import type { RealBed } from "../../bed/local/real-bed.ts";
import { discard, inTime } from "../../workload/clients/driver-session.ts";
import type { Adapter, AdapterNode, NodeClient, Role } from "./adapter.ts";
import { adapterError } from "./nodes.ts";
import type { Roles } from "./roles.ts";

const ROLES: readonly unknown[] = ["primary", "standby", "waiting"] satisfies Role[];

interface WatchOptions {
  readonly adapter: Adapter;
  readonly nodes: readonly AdapterNode[];
  readonly roles: Roles;
  readonly connect: (node: AdapterNode) => NodeClient | Promise<NodeClient>;
  readonly onPromoted: () => void;
  readonly onRedundant: () => void;
}

export class RoleWatch {
  readonly #bed: RealBed;
  readonly #options: WatchOptions;
  readonly #clients = new Map<string, NodeClient | Promise<NodeClient>>();
  /** When each node's last completed check began. */
  readonly #checkedAt = new Map<string, number>();
  #primary: string | null = null;
  /** The primary has reported another role since it was promoted. */
  #hasSteppedDown = false;
  #wasRedundant = false;
  #isClosed = false;

  constructor(bed: RealBed, options: WatchOptions) {
    this.#bed = bed;
    this.#options = options;
  }

  isRedundant(): boolean {
    const { nodes, roles } = this.#options;
    return roles.primary !== null && nodes.every(({ name }) => this.#isReady(name));
  }

  /** The system is as redundant as it can be without the data nodes that stay down. */
  isCaughtUp(): boolean {
    const { adapter, roles } = this.#options;
    return adapter.nodes.every(
      (name) => this.#isReady(name) || (name !== roles.primary && !this.#bed.alive(name)),
    );
  }

  /** Every node has been asked since `at`. */
  isCurrent(at: number): boolean {
    return this.#options.nodes.every(({ name }) => (this.#checkedAt.get(name) ?? -1) > at);
  }

  /** Asks one node once. Rejects with the node's error. */
  async check(node: AdapterNode): Promise<void> {
    const at = this.#bed.now();
    let role: Role | null = null;
    try {
      if (this.#bed.alive(node.name)) role = await inTime(() => this.#ask(node));
    } finally {
      if (role === null) this.#disconnect(node.name);
      if (!this.#isClosed) this.#take(node.name, role);
      this.#checkedAt.set(node.name, at);
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const name of [...this.#clients.keys()]) this.#disconnect(name);
  }

  #isReady(name: string): boolean {
    const { roles } = this.#options;
    const isRunning = this.#bed.alive(name) && !this.#bed.isPaused(name);
    return isRunning && roles.of(name) === (name === roles.primary ? "primary" : "standby");
  }

  async #ask(node: AdapterNode): Promise<Role> {
    const { adapter, roles, connect } = this.#options;
    const opening = this.#clients.get(node.name) ?? connect(node);
    this.#clients.set(node.name, opening);
    const client = await opening;
    const role = await client.role();
    if (!ROLES.includes(role))
      this.#fail(`role() returned ${role}, not one of ${ROLES.join(", ")}`);
    if (typeof client.primary !== "function") return role;
    const named = await client.primary();
    if (named === null || adapter.nodes.includes(named)) roles.vote(node.name, named);
    else this.#fail(`primary() returned ${inspect(named)}, not null or the name of a data node`);
    return role;
  }

  #take(name: string, role: Role | null): void {
    const { adapter, roles, onPromoted, onRedundant } = this.#options;
    const before = roles.of(name);
    roles.take(name, role);
    if (role !== before && this.#bed.alive(name) && adapter.nodes.includes(name)) {
      const derived = role ?? "waiting";
      this.#bed.log.add({ at: this.#bed.now(), source: `host ${name}`, what: "state", derived });
    }
    if (roles.primary !== null && roles.primary !== this.#primary) {
      this.#primary = roles.primary;
      this.#hasSteppedDown = false;
      this.#bed.report("promoted", { host: roles.primary });
      onPromoted();
    } else if (name === this.#primary && role !== null && !roles.isByVote) {
      if (this.#hasSteppedDown && role === "primary")
        this.#bed.report("re-elected", { host: name });
      this.#hasSteppedDown = role !== "primary";
    }
    const isRedundant = this.isRedundant();
    if (isRedundant === this.#wasRedundant) return;
    this.#wasRedundant = isRedundant;
    this.#bed.report("redundancy", { isRedundant });
    if (isRedundant) onRedundant();
  }

  #disconnect(name: string): void {
    const client = this.#clients.get(name);
    if (client !== undefined) discard(client);
    this.#clients.delete(name);
  }

  #fail(message: string): void {
    this.#bed.breakBy(adapterError(this.#options.adapter, message));
  }
}

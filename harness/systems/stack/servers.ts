/**
 * Tells the shared client code (harness/servers/external) how to reach and log in to the servers of
 * a stack, the running services of a compose file. system.ts creates one `StackServers` for each
 * run.
 *
 * Connections start at a holder, a helper container that owns one node's network. Clients are
 * therefore on the stack's networks, and have a site and links like any node.
 */

import type { Socket } from "node:net";
import type { ContainerBed } from "../../bed/containers/bed.ts";
import { servicesIn } from "../../bed/containers/engine/services.ts";
import { contentOf } from "../../docker/file/sources.ts";
import {
  behindPublished,
  CLIENT_NODES,
  nodesNamed,
  type Stack,
  type StackNode,
} from "../../docker/file/stack.ts";
import type { Address, Endpoint, ReusableDeployment } from "../../rig/connection.ts";
import type { StartContext } from "../../rig/definition.ts";
import type { SiteName, SystemSpec } from "../../rig/rig.ts";
import type { Services } from "../../rig/services.ts";
import type { Servers } from "../../servers/external/servers.ts";
import type { RoleWatch } from "../../servers/external/watch.ts";
import type { ClientUrl } from "../../servers/protocols/client-url.ts";
import type { NodeClient, Observer, Protocol, Settings } from "../../servers/protocols/contract.ts";
import { PROTOCOLS } from "../../servers/protocols/registry.ts";
import { HarnessError } from "../../support/errors.ts";
import { startAfterJobs } from "./jobs.ts";
import { operationsOfStack, optionsOf } from "./setup/options.ts";
import { addressesOf } from "./setup/published.ts";
import { requireNodes } from "./setup/topology.ts";

/** `docker exec` is slow, and disturbs the machine. */
const COMMAND_PACE = { everyMs: 1_000, timeoutMs: 60_000 };
/** Most applications have replied by then, and need no progress line. */
const QUIET_MS = 10_000;
const NO_CONNECTION = "NO_CONNECTION";

interface Target {
  readonly node: StackNode;
  readonly port: number;
}

interface StackRun extends StartContext {
  readonly stack: Stack;
  readonly spec: SystemSpec;
  readonly deployment: ReusableDeployment;
}

export class StackServers implements Servers {
  readonly scenario: string;
  /** Undefined for a URL that only gives an address. */
  readonly protocol: Protocol | undefined;
  /** What the client's URL names. */
  readonly targets: readonly Target[];
  /** The nodes that the protocol's client observes. */
  readonly members = new Map<string, Target>();
  readonly operations: readonly string[];
  readonly servedBy: Servers["servedBy"];
  readonly nodes: readonly string[];
  readonly failoverMs: number;
  readonly options: Servers["options"];
  readonly readyMs: number;
  readonly #bed: ContainerBed;
  readonly #stack: Stack;
  readonly #url: ClientUrl | null;
  readonly #watch: RoleWatch;
  readonly #env: StartContext["env"];
  readonly #onProgress: (line: string) => void;
  readonly #deployment: ReusableDeployment;
  readonly #services: Services | undefined;
  #turn = 0;

  constructor(bed: ContainerBed, watch: RoleWatch, run: StackRun) {
    const { stack, spec, scenario, env, onProgress = () => undefined } = run;
    const { client: url, failoverMs, startMs } = optionsOf(spec);
    this.scenario = scenario;
    this.#stack = stack;
    this.#url = url;
    this.#bed = bed;
    this.#watch = watch;
    this.#env = env;
    this.#onProgress = onProgress;
    this.#deployment = run.deployment;
    const holder = bed.project.holderOf(CLIENT_NODES.a);
    this.#services = run.isKept ? undefined : servicesIn(bed.containers, bed.project, holder);
    this.protocol = PROTOCOLS.get(url?.scheme ?? "");
    this.targets = addressesOf(stack, url).flatMap(({ address, port }) =>
      requireNodes(stack, address).map((node) => ({ node, port })),
    );
    this.operations = operationsOfStack(spec);
    this.servedBy = this.protocol === undefined ? "any" : (this.protocol.servedBy ?? "primary");
    this.nodes = this.protocol === undefined ? [] : this.targets.map(({ node }) => node.name);
    this.failoverMs = failoverMs;
    this.options = spec.options;
    // A service without a health check may accept connections long before it can serve.
    this.readyMs = startMs;
  }

  readonly redact = (text: string): string => this.#stack.redact(text);
  readonly onMisuse = (message: string): void =>
    this.#bed.breakBy(
      new HarnessError("WORKLOAD_FAILED", `${this.protocol?.name}: ${message}`, {
        hint: "Compare the client with docs/guides/extending.md.",
      }),
    );

  /** Watches the nodes that are known now, through the protocol or else a label's command. */
  watchKnown(): void {
    const { protocol } = this;
    const stack = this.#stack;
    const { network } = this.#bed;
    if (protocol === undefined) {
      for (const node of stack.nodes.filter((node) => node.primaryCommand !== undefined))
        this.#watch.add(node.name, { ...COMMAND_PACE, open: () => this.#commandObserver(node) });
      return;
    }
    const isMonitor = protocol.monitor !== undefined;
    // Also watch other nodes on the same port, but only for cluster members and Sentinels. Two
    // plain databases on one port may have nothing in common.
    const held = stack.nodes.filter((node) => !node.isJob && node.networks.length > 0);
    const peers = (isMonitor || this.servedBy === "any" ? this.targets : []).flatMap(({ port }) =>
      held
        .filter((node) => network.holderOf(node.name).ports.has(port))
        .map((node) => ({ node, port })),
    );
    for (const target of [...this.targets, ...peers]) this.#add(protocol, target, isMonitor);
  }

  startLoad(start: () => Promise<void>): Promise<void> {
    const waiting = `waiting up to ${this.readyMs / 1_000} s for good replies (--option startMs)`;
    const timer = setTimeout(() => this.#onProgress(waiting), QUIET_MS).unref();
    const started = startAfterJobs(start, this.#bed, this.#stack, this.#onProgress);
    return started.finally(() => clearTimeout(timer));
  }

  roundTripMs(): number {
    const { linkDelayMs, quorumRtt = 0 } = this.#bed.real.geography();
    return Math.max(2 * linkDelayMs, quorumRtt);
  }

  /** Without a protocol, each connection goes to the next of the URL's nodes. */
  reach(from: SiteName | null, name: string): Promise<Address> {
    const target = this.protocol === undefined ? this.#next(this.targets) : this.members.get(name);
    if (target === undefined) throw new Error("there is no primary");
    const to = target.node.name;
    return this.#bed.network.forward(from === null ? to : CLIENT_NODES[from], to, target.port);
  }

  connect(name: string, at: Address, from: SiteName): NodeClient | Promise<NodeClient> {
    return this.protocol?.connect(at, this.#settingsOf(name)) ?? this.#portProbe(from);
  }

  isRefusal(error: Error): boolean | undefined {
    return this.protocol?.isRefusal?.(error) ?? error.message === NO_CONNECTION;
  }

  endpoint(site: SiteName): Pick<Endpoint, "tunnel" | "deployment" | "services"> {
    const shared = { deployment: this.#deployment, services: this.#services };
    if (this.#bed.setup.topology.sites?.[CLIENT_NODES[site]] !== undefined)
      return { tunnel: (to) => this.tunnel(site, to), ...shared };
    const hint = "Example: --site b=db";
    throw new HarnessError("BAD_SCENARIO", "clients at site b need a service there", { hint });
  }

  /** Connections to a service with replicas take turns. */
  tunnel(site: SiteName, to: Address): Socket {
    const { address, port } = behindPublished(this.#stack, to);
    const { name = "" } = this.#next(requireNodes(this.#stack, address)) ?? {};
    return this.#bed.network.dial(CLIENT_NODES[site], name, port);
  }

  #next<Item>(items: readonly Item[]): Item | undefined {
    return items[this.#turn++ % items.length];
  }

  #add(protocol: Protocol, target: Target, isWitness: boolean): void {
    const { name } = target.node;
    if (this.members.has(name)) return;
    this.members.set(name, target);
    const open = async (): Promise<Observer> => {
      const at = await this.reach(null, name);
      const settings = this.#settingsOf(name);
      const monitor = isWitness ? await protocol.monitor?.(at, settings) : undefined;
      if (monitor === undefined)
        return protocol.observe?.(at, settings) ?? protocol.connect(at, settings);
      const nameOf = ({ address, port }: Address): string => {
        const [node] = nodesNamed(this.#stack, this.#bed.network.nameAt(address) ?? address);
        if (node === undefined) throw new Error(`it names ${address}, which is not a service`);
        this.#add(protocol, { node, port }, false);
        return node.name;
      };
      return { ...monitor, primary: async () => (await monitor.servers()).map(nameOf)[0] ?? null };
    };
    this.#watch.add(name, { open, isWitness });
  }

  #settingsOf(name: string): Settings | undefined {
    const stack = this.#stack;
    const url = this.#url;
    const node = this.members.get(name)?.node;
    if (node === undefined || url === null) return undefined;
    /** A variable is set directly, or with `_FILE` and a secret. */
    const variableOf = ({ config: { environment } }: StackNode, variable: string): string => {
      const secret = environment[`${variable}_FILE`]?.split("/").at(-1) ?? "";
      return environment[variable] || contentOf(stack.config.secrets[secret]?.file).trim();
    };
    const firstIn = (nodes: readonly StackNode[], names: readonly string[]): string | undefined =>
      nodes.flatMap((node) => names.map((variable) => variableOf(node, variable))).find(Boolean);
    return this.protocol?.settingsOf?.({
      url,
      env: this.#env,
      command: [node.config.command ?? []].flat().join(" "),
      own: (...names) => firstIn([node], names),
      shared: (...names) => firstIn([node, ...stack.nodes], names),
    });
  }

  #commandObserver({ name, primaryCommand = "" }: StackNode): Observer {
    const { containers } = this.#bed;
    const container = containers.of(name);
    const isUp = (): boolean => container.isRunning && !container.isPaused;
    const succeeds = () => containers.succeeds(container, ["/bin/sh", "-c", primaryCommand]);
    return {
      async role() {
        if (isUp() && (await succeeds().catch(() => false))) return "primary";
        if (isUp()) return "standby";
        throw new Error("not running");
      },
      close: () => undefined,
    };
  }

  /**
   * Without a protocol, the client that measures downtime only opens a connection to one of the
   * URL's nodes.
   */
  #portProbe(site: SiteName): NodeClient {
    const tryPort = async ({ node, port }: Target): Promise<null> => {
      const code = await this.#bed.network.tryPort(CLIENT_NODES[site], node.name, port);
      if (code !== null) throw new Error(code);
      return null;
    };
    const read = (): Promise<null> =>
      Promise.any(this.targets.map(tryPort)).catch(() => Promise.reject(new Error(NO_CONNECTION)));
    const write = (): Promise<never> => Promise.reject(new Error("the URL names no protocol"));
    return { role: async () => "waiting", read, write, close: () => undefined };
  }
}

/**
 * The network of a run on a user's compose file. Each node has a holder, a sidecar container that
 * owns its network namespace. `HolderNetwork` connects to all holders, opens connections from any
 * node's position, and sums up their firewall counters.
 */
import type { Socket } from "node:net";
import { type Deployment, networkOwner } from "../../../docker/file/deployment.ts";
import { aliasesOn } from "../../../docker/isolation.ts";
import type { RunProject } from "../../../docker/project.ts";
import type { Flow } from "../../../record/traffic.ts";
import type { Address } from "../../../rig/connection.ts";
import type { LinkName } from "../../../rig/rig.ts";
import { noProcess } from "../../../rig/targets.ts";
import { pause } from "../../process/deadline.ts";
import { flowsOf } from "./flows.ts";
import { Gateway, HOLDER_START } from "./gateway.ts";
import { Holder } from "./holder.ts";
import { OUTSIDE } from "./rules.ts";

export interface Traffic {
  /** Connections that a proxy has accepted. */
  readonly proxied: number;
  /** One description for each kind of traffic that link faults or delays have missed. */
  readonly direct: readonly string[];
  /** The nodes that tried to connect to the outside. */
  readonly blocked: readonly string[];
}

export class HolderNetwork {
  readonly #deployment: Deployment;
  readonly #gateway = new Gateway();
  /** A secret that every connection to a holder must present. */
  readonly token = this.#gateway.token;
  readonly #holders = new Map<string, Holder>();

  constructor(deployment: Deployment) {
    this.#deployment = deployment;
  }

  /** Connections pass through the engine's API, which adds latency. */
  get isRelayed(): boolean {
    return this.#gateway.isRelayed;
  }

  /** Connects to the holders, and installs their rules and proxies. Returns their version. */
  async wire(
    project: RunProject,
    clients: readonly string[],
    onError: (error: unknown) => void,
    isEmbedded = false,
  ): Promise<string> {
    await this.#gateway.open(project, clients[0] ?? "", onError);
    const held = this.#deployment.nodes.filter(({ networks }) => networks.length > 0);
    const names = [...held.map(({ name }) => name), ...clients];
    const holders = await Promise.all(names.map((name) => this.#connect(name, onError)));
    for (const holder of holders) this.#holders.set(holder.name, holder);
    const versions = await Promise.all(
      holders.map(async (holder) => {
        const node = held.find(({ name }) => name === holder.name);
        await holder.wire(holders, node?.mayGoOutside ?? false);
        // Nothing connects to a client.
        return node === undefined ? "" : holder.startProxy(isEmbedded);
      }),
    );
    return versions[0] ?? "";
  }

  /** Call it once the holder of this node has other addresses. */
  async rewire(node: string): Promise<void> {
    const moved = this.holderOf(node);
    moved.addresses = await moved.calls.addresses();
    const holders = [...this.#holders.values()];
    await Promise.all(holders.map((holder) => holder.rewire(holders)));
  }

  /** Takes exactly these nodes out of DNS. A name that another node shares still resolves. */
  async hideNamesOf(absent: ReadonlySet<string>): Promise<void> {
    const held = this.#deployment.nodes.filter(({ networks }) => networks.length > 0);
    const namesOf = (isAbsent: boolean): readonly string[] =>
      held
        .filter(({ name }) => absent.has(name) === isAbsent)
        .flatMap((node) => node.networks.flatMap((network) => aliasesOn(network, node)));
    const present = namesOf(false);
    const hidden = namesOf(true).filter((name) => !present.includes(name));
    await Promise.all(held.map(({ name }) => this.holderOf(name).hideNames(hidden)));
  }

  holderOf(name: string): Holder {
    const node = this.#deployment.nodes.find((node) => node.name === name);
    const holder = this.#holders.get(node ? networkOwner(this.#deployment, node).name : name);
    if (holder === undefined) throw noProcess(name, this.#holders.keys());
    return holder;
  }

  /** The node that has this IP address. */
  nameAt(address: string): string | undefined {
    return [...this.#holders.values()].find(({ addresses }) =>
      addresses.some((cidr) => cidr.startsWith(`${address}/`)),
    )?.name;
  }

  dial(from: string, to: string, port: number): Socket {
    return this.#gateway.dial(...this.#way(from, to, port));
  }

  forward(from: string, to: string, port: number): Promise<Address> {
    // Throws now for an unknown name. Each connection looks the address up again, as it may change.
    this.#way(from, to, port);
    return this.#gateway.forward(`${from}>${to}:${port}`, () => this.dial(from, to, port));
  }

  /** Null if the port accepts a connection. */
  tryPort(from: string, to: string, port: number): Promise<string | null> {
    return this.holderOf(from).calls.tryPort(this.#way(from, to, port)[1]);
  }

  /** @param delayed UDP bypasses the proxies, which matters only on these links */
  async traffic(delayed: readonly LinkName[]): Promise<Traffic> {
    const held = this.#deployment.nodes.filter(({ name }) => this.#holders.has(name));
    const counted = await Promise.all(
      held.map(async ({ name }) =>
        [...(await this.holderOf(name).counters())].flatMap(([key, count]) => {
          const [what, peer = ""] = key.split(" ");
          return count === 0 ? [] : { name, what, peer, count };
        }),
      ),
    );
    const of = (kind: string) => counted.flat().filter(({ what }) => what === kind);
    const isDelayed = (...ends: string[]): boolean =>
      delayed.some(({ dialler, listener }) => ends.includes(dialler) && ends.includes(listener));
    return {
      proxied: of("proxied").reduce((sum, { count }) => sum + count, 0),
      direct: [
        ...of("direct").map(
          ({ name, peer }) =>
            `TCP from ${peer === OUTSIDE ? "outside the stack" : peer} to ${name}`,
        ),
        ...of("udp").flatMap(({ name, peer }) =>
          isDelayed(name, peer) ? `UDP from ${peer} to ${name}` : [],
        ),
      ],
      blocked: of("blocked").map(({ name }) => name),
    };
  }

  async takeLargestBurst(): Promise<number> {
    const taking = [...this.#holders.values()].map((holder) => holder.takeLargestBurst());
    return Math.max(0, ...(await Promise.all(taking)));
  }

  flows(): Promise<readonly Flow[]> {
    return flowsOf([...this.#holders.values()]);
  }

  close(): void {
    this.#gateway.close();
  }

  #way(from: string, to: string, port: number): readonly [holder: string, to: Address] {
    const holder = this.holderOf(from);
    const target = this.holderOf(to);
    const [own = ""] = (holder.addresses.find((address) => !address.includes(":")) ?? "").split(
      "/",
    );
    const address = holder === target ? own : holder.addressOf(target.name);
    return [holder.name, { address, port }];
  }

  async #connect(name: string, onError: (error: unknown) => void): Promise<Holder> {
    const { withinMs, retryMs } = HOLDER_START;
    for (const deadline = performance.now() + withinMs; ; await pause(retryMs)) {
      const holder = new Holder(name, this.#gateway, onError);
      try {
        holder.addresses = await holder.calls.addresses();
        return holder;
      } catch (error: unknown) {
        if (this.#gateway.isClosed || performance.now() > deadline) throw error;
      }
    }
  }
}

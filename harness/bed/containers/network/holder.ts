/**
 * Controls one holder, the sidecar container that owns a node's network namespace. It sets the
 * firewall rules and proxies for the traffic that the node receives.
 */
import { once } from "node:events";
import { BlockList, isIPv4 } from "node:net";
import type { BirpcReturn } from "birpc";
import type { CutKind, LinkDelay } from "../../../rig/rig.ts";
import { HarnessError, messageOf } from "../../../support/errors.ts";
import { connectRpc } from "../../compose/rpc.ts";
import { pause } from "../../process/deadline.ts";
import { createProxyLinks, type ProxyLinks } from "../../proxy/proxy-links.ts";
import { type HarnessCalls, type HolderCalls, PORTS } from "../holder/protocol.ts";
import type { Gateway } from "./gateway.ts";
import {
  baseRules,
  type Counters,
  countersIn,
  cutRules,
  lossRules,
  nameFilterRules,
  type Route,
  redirectRules,
  resetRules,
  routeRules,
} from "./rules.ts";

/** The delay of the bytes from a peer, and of the bytes to it. */
type Delays = readonly [from: LinkDelay, to: LinkDelay];

/** A closed socket repeats its FIN at growing intervals, which start at 200 ms. */
const FORGET_WITHIN_MS = 10_000;
const FORGET_POLL_MS = 100;

export class Holder {
  readonly name: string;
  readonly calls: BirpcReturn<HolderCalls, HarnessCalls>;
  /** Its IP addresses in CIDR notation. */
  addresses: readonly string[] = [];
  /** The routes between the present addresses. */
  routes: readonly Route[] = [];
  /** The ports on which the node has ever listened. */
  readonly ports = new Set<number>();
  readonly #gateway: Gateway;
  readonly #proxies: { readonly name: string; readonly peer: string; readonly listen: number }[] =
    [];
  readonly #delays = new Map<string, Delays>();
  readonly #losses = new Map<string, number>();
  /** Also those from before a change of address. A cut stops packets from an old address too. */
  readonly #allRoutes: Route[] = [];
  #cuts: ReadonlyMap<string, CutKind> = new Map();
  #links: ProxyLinks | null = null;
  #hidesNames = false;
  #turn: Promise<unknown> = Promise.resolve();

  /** Its calls reject once the connection has closed, for example if the holder is not up yet. */
  constructor(name: string, gateway: Gateway, onError: (error: unknown) => void) {
    this.name = name;
    this.#gateway = gateway;
    const socket = gateway.dial(name);
    const listening: HarnessCalls["listening"] = (ports) =>
      this.#inTurn(() => this.#addProxies(ports)).catch(onError);
    this.calls = connectRpc<HolderCalls, HarnessCalls>({ listening }, socket, socket);
    const hint = "Check the engine's log and its memory limit.";
    const lost = new HarnessError("CONTROL_LOST", `the holder of ${name} does not answer`, {
      hint,
    });
    const close = (): void => this.calls.$close(lost);
    once(socket, "close").then(close, close);
  }

  /** Installs the rules. Call it before the node starts: older connections would bypass them. */
  async wire(all: readonly Holder[], mayGoOutside: boolean): Promise<void> {
    await this.#restore(baseRules(mayGoOutside) + routeRules(this.#updateRoutes(all)));
    // A service's `sysctls` can give it link-local addresses, also on a network without IPv6.
    await this.calls.blockIPv6().catch((cause: unknown) => this.#failRules(cause));
  }

  /** After a holder has changed its addresses: adds rules and proxies for the new ones. */
  rewire(all: readonly Holder[]): Promise<void> {
    return this.#inTurn(async () => {
      const added = this.#updateRoutes(all);
      if (added.length === 0) return;
      await this.#restore(routeRules(added) + cutRules(this.#allRoutes, this.#cuts));
      if (this.#losses.size > 0) await this.#restore(lossRules(this.routes, this.#losses));
      await this.#createProxies(added, [...this.ports], [...this.ports]);
    });
  }

  /** From now on every port of the node gets proxies. Returns the proxy's version. */
  async startProxy(isEmbedded: boolean): Promise<string> {
    const api = await this.#gateway.forward(`proxy of ${this.name}`, () =>
      this.#gateway.dial(this.name, { address: "127.0.0.1", port: PORTS.api }),
    );
    this.#links = createProxyLinks(`http://${api.address}:${api.port}`);
    const version = await this.calls.watch(isEmbedded);
    await this.#inTurn(() => this.#addProxies([PORTS.echo]));
    return version;
  }

  /** The address at which this holder reaches a peer. */
  addressOf(peer: string): string {
    return this.routes.find((route) => route.peer === peer)?.from ?? "";
  }

  /** Sends a test datagram on every path to a peer. If one arrives, a cut has leaked. */
  knock(peer: Holder): Promise<void> {
    const shared = this.routes.flatMap((route) => (route.peer === peer.name ? route.from : []));
    const ipv6 = peer.addresses.flatMap((address) => /^(?!fe80).*:.*(?=\/)/.exec(address) ?? []);
    return this.calls.knock(peer.name, [...ipv6, ...shared]);
  }

  /** The proxy adds the delay. Packet loss is applied by the receiving side's firewall. */
  setDelay(peer: string, [from, to]: Delays): Promise<void> {
    const { lossPercent = 0 } = from;
    const isLossChanged = lossPercent !== (this.#losses.get(peer) ?? 0);
    this.#losses.set(peer, lossPercent);
    this.#delays.set(peer, [
      { ...from, lossPercent: 0 },
      { ...to, lossPercent: 0 },
    ]);
    return this.#inTurn(async () => {
      if (isLossChanged) await this.#restore(lossRules(this.routes, this.#losses));
      await this.#applyDelays(this.#proxies.filter((proxy) => proxy.peer === peer));
    });
  }

  /** Replaces the host names that the node cannot resolve. */
  hideNames(names: readonly string[]): Promise<void> {
    return this.#inTurn(async () => {
      const hidesNames = names.length > 0;
      await this.calls.hideNames(names);
      if (hidesNames !== this.#hidesNames) await this.#restore(nameFilterRules(hidesNames));
      this.#hidesNames = hidesNames;
    });
  }

  async takeLargestBurst(): Promise<number> {
    return (await this.#links?.takeLargestBurst()) ?? 0;
  }

  /** @param cuts by the peer whose packets are stopped */
  setCuts(cuts: ReadonlyMap<string, CutKind>): Promise<void> {
    this.#cuts = cuts;
    return this.#restore(cutRules(this.#allRoutes, cuts));
  }

  /**
   * Destroys the connections that the dead node has left, without a FIN or reset to their peers.
   * Its links must be cut.
   * @returns how many are left
   */
  async forgetConnections(): Promise<number> {
    const deadline = performance.now() + FORGET_WITHIN_MS;
    await this.#restore(resetRules(this.#allRoutes));
    const peers = this.#allRoutes.map(({ from }) => from);
    let left = await this.calls.connectionsTo(peers);
    while (left > 0 && performance.now() < deadline) {
      await pause(FORGET_POLL_MS);
      left = await this.calls.connectionsTo(peers);
    }
    await this.#restore(resetRules([]));
    return left;
  }

  async counters(): Promise<Counters> {
    const [saved, unrouted] = await Promise.all([this.calls.save(), this.calls.unrouted()]);
    // Since Engine 25, an internal network has no default route.
    return new Map([...countersIn(saved), ["blocked unrouted", unrouted]]);
  }

  /** Returns the routes that are new. */
  #updateRoutes(all: readonly Holder[]): readonly Route[] {
    const known = this.#allRoutes;
    const before = known.length;
    const routeOf = (peer: string, { from, to }: Pick<Route, "from" | "to">): Route => {
      const old = known.find((route) => route.from === from && route.to === to);
      if (old !== undefined) return old;
      const via = `127.77.${Math.floor(known.length / 250)}.${1 + (known.length % 250)}`;
      const route = { peer, from, to, via };
      known.push(route);
      return route;
    };
    this.routes = all
      .filter((peer) => peer !== this)
      .flatMap((peer) => sharedAddresses(this, peer).map((ends) => routeOf(peer.name, ends)));
    return known.slice(before);
  }

  async #addProxies(listening: readonly number[]): Promise<void> {
    const taken = new Set(this.#proxies.map(({ listen }) => listen));
    const isOwn = (port: number): boolean => taken.has(port) || port === PORTS.gateway;
    const ports = listening.filter((port) => !this.ports.has(port) && !isOwn(port));
    await this.#createProxies(this.routes, ports, listening);
    for (const port of ports) this.ports.add(port);
  }

  /** @param listening the ports that a proxy cannot take */
  async #createProxies(
    routes: readonly Route[],
    ports: readonly number[],
    listening: readonly number[],
  ): Promise<void> {
    let listen = Math.max(PORTS.firstProxy, ...this.#proxies.map((proxy) => proxy.listen));
    const added = routes.flatMap((route) =>
      ports.map((port) => {
        for (listen += 1; listening.includes(listen); ) listen += 1;
        return { name: `p${listen}`, peer: route.peer, route, port, listen };
      }),
    );
    if (added.length === 0) return;
    await this.#links?.create(
      added.map(({ name, route, port, listen }) => ({
        name,
        listen: { address: route.to, port: listen },
        upstream: { address: route.via, port },
        delayMs: 0,
      })),
    );
    this.#proxies.push(...added);
    await this.#applyDelays(added);
    await this.#restore(redirectRules(added));
  }

  async #applyDelays(proxies: readonly { name: string; peer: string }[]): Promise<void> {
    await Promise.all(
      proxies.map(async ({ name, peer }) => {
        const delays = this.#delays.get(peer);
        if (delays !== undefined) await this.#links?.delay(name, ...delays);
      }),
    );
  }

  async #restore(rules: string): Promise<void> {
    await this.calls.restore(rules).catch((cause: unknown) => this.#failRules(cause));
  }

  #failRules(cause: unknown): never {
    if (cause instanceof HarnessError) throw cause;
    const message = `cannot set the firewall rules of ${this.name}: ${messageOf(cause)}`;
    const hint =
      "The engine's kernel needs nf_tables with NAT, xt_conntrack, xt_socket and xt_statistic.";
    throw new HarnessError("COMPOSE_FAILED", message, { hint, cause });
  }

  #inTurn(act: () => Promise<void>): Promise<void> {
    const done = this.#turn.then(act);
    this.#turn = done.catch(() => undefined);
    return done;
  }
}

function sharedAddresses(own: Holder, peer: Holder): readonly Pick<Route, "from" | "to">[] {
  return own.addresses.flatMap((cidr) => {
    const [to = "", length] = cidr.split("/");
    if (!isIPv4(to)) return [];
    const subnet = new BlockList();
    subnet.addSubnet(to, Number(length));
    const theirs = peer.addresses.map((address) => address.split("/")[0] ?? "");
    return theirs.filter((from) => subnet.check(from)).map((from) => ({ from, to }));
  });
}

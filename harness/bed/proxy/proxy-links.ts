/**
 * Creates, cuts and delays a run's network links through Toxiproxy's API, with one proxy for each
 * link. `createProxyLinks` works with Toxiproxy and with the embedded proxy that emulates it.
 */
import { type Proxy as LinkProxy, Toxiproxy } from "toxiproxy-node-client";
import { invariant } from "../../../node/core/invariant.ts";
import type { Endpoint } from "../../../node/ports/process-file.ts";
import type { Carried } from "../../rig/bed.ts";
import type { CutKind, Direction, LinkDelay } from "../../rig/rig.ts";
import { ProxyHttp } from "./proxy-http.ts";
import { ToxicChain } from "./toxic-chain.ts";
import { cutToxics, delayToxics, isEmbeddedProxy, needsEmbedded, type Stream } from "./toxics.ts";

type Proxies = Readonly<Record<string, LinkProxy>>;

/** One proxied channel. */
export interface ProxyLink {
  /** Unique on the server: lower case letters, digits, `-` (the client does not encode names). */
  readonly name: string;
  /** The proxy's listen address, used by the connecting side. */
  readonly listen: Endpoint;
  /** The listener's own address. */
  readonly upstream: Endpoint;
  /** The one-way delay in each direction, which applies from the first byte. 0: none. */
  readonly delayMs: number;
}

/**
 * Operations on the links of one run. Every call throws HarnessError PROXY_FAILED if the server
 * does not complete it in time, and may then be retried. Calls for one link must not overlap; calls
 * for different links may.
 */
export interface ProxyLinks {
  /** Names of all proxies on the server, including those of other runs and users. */
  names(): Promise<readonly string[]>;
  /** Removes the proxies with this name prefix, which a dead run left on a long-lived server. */
  sweep(prefix: string): Promise<void>;
  /** Creates all links in one call. A link passes no traffic until its delay is applied. */
  create(links: readonly ProxyLink[]): Promise<void>;
  /**
   * Adds the toxics of a cut, switched off. When Toxiproxy adds a toxic behind a delay, it delivers
   * the chunk that the delay holds. Call this at least that delay before `cut`, or the chunk would
   * escape the cut.
   */
  prepareCut(name: string, kind: CutKind, direction: Direction): Promise<void>;
  /**
   * Cuts a link. Idempotent; a different kind replaces the current cut.
   * - `refuse` closes connections and refuses new ones, always in both directions.
   * - `blackhole` drops bytes but passes the end of a stream, so a process exit is still noticed.
   * - `jam` queues bytes, and the end of a stream waits behind them.
   *
   * Under `blackhole` and `jam`, new connections are accepted but carry no data.
   */
  cut(name: string, kind: CutKind, direction: Direction): Promise<void>;
  /**
   * After `blackhole` the server closes the link's connections; after `jam` all queued bytes
   * arrive. Idempotent.
   */
  mend(name: string): Promise<void>;
  /**
   * Replaces the one-way delays and rates; 0 means none. When a delay is shortened, bytes in flight
   * may arrive early but are never reordered.
   */
  delay(name: string, forward: LinkDelay, backward: LinkDelay): Promise<void>;
  /**
   * As `create`, on a server that only this cluster uses. Existing links are healed and keep their
   * connections; removing one would also hang while it dials a container that is down.
   */
  takeOver(links: readonly ProxyLink[]): Promise<void>;
  /** As `RealFacilities.takeLargestBurst`. Toxiproxy cannot tell, and gives 0. */
  takeLargestBurst(): Promise<number>;
  /** As `Bed.carried`. Toxiproxy does not count, and gives null. */
  carried(name: string): Promise<Carried | null>;
  /** Recreates the links that a restarted server has lost, with their cuts and delays. */
  restore(): Promise<void>;
  /** Removes all links of this run, and nothing else. */
  remove(): Promise<void>;
}

/** What faults and measurements need of the links, once they exist. */
export type LinkControl = Pick<
  ProxyLinks,
  "cut" | "mend" | "delay" | "carried" | "takeLargestBurst"
> &
  Partial<Pick<ProxyLinks, "create" | "prepareCut">>;

/**
 * @param url of the server's API
 * @param logFile log of a server that the harness started, for error hints. Omit for an external
 * one.
 */
export function createProxyLinks(url: string, logFile?: string): ProxyLinks {
  const server = connect(url, logFile);
  const chains = new Map<string, ToxicChain>();
  const chainOf = (name: string): ToxicChain => {
    const chain = chains.get(name);
    invariant(chain !== undefined, "a link is created before it is used");
    return chain;
  };
  const isEmbedded = async (): Promise<boolean> => isEmbeddedProxy(await readProxyVersion(url));
  const manage = (links: readonly ProxyLink[], proxies: Proxies, areOld = false) =>
    Promise.all(
      links.map(async ({ name, delayMs }) => {
        const proxy = proxies[name];
        invariant(proxy !== undefined, "a populated proxy is in the answer");
        chains.set(name, new ToxicChain(server, proxy));
        if (areOld) await chainOf(name).load();
        const by = { latencyMs: delayMs, jitterMs: 0, rateKBps: 0 };
        return chainOf(name).change({ isEnabled: true, delays: delayToxics(by, by) });
      }),
    );
  return {
    names: async () => Object.keys(await server.getAll()),
    async sweep(prefix) {
      const known = Object.values(await server.getAll());
      const left = known.filter(({ name }) => name.startsWith(prefix));
      await Promise.all(left.map((proxy) => proxy.remove()));
    },
    create: async (links) => void (await manage(links, await populate(server, links))),
    async takeOver(links) {
      const kept: Record<string, LinkProxy> = {};
      for (const proxy of Object.values(await server.getAll())) {
        const link = links.find(({ name }) => name === proxy.name);
        if (proxy.listen.endsWith(`:${link?.listen.port}`)) kept[proxy.name] = proxy;
        else await proxy.remove();
      }
      const missing = links.filter(({ name }) => !(name in kept));
      const made = await populate(server, missing);
      await manage(links, { ...kept, ...made }, true);
    },
    async prepareCut(name, kind, direction) {
      if (kind === "refuse" || !chainOf(name).isDelayed || (await isEmbedded())) return;
      await chainOf(name).change({ prepared: cutToxics(kind, direction) });
    },
    cut: (name, kind, direction) =>
      chainOf(name).change({
        isEnabled: kind !== "refuse",
        cuts: kind === "refuse" ? [] : cutToxics(kind, direction),
        prepared: [],
      }),
    mend: (name) => chainOf(name).change({ isEnabled: true, cuts: [], prepared: [] }),
    async delay(name, forward, backward) {
      const isExact = [forward, backward].some(needsEmbedded) && (await isEmbedded());
      await chainOf(name).change({ delays: delayToxics(forward, backward, isExact) });
    },
    takeLargestBurst: async () =>
      (await isEmbedded()) ? (await server.api.post<number>(`${url}/burst`)).data : 0,
    async carried(name) {
      if (!(await isEmbedded())) return null;
      const { data } = await server.api.get<Record<Stream, number>>(`${url}/carried/${name}`);
      return { forward: data.upstream, backward: data.downstream };
    },
    async restore() {
      const names = Object.keys(await server.getAll());
      await Promise.all([...chains.values()].map((chain) => chain.restore(names)));
    },
    async remove() {
      await Promise.all([...chains.values()].map((chain) => chain.remove()));
      chains.clear();
    },
  };
}

/** The version that the server reports. A `go install` build reports `git`. */
export async function readProxyVersion(url: string): Promise<string> {
  const text = await connect(url).getVersion();
  // The client returns the raw body: JSON in this release, the bare version in older ones.
  const found = /"version"\s*:\s*"([^"]+)"/.exec(text);
  return (found?.[1] ?? text).trim();
}

export function connect(url: string, logFile?: string): Toxiproxy {
  const server = new Toxiproxy(url);
  const hint =
    logFile === undefined ? `See that a Toxiproxy answers at ${url}.` : `Read ${logFile}.`;
  server.api = new ProxyHttp(hint);
  return server;
}

async function populate(server: Toxiproxy, links: readonly ProxyLink[]): Promise<Proxies> {
  // Toxiproxy answers an empty list with null, which its client cannot read.
  if (links.length === 0) return {};
  return server.populate(links.map((link) => bodyOf(link, link.delayMs === 0)));
}

function bodyOf(link: ProxyLink, enabled: boolean) {
  const { name, listen, upstream } = link;
  invariant(/^[a-z0-9-]+$/.test(name), "a proxy's name needs no encoding in a URL");
  return { name, listen: textOf(listen), upstream: textOf(upstream), enabled };
}

export function textOf({ address, port }: Endpoint): string {
  return `${address}:${port}`;
}

/**
 * Checks the user's sites (`--ssh`) and measures their round trips, flush times and bandwidth,
 * without starting a cluster. `run` sizes its timeouts from the result, and `limits` and `doctor`
 * print it.
 */
import { quantile } from "simple-statistics";
import type { ProxySource } from "../proxy/find-proxy.ts";
import { type ClockOffset, estimateOffset } from "./clock-offset.ts";
import { type ConnectOptions, connectSites, type OpenSite, pathsOf } from "./connect.ts";
import { sendProxy, shippable } from "./files.ts";
import { reserveLayout } from "./layout.ts";
import type { Workplace } from "./protocol.ts";
import type { Platform } from "./session.ts";
import { type Place, readSites, type Site } from "./sites.ts";

/** `setup` adds the flush times to `links`. `load` also fills the link for two seconds each way. */
export type Depth = "links" | "setup" | "load";

const PINGS: Readonly<Record<Depth, number>> = { links: 40, setup: 100, load: 300 };

export interface SiteFacts extends Platform, ClockOffset, Omit<Workplace, "folder" | "nodePath"> {
  readonly site: Site;
  /** Empty at depth `links`. */
  readonly flushesMs: readonly number[];
}

export interface PathFacts {
  readonly from: Place;
  readonly to: Place;
  readonly roundTripsMs: readonly number[];
}

export interface Survey {
  readonly sites: readonly SiteFacts[];
  /** The one between a and b comes first. */
  readonly paths: readonly PathFacts[];
  /** Bytes a second on one connection. Only at depth `load`. */
  readonly bulk?: { readonly toB: number; readonly toA: number };
  /** The name of the proxy that started at sites a and b, if one was tried. */
  readonly proxy?: string | undefined;
}

export interface SurveyOptions extends ConnectOptions {
  /** A proxy to copy to the sites and start there, as a run would. */
  readonly proxy?: ProxySource | undefined;
}

/** The round trips that a plan for the sites is made with, in milliseconds. */
export interface RoundTrips {
  readonly medianMs: number;
  /** Timeouts are designed for this percentile (node/core/timing.ts). */
  readonly p99Ms: number;
  /** The median from the farther site. Undefined without a third site. */
  readonly quorumMs: number | undefined;
}

/** @throws UsageError; HarnessError SITE_FAILED; the signal's reason */
export function surveySites(ssh: string, depth: Depth, options: SurveyOptions): Promise<Survey> {
  return connectSites(readSites(ssh), options, async (opened) => {
    const proxy = options.proxy && (await tryProxy(opened, options.proxy));
    const paths = await Promise.all(
      pathsOf(opened).map(async ({ from, to }) => ({
        from: from.site.name,
        to: to.site.name,
        roundTripsMs: await from.session.call("ping", to.site.name, PINGS[depth]),
      })),
    );
    const sites = await Promise.all(opened.map((site) => factsOf(site, depth)));
    const bulk = depth === "load" ? await timeBulk(opened) : {};
    await Promise.all(opened.map(({ session }) => session.close()));
    return { sites, paths, proxy, ...bulk };
  });
}

export function roundTripsOf({ paths: [between, ...toThird] }: Survey): RoundTrips {
  const at = (share: number, path: PathFacts | undefined): number =>
    Number(quantile([...(path?.roundTripsMs ?? [0])], share).toFixed(2));
  const quorumMs = Math.max(...toThird.map((path) => at(0.5, path)));
  return {
    medianMs: at(0.5, between),
    p99Ms: at(0.99, between),
    quorumMs: toThird.length === 0 ? undefined : quorumMs,
  };
}

/** The third site opens no link, so it runs no proxy. */
async function tryProxy(opened: readonly OpenSite[], source: ProxySource): Promise<string> {
  const proxy = shippable(source);
  const sites = opened.filter(({ site }) => site.name !== "third");
  const members = { hosts: [], services: [], switches: [], vms: [], routes: [] };
  const { plan } = await reserveLayout(sites, members);
  const starting = sites.map(async (site) => {
    await sendProxy(site, proxy);
    return site.session.call("startProxy", proxy, plan.proxyApi, []);
  });
  const [name = ""] = await Promise.all(starting);
  return name;
}

async function factsOf(opened: OpenSite, depth: Depth): Promise<SiteFacts> {
  const { site, session, freeBytes, isInMemory, remoteFileSystem } = opened;
  const offset = await estimateOffset(session);
  const flushesMs = depth === "links" ? [] : await session.call("timeFlushes");
  return {
    site,
    ...session.platform,
    ...offset,
    freeBytes,
    isInMemory,
    remoteFileSystem,
    flushesMs,
  };
}

async function timeBulk([a, b]: readonly OpenSite[]): Promise<Pick<Survey, "bulk">> {
  if (a === undefined || b === undefined) return {};
  const toB = await a.session.call("timeBulk", "b");
  const toA = await b.session.call("timeBulk", "a");
  return { bulk: { toB, toA } };
}

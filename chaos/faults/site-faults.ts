/** Faults of a whole site: its host, its switch, and any quorum service placed there. */
import * as v from "valibot";
import type { CutKind } from "../../harness/rig/rig.ts";
import { siteOf } from "../../harness/rig/sites.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import type { Fault } from "./fault.ts";
import { isolateHostEntries } from "./isolate-host.ts";
import { cutLinks } from "./link-cuts.ts";
import type { LinkTarget } from "./link-target.ts";
import { returnOf } from "./process-end.ts";
import { type Places, resolveHost, targetSchema } from "./target.ts";

export const isolateSiteEntries = { ...isolateHostEntries, fault: v.literal("isolate-site") };
export const cutSitePowerEntries = { fault: v.literal("cut-site-power"), on: targetSchema };

export interface SiteSpec {
  /** The site's host, by name or by a word such as `active` or `site-a`. */
  readonly on: string;
}

/** `name` is the site's host; `links` have exactly one end at the site. */
interface Site extends LinkTarget {
  readonly services: readonly string[];
}

/** @throws HarnessError BAD_SCENARIO in a cluster with one site */
export function resolveSite(on: string, places: Places): Site {
  const { topology } = places;
  const name = resolveHost(on, places);
  const site = siteOf(name, topology);
  if (site === null) {
    throw new HarnessError("BAD_SCENARIO", "a site fault needs two sites: set a distance", {
      hint: "Write `distance: 150mi` in the topology, or start `up` with --distance 150mi.",
    });
  }
  const isInside = (process: string): boolean => siteOf(process, topology) === site;
  const links = topology.links
    .filter(({ dialler, listener }) => isInside(dialler) !== isInside(listener))
    .map(({ id }) => ({ id, direction: "both" }) as const);
  return { name, links, services: topology.services.filter(isInside) };
}

export const isolateSite: Fault<SiteSpec & { readonly cut: CutKind }> = {
  summary: "cuts every link that leaves a site; everything inside it keeps running",
  effect: { local: "the named cut (default `blackhole`) on those links", sim: "the same" },
  proves: "every link stopped traffic",
  inject: async ({ on, cut }, rig) => cutLinks(resolveSite(on, rig), cut, rig),
};

/** A kill would close connections and so warn the other site, which a power loss never does. */
export const cutSitePower: Fault<SiteSpec> = {
  summary: "a site loses power silently; when healed, its host and quorum service restart",
  effect: {
    local:
      "blackholes the links that leave the site and stops its host with SIGSTOP. Healing kills and restarts host and quorum service, which lose unflushed data; the switch keeps running",
    sim: "the same",
  },
  proves: "the host did not run, and the site's other links stopped traffic",
  async inject({ on }, rig) {
    const site = resolveSite(on, rig);
    const { name: host } = site;
    const isSilent = (process: string): boolean => process === host || !rig.alive(process);
    const idle = rig.topology.links.filter((it) => isSilent(it.dialler) || isSilent(it.listener));
    const links = site.links.map((link) => ({
      ...link,
      mayBeIdle: idle.some(({ id }) => id === link.id),
    }));
    const cut = await cutLinks({ name: host, links }, "blackhole", rig);
    const powered = [host, ...site.services].filter((process) => rig.alive(process));
    const restarts = powered.map((process) => returnOf(process, rig));
    if (rig.alive(host)) await rig.pause(host);
    let isHealed = false;
    return {
      ...cut,
      async heal() {
        if (isHealed) return;
        isHealed = true;
        await rig.kill(...powered);
        await cut.heal();
        for (const restart of restarts) await restart();
      },
      proof: () =>
        rig.alive(host) && !rig.isPaused(host)
          ? { hasBitten: false, why: `host ${host} kept running` }
          : cut.proof(),
    };
  },
};

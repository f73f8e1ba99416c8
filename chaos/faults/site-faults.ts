import { siteOf } from "../../harness/rig/sites.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { defineFault } from "./fault.ts";
import { cutLinks } from "./link-cuts.ts";
import { isolateHost } from "./link-faults.ts";
import { CUT_FLAG, type LinkTarget } from "./link-target.ts";
import { powerOff, returnOf } from "./process-end.ts";
import { type Places, resolveHost, targetSchema } from "./target.ts";

/** `name` is the site's host; `links` have exactly one end at the site. */
interface Site extends LinkTarget {
  /** All of its hosts, `name` first. Only a compose file can have several. */
  readonly hosts: readonly string[];
  readonly services: readonly string[];
}

/** @throws HarnessError BAD_SCENARIO in a cluster with one site */
export function resolveSite(on: string, places: Places): Site {
  const { topology } = places;
  const name = resolveHost(on, places);
  const site = siteOf(name, topology);
  const isInside = (process: string): boolean => siteOf(process, topology) === site;
  const links = topology.links
    .filter(({ dialler, listener }) => isInside(dialler) !== isInside(listener))
    .map(({ id }) => ({ id, direction: "both" }) as const);
  if (site === null) {
    throw new HarnessError("BAD_SCENARIO", "a site fault needs two sites: set a distance", {
      hint: "Write `distance: 150mi` in the topology, or start `up` with --distance 150mi.",
    });
  }
  if (links.length === 0) {
    throw new HarnessError("BAD_SCENARIO", `no link leaves the site of ${name}`, {
      hint: "Place a compose file's services with --site.",
    });
  }
  const hosts = [...new Set([name, ...topology.hosts.filter(isInside)])];
  return { name, links, hosts, services: topology.services.filter(isInside) };
}

const A_SITE = { on: ({ on }: { readonly on: string }, places: Places) => resolveSite(on, places) };

function linksLeaving(spec: { readonly on: string }, places: Places): readonly string[] {
  return A_SITE.on(spec, places).links.map(({ id }) => id);
}

export const isolateSite = defineFault({
  name: "isolate-site",
  summary: "cuts every link that leaves a site; everything inside it keeps running",
  effect: { local: "the named cut (default `blackhole`) on those links", sim: "the same" },
  proves: "every link stopped traffic",
  fields: isolateHost.fields,
  flags: { cut: CUT_FLAG },
  targets: A_SITE,
  impairs: linksLeaving,
  inject: async ({ on, cut }, rig) => cutLinks(resolveSite(on, rig), cut, rig),
});

/** A kill would close connections and so warn the other site, which a power loss never does. */
export const cutSitePower = defineFault({
  name: "cut-site-power",
  summary: "a site loses power silently; when healed, its host and quorum service restart",
  effect: {
    local:
      "blackholes the links that leave the site and stops its host with SIGSTOP. Healing kills and restarts host and quorum service, which lose unflushed data; the switch keeps running",
    sim: "the same",
  },
  proves: "the host did not run, and the site's other links stopped traffic",
  fields: { on: targetSchema },
  targets: A_SITE,
  impairs: (spec, places) => [spec.on, ...linksLeaving(spec, places)],
  isPowerLoss: true,
  async inject({ on }, rig) {
    const site = resolveSite(on, rig);
    const { name: host } = site;
    const isSilent = (process: string): boolean =>
      site.hosts.includes(process) || !rig.alive(process);
    const idle = rig.topology.links.filter((it) => isSilent(it.dialler) || isSilent(it.listener));
    const links = site.links.map((link) => ({
      ...link,
      mayBeIdle: idle.some(({ id }) => id === link.id),
    }));
    const cut = await cutLinks({ name: host, links }, "blackhole", rig);
    const powered = [...site.hosts, ...site.services].filter((process) => rig.alive(process));
    const restarts = powered.map((process) => returnOf(process, rig));
    await Promise.all(site.hosts.filter((it) => rig.alive(it)).map((it) => rig.pause(it)));
    let isHealed = false;
    return {
      ...cut,
      async heal() {
        if (isHealed) return;
        isHealed = true;
        await powerOff(powered, rig);
        await cut.heal();
        for (const restart of restarts) await restart();
      },
      proof: () =>
        rig.alive(host) && !rig.isPaused(host)
          ? { hasBitten: false, why: `host ${host} kept running` }
          : cut.proof(),
    };
  },
});

/**
 * Faults of a whole site: a location with its hosts and any quorum service placed there. They act
 * through the rig, the harness's handle on the running cluster. The recovery site holds the
 * asynchronous copy for disaster recovery.
 */
import * as v from "valibot";
import { RECOVERY_HOST } from "../../harness/record/dr.ts";
import { siteOf } from "../../harness/rig/sites.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { defineFault } from "./fault.ts";
import { cutLinks, isCut, silenceLinks, withIdleLinks } from "./link-cuts.ts";
import { isolateHost } from "./link-faults.ts";
import { CUT_FLAG, type LinkTarget, resolveLinks } from "./link-target.ts";
import { isKeptDown, keepDown, killProcesses, powerOff, returnOf } from "./process-end.ts";
import { type Places, resolveHost, targetSchema } from "./target.ts";

/** `name` is the site's host; `links` have exactly one end at the site. */
interface Site extends LinkTarget {
  /** All of its hosts, `name` first. Only a compose file can have several. */
  readonly hosts: readonly string[];
  readonly services: readonly string[];
}

/** @throws HarnessError BAD_SCENARIO in a cluster with one site */
function resolveSite(on: string, places: Places): Site {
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
  words: { phrase: "is cut off, with its whole site" },
  takesOut: "silences",
  targets: A_SITE,
  impairs: linksLeaving,
  strands({ on }, places) {
    const { name, services } = resolveSite(on, places);
    // With a quorum service of its own, or without any, the isolated site may be the one to go on.
    const mayGoOn = services.length > 0 || places.topology.services.length === 0;
    return mayGoOn ? null : siteOf(name, places.topology);
  },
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
  words: { phrase: "loses power, with its whole site" },
  cause: () => "power",
  takesOut: "ends",
  targets: A_SITE,
  impairs: (spec, places) => [spec.on, ...linksLeaving(spec, places)],
  isPowerLoss: true,
  strands: ({ on }, places) => siteOf(resolveSite(on, places).name, places.topology),
  async inject({ on }, rig) {
    const site = resolveSite(on, rig);
    const { name: host } = site;
    const isSilent = (process: string): boolean =>
      site.hosts.includes(process) || !rig.alive(process);
    const links = withIdleLinks(site.links, rig, isSilent);
    // The host is only stopped until the heal, so a cut inside the site must not release its bytes.
    const holding = rig.topology.links
      .filter(({ dialler, listener }) =>
        [dialler, listener].some((end) => site.hosts.includes(end)),
      )
      .filter(({ id }) => isCut(id, rig) && !links.some((link) => link.id === id))
      .map(({ id }) => ({ id, direction: "both", mayBeIdle: true }) as const);
    const cut = await silenceLinks({ name: host, links: [...links, ...holding] }, rig);
    const powered = [...site.hosts, ...site.services].filter((process) => rig.alive(process));
    const restarts = powered.map((process) => returnOf(process, rig));
    await Promise.all(site.hosts.filter((host) => rig.alive(host)).map((host) => rig.pause(host)));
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

/** @throws HarnessError BAD_SCENARIO */
function requireRecoverySite({ topology }: Places): void {
  if (topology.others?.includes(RECOVERY_HOST) === true) return;
  throw new HarnessError("BAD_SCENARIO", "this cluster has no recovery site: set `dr`", {
    hint: "Write `dr: 80ms` in the topology, or start `up` with --dr 80ms.",
  });
}

export const loseSite = defineFault({
  name: "lose-site",
  needs: ["pair"],
  summary: "takes down the `primary` or `recovery` site and the WAN; when healed, both return",
  effect: {
    local: "blackholes the WAN, then sends SIGKILL to every host of the site",
    sim: "the same",
  },
  proves: "the site's running hosts ended by SIGKILL",
  fields: {
    on: v.picklist(["primary", "recovery"]),
  },
  targets: { on: (_spec, places) => requireRecoverySite(places) },
  // The site's hosts exit, and no host needs the WAN to serve.
  impairs: () => [],
  async inject({ on }, rig) {
    requireRecoverySite(rig);
    const hosts = on === "primary" ? rig.topology.hosts : [RECOVERY_HOST];
    const running = hosts.filter((host) => rig.alive(host));
    const wan = resolveLinks({ on: "all", channels: ["wan"], way: "both" }, rig);
    const cut = await silenceLinks(wan, rig);
    const { at, proof } = await killProcesses(running, rig);
    // A host that another fault keeps down must not return while its site is lost.
    const lost = hosts.filter((host) => running.includes(host) || isKeptDown(host, rig));
    const restarts = lost.map((host) => keepDown([host], rig));
    const heal = async (): Promise<void> => {
      await cut.heal();
      for (const restart of restarts.splice(0)) await restart();
    };
    return { target: on, at, proof, heal };
  },
});

/**
 * The host to which a `dr-failover` or `dr-failback` command is sent.
 * @throws HarnessError BAD_SCENARIO
 */
export function resolvePromoted(op: string, on: string, places: Places): string {
  requireRecoverySite(places);
  if (op === "dr-failback") return resolveHost(on, places);
  if (on === RECOVERY_HOST) return on;
  throw new HarnessError("BAD_SCENARIO", `${op} goes to the recovery host: use ${RECOVERY_HOST}`, {
    hint: "See docs/guides/pool-and-dr.md.",
  });
}

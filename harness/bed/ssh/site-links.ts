/**
 * Injects link faults in an `--ssh` run, and sends the probes: test connections that show whether a
 * fault took effect. Both go to the site whose node opens the link, where its proxy runs. A probe
 * from this machine would also measure the path to that site, and could not see a refusal.
 */
import { invariant } from "../../../node/core/invariant.ts";
import type { Endpoint } from "../../../node/ports/process-file.ts";
import type { LinkPlan } from "../local/address-plan.ts";
import { proxyNameOf } from "../local/link-names.ts";
import type { Prober } from "../local/local-links.ts";
import type { LinkControl, ProxyLink } from "../proxy/proxy-links.ts";
import type { OpenSite } from "./connect.ts";
import type { Layout } from "./layout.ts";
import type { ShippedProxy } from "./protocol.ts";
import type { SiteSession } from "./session.ts";

/** A probe needs a round trip each for TCP, TLS and its request. Twice that is allowed. */
const PROBE_ROUND_TRIPS = 6;

export function sitesWithProxy(layout: Layout): readonly OpenSite[] {
  return [...new Set(layout.plan.links.map(({ dialler }) => layout.siteOf(dialler)))];
}

/** Returns the proxy's name for records. */
export async function startProxies(
  layout: Layout,
  proxy: ShippedProxy,
  planned: readonly ProxyLink[],
): Promise<string> {
  const starting = sitesWithProxy(layout).map(({ session }) => {
    const own = planned.filter(({ name }) => ownerOfProxy(layout, name) === session);
    return session.call("startProxy", proxy, layout.plan.proxyApi, own);
  });
  const [name = ""] = await Promise.all(starting);
  return name;
}

export function linkControlOf(layout: Layout): LinkControl {
  const at = (name: string): SiteSession => ownerOfProxy(layout, name);
  return {
    cut: (name, kind, direction) => at(name).call("cut", name, kind, direction),
    mend: (name) => at(name).call("mend", name),
    delay: (name, forward, backward) => at(name).call("delay", name, forward, backward),
    carried: (name) => at(name).call("carried", name),
    // Bursts show what an emulated link hides of TCP's slow start. A real link hides nothing.
    takeLargestBurst: async () => 0,
  };
}

/** @param longestRttMs between any two sites */
export function proberOf(layout: Layout, longestRttMs: number): Prober {
  const at = ({ address }: Endpoint): SiteSession =>
    ownerOf(layout, ({ listen }) => listen.address === address);
  return {
    probe: (link, silentAfterMs) =>
      at(link)
        .call("probe", link, silentAfterMs + PROBE_ROUND_TRIPS * longestRttMs)
        // A lost site breaks the run by itself.
        .catch(() => "closed"),
    roundTrips: (link, count) => at(link).call("roundTrips", link, count),
  };
}

function ownerOfProxy(layout: Layout, name: string): SiteSession {
  return ownerOf(layout, (link) => proxyNameOf(link) === name);
}

function ownerOf(layout: Layout, isWanted: (link: LinkPlan) => boolean): SiteSession {
  const link = layout.plan.links.find(isWanted);
  invariant(link !== undefined, "every proxy belongs to a planned link");
  return layout.siteOf(link.dialler).session;
}

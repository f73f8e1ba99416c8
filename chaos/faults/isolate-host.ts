import * as v from "valibot";
import { defineFault } from "./fault.ts";
import { cutLinks } from "./link-cuts.ts";
import { CUT_FLAG, itsLinks, type LinkTargetSpec, resolveLinks } from "./link-target.ts";
import { ANY_HOST, type Places, resolveAnyHost, targetSchema } from "./target.ts";

/**
 * Cuts a host off from its peer and the quorum services in both directions, but leaves its LAN up.
 * Clients still reach the isolated host, so two hosts could serve at once.
 */
export const isolateHost = defineFault({
  name: "isolate-host",
  summary: "cuts a host off from its peer and the quorum services, but not its clients",
  effect: {
    local: "the named cut on its A-links, mgmt and quorum links",
    sim: "the same",
  },
  proves: "every link stopped a probe",
  fields: {
    on: targetSchema,
    /** How the links are cut. */
    cut: v.optional(v.picklist(["refuse", "blackhole", "jam"]), "blackhole"),
  },
  flags: { cut: CUT_FLAG },
  targets: ANY_HOST,
  impairs: ({ on }, places) => itsLinks(allButLan(on, places), places),
  disrupts: "stops",
  inject({ on, cut }, rig) {
    const target = resolveAnyHost(on, rig);
    const { links } = resolveLinks(allButLan(target, rig), rig);
    return cutLinks({ name: target, links }, cut, rig);
  },
});

function allButLan(on: string, { topology }: Places): LinkTargetSpec {
  return {
    on,
    channels: topology.links.map(({ channel }) => channel).filter((it) => it !== "lan"),
  };
}

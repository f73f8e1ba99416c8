import * as v from "valibot";
import type { CutKind } from "../../harness/rig/rig.ts";
import type { Fault } from "./fault.ts";
import { cutLinks } from "./link-cuts.ts";
import { resolveLinks } from "./link-target.ts";
import { resolveAnyHost, targetSchema } from "./target.ts";

export const isolateHostEntries = {
  fault: v.literal("isolate-host"),
  on: targetSchema,
  /** How the links are cut. */
  cut: v.optional(v.picklist(["refuse", "blackhole", "jam"]), "blackhole"),
};

export interface IsolateHostSpec {
  readonly on: string;
  readonly cut: CutKind;
}

/**
 * Cuts a host off from its peer and the quorum services in both directions, but leaves its LAN up.
 * Clients still reach the isolated host, so two hosts could serve at once.
 */
export const isolateHost: Fault<IsolateHostSpec> = {
  summary: "cuts a host off from its peer and the quorum services, but not its clients",
  effect: {
    local: "the named cut on its A-links, mgmt and quorum links",
    sim: "the same",
  },
  proves: "every link stopped a probe",
  inject({ on, cut }, rig) {
    const target = resolveAnyHost(on, rig);
    const channels = rig.topology.links.map(({ channel }) => channel).filter((it) => it !== "lan");
    const { links } = resolveLinks({ on: target, channels, way: "both" }, rig);
    return cutLinks({ name: target, links }, cut, rig);
  },
};

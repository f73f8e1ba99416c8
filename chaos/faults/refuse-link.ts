import * as v from "valibot";
import type { Fault } from "./fault.ts";
import { cutLinks } from "./link-cuts.ts";
import { linkTargetEntries, resolveLinks } from "./link-target.ts";

const { on, channels } = linkTargetEntries;
export const refuseLinkEntries = { fault: v.literal("refuse-link"), on, channels };

export interface RefuseLinkSpec {
  readonly on: string;
  readonly channels?: readonly string[] | undefined;
}

/**
 * Takes links down in both directions. Both ends notice immediately: connections close and new ones
 * are refused.
 */
export const refuseLink: Fault<RefuseLinkSpec> = {
  summary: "takes links down so that both ends notice at once",
  effect: {
    local: "the proxy is disabled: connections get FIN, new ones ECONNREFUSED",
    sim: "connections close at once, and new ones are refused",
  },
  proves: "every link refused a probe",
  inject: async (spec, rig) => cutLinks(resolveLinks({ ...spec, way: "both" }, rig), "refuse", rig),
};

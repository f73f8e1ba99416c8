import * as v from "valibot";
import type { Fault } from "./fault.ts";
import { cutLinks } from "./link-cuts.ts";
import { linkTargetEntries, resolveLinks } from "./link-target.ts";

const { on, channels } = linkTargetEntries;
/** Plain data of the fault. */
export const refuseLinkEntries = { fault: v.literal("refuse-link"), on, channels };

export interface RefuseLinkSpec {
  readonly on: string;
  readonly channels?: readonly string[] | undefined;
}

/** Links go down and both ends notice at once: connections close, new ones are refused. Always both ways. */
export const refuseLink: Fault<RefuseLinkSpec> = {
  summary: "takes links down so that both ends notice at once",
  effect: {
    local: "the proxy is disabled: connections get FIN, new ones ECONNREFUSED",
    sim: "connections close at once, and new ones are refused",
  },
  proves: "every link refused a probe",
  inject: async (spec, rig) => cutLinks(resolveLinks({ ...spec, way: "both" }, rig), "refuse", rig),
};

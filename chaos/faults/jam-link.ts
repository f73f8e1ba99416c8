import * as v from "valibot";
import type { Fault } from "./fault.ts";
import { cutLinks } from "./link-cuts.ts";
import { type LinkTargetSpec, linkTargetEntries, resolveLinks } from "./link-target.ts";

export const jamLinkEntries = { fault: v.literal("jam-link"), ...linkTargetEntries };

/** Holds traffic on links. After the heal all of it arrives, late. */
export const jamLink: Fault<LinkTargetSpec> = {
  summary: "holds traffic on links until healed, one way or both",
  effect: {
    local:
      "a `bandwidth` toxic of 0 queues bytes in the proxy and kernel. Healing delivers them in order",
    sim: "bytes queue. Healing delivers them in order",
  },
  proves: "every link passed a probe before the fault and held one during it",
  inject: async (spec, rig) => cutLinks(resolveLinks(spec, rig), "jam", rig),
};

import * as v from "valibot";
import type { Fault } from "./fault.ts";
import { cutLinks } from "./link-cuts.ts";
import { type LinkTargetSpec, linkTargetEntries, resolveLinks } from "./link-target.ts";

export const blackholeLinkEntries = { fault: v.literal("blackhole-link"), ...linkTargetEntries };

/**
 * Silently drops traffic on links. Healing closes their connections, because the dropped bytes
 * cannot be recovered.
 */
export const blackholeLink: Fault<LinkTargetSpec> = {
  summary: "silently drops traffic on links, one way or both",
  effect: {
    local: "a `timeout` toxic of 0 drops bytes but passes FIN. Healing closes the connections",
    sim: "bytes are dropped. Healing closes the connections",
  },
  proves: "every link passed a probe before the fault and dropped one during it",
  inject: async (spec, rig) => cutLinks(resolveLinks(spec, rig), "blackhole", rig),
};

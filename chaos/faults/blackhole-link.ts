import { defineFault } from "./fault.ts";
import { cutLinks } from "./link-cuts.ts";
import { itsLinks, LINK_FLAGS, linkTargetEntries, resolveLinks } from "./link-target.ts";

/**
 * Silently drops traffic on links. Healing closes their connections, because the dropped bytes
 * cannot be recovered.
 */
export const blackholeLink = defineFault({
  name: "blackhole-link",
  summary: "silently drops traffic on links, one way or both",
  effect: {
    local: "a `timeout` toxic of 0 drops bytes but passes FIN. Healing closes the connections",
    sim: "bytes are dropped. Healing closes the connections",
  },
  proves: "every link passed a probe before the fault and dropped one during it",
  fields: linkTargetEntries,
  flags: LINK_FLAGS,
  targets: { on: resolveLinks },
  impairs: itsLinks,
  disrupts: "stops",
  inject: async (spec, rig) => cutLinks(resolveLinks(spec, rig), "blackhole", rig),
});

import { defineFault } from "./fault.ts";
import { cutLinks } from "./link-cuts.ts";
import { itsLinks, LINK_FLAGS, linkTargetEntries, resolveLinks } from "./link-target.ts";

/** Holds traffic on links. After the heal all of it arrives, late. */
export const jamLink = defineFault({
  name: "jam-link",
  summary: "holds traffic on links until healed, one way or both",
  effect: {
    local:
      "a `bandwidth` toxic of 0 queues bytes in the proxy and kernel. Healing delivers them in order",
    sim: "bytes queue. Healing delivers them in order",
  },
  proves: "every link passed a probe before the fault and held one during it",
  fields: linkTargetEntries,
  flags: LINK_FLAGS,
  targets: { on: resolveLinks },
  impairs: itsLinks,
  disrupts: "stops",
  inject: async (spec, rig) => cutLinks(resolveLinks(spec, rig), "jam", rig),
});

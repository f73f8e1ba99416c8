import { defineFault } from "./fault.ts";
import { cutLinks } from "./link-cuts.ts";
import { itsLinks, LINK_FLAGS, linkTargetEntries, resolveLinks } from "./link-target.ts";

const { on, channels } = linkTargetEntries;

/**
 * Takes links down in both directions. Both ends notice immediately: connections close and new ones
 * are refused.
 */
export const refuseLink = defineFault({
  name: "refuse-link",
  summary: "takes links down so that both ends notice at once",
  effect: {
    local: "the proxy is disabled: connections get FIN, new ones ECONNREFUSED",
    sim: "connections close at once, and new ones are refused",
  },
  proves: "every link refused a probe",
  fields: { on, channels },
  flags: { channels: LINK_FLAGS.channels },
  targets: { on: resolveLinks },
  impairs: itsLinks,
  disrupts: "stops",
  inject: async (spec, rig) => cutLinks(resolveLinks(spec, rig), "refuse", rig),
});

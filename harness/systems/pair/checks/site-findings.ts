/** The check, warnings and notes that a verdict adds for a run on the user's own sites. */
import { checkRealLinks, unplannedOutagesIn } from "../../../check/sites/real-links.ts";
import { siteClocksIn } from "../../../check/sites/site-clocks.ts";
import type { SystemFindings, SystemRecord } from "../../../rig/definition.ts";
import { timingOf } from "../../../rig/sites.ts";

/** More would bury the verdict. */
const WARNINGS_MAX = 3;

/** Undefined for a run on one machine. */
export function siteFindings({ spec, events }: SystemRecord): SystemFindings | undefined {
  const clocks = siteClocksIn(events);
  if (clocks.length === 0) return undefined;
  const outages = unplannedOutagesIn(events);
  const hidden = outages.length - WARNINGS_MAX;
  const errors = clocks.map(({ site, errorUs }) => `${site} ± ${(errorUs / 1_000).toFixed(1)} ms`);
  const rtt = `${(2 * spec.linkDelayMs).toFixed(1)} ms`;
  return {
    checks: [checkRealLinks(events, timingOf(spec).silence)],
    warnings: [
      ...outages
        .slice(0, WARNINGS_MAX)
        .map(({ text }) => `Unplanned outage: ${text}. The network failed, or a machine stalled.`),
      ...(hidden > 0 ? [`${hidden} shorter unplanned outages are in events.ndjson.`] : []),
    ],
    notes: [
      `Real sites, ${rtt} round trip apart, in place of the scenario's distance. All clients ran at site a, so those of site b paid one more round trip. Clocks: ${errors.join(", ")}.`,
    ],
  };
}

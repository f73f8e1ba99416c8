/** Turns the gaps of an incident into its figures. */

import { lengthOf } from "../../../../harness/check/recovery/gaps.ts";
import type { GapFigures } from "../../../../harness/record/incidents.ts";
import type { SiteDowntime } from "./gap-log.ts";

/** The tally of the application's site, or without an application that of the best site. */
export function headlineOf(
  tallies: readonly SiteDowntime[],
  site: string | undefined,
): SiteDowntime | undefined {
  if (site !== undefined) return tallies.find(({ longest }) => longest.site === site);
  return tallies.toSorted((left, right) => lengthOf(left.longest) - lengthOf(right.longest))[0];
}

/** @param tallies one for each site */
export function figuresOf(
  tallies: readonly SiteDowntime[],
  { site, resolutionMs }: { readonly site?: string | undefined; readonly resolutionMs: number },
): GapFigures {
  const headline = headlineOf(tallies, site);
  const gaps = tallies.map(({ longest }) => longest);
  const lowerBoundSites = tallies.flatMap((tally) =>
    tally.isLowerBound ? tally.longest.site : [],
  );
  return {
    downtimeMs: headline === undefined ? null : lengthOf(headline.longest) / 1_000,
    ...(headline && { outages: headline.outages, outagesMs: headline.outagesUs / 1_000 }),
    ...(headline?.isLowerBound === true && { isLowerBound: true }),
    ...(lowerBoundSites.length > 0 && { lowerBoundSites }),
    downtimeBySiteMs: Object.fromEntries(gaps.map((gap) => [gap.site, lengthOf(gap) / 1_000])),
    resolutionMs: Math.max(resolutionMs, ...gaps.map((gap) => gap.periodMs + gap.lateMs)),
  };
}

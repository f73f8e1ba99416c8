/**
 * Validates the distance and timeout fields that scenarios, `up`, `limits` and `startCluster`
 * share. It converts them to a `Geography`: the link delays and timeouts that a cluster uses.
 */
import * as v from "valibot";
import { parseMiles, ROUTE_FACTOR, rttOfMiles } from "../../harness/record/fibre.ts";
import type { ClusterSpec, Geography, SiteName } from "../../harness/rig/rig.ts";
import { assumedDistance, timingOf } from "../../harness/rig/sites.ts";
import { duration, type Quantity, quantity } from "../../harness/support/input/quantities.ts";
import { shortestLease, shortestSilence } from "../../node/core/timing.ts";
import { QUORUMS, RTT_MAX_MS, SWITCHES } from "./choices.ts";
import { parseOptions } from "./problems.ts";

export const TIMEOUT_MAX_MS = 10_000;
const SERVICES = { none: 0, one: 1, two: 2 } as const;

const time = (max: number): Quantity => duration({ max, fractions: true });
const miles = quantity({
  read: parseMiles,
  min: 0,
  max: Infinity,
  needsUnit: true,
  expected: "a distance such as 150mi or 240km",
});

/** The optional part of `Geography`, as a plan stores it. */
export const geographyEntries = {
  quorumSite: v.optional(
    v.pipe(
      v.union([v.string(), v.array(v.string())]),
      v.transform((sites) => (typeof sites === "string" ? sites.split(/\s*,\s*/) : sites)),
      v.array(v.picklist(["a", "b", "third"])),
      v.readonly(),
    ),
  ),
  quorumRtt: v.optional(time(RTT_MAX_MS)),
  assumedRtt: v.optional(time(RTT_MAX_MS)),
  failureTimeout: v.optional(time(TIMEOUT_MAX_MS)),
  lease: v.optional(time(TIMEOUT_MAX_MS)),
};

/** What users may write (docs/reference/scenarios.md). */
export const siteEntries = {
  /** Default: `two` where a distance, round trip or quorum site is given, else `one`. */
  switches: v.optional(v.picklist(SWITCHES)),
  distance: v.optional(miles),
  rtt: v.optional(time(RTT_MAX_MS)),
  linkDelayMs: v.optional(time(RTT_MAX_MS / 2)),
  routeFactor: v.optional(
    quantity({ read: Number, ...ROUTE_FACTOR, expected: "a number from 1 to 5" }),
  ),
  quorumDistance: v.optional(miles),
  ...geographyEntries,
};

const fieldsSchema = v.object({ ...siteEntries, quorum: v.optional(v.picklist(QUORUMS), "one") });
type Fields = v.InferOutput<typeof fieldsSchema>;
export type SiteOptions = Omit<v.InferInput<typeof fieldsSchema>, "quorum" | "switches">;
export type Sites = Geography & Pick<ClusterSpec, "switches" | "quorum">;
type Resolved<Given> = Omit<Given, keyof Fields> & Sites;

/** Validation step for an object with `siteEntries`: replaces them by a `Geography`. */
export function resolveSites<Given extends Fields>(): v.RawTransformAction<Given, Resolved<Given>> {
  return v.rawTransform(({ dataset: { value: given }, addIssue, NEVER }) => {
    const { distance, rtt, quorumDistance, routeFactor = ROUTE_FACTOR.default, ...rest } = given;
    const rttOf = (length: number): number => Number(rttOfMiles(length, routeFactor).toFixed(3));
    const sites = {
      ...rest,
      switches: given.switches ?? (needsTwoSites(given) ? "two" : "one"),
      linkDelayMs: given.linkDelayMs ?? (rtt ?? rttOf(distance ?? 0)) / 2,
      ...(quorumDistance === undefined ? {} : { quorumRtt: rttOf(quorumDistance) }),
    } as Resolved<Given>;
    const message = conflictIn(given) ?? refusalOf(sites);
    if (message === null) return sites;
    addIssue({ message });
    return NEVER;
  });
}

/**
 * Reads the site fields of flags or API options and ignores all others.
 *
 * @throws HarnessError BAD_SCENARIO
 */
export function parseSites(options: object): Sites {
  return parseOptions(
    v.pipe(fieldsSchema, resolveSites()),
    options,
    "See docs/reference/scenarios.md.",
  );
}

function needsTwoSites({ distance, rtt, quorumSite }: Fields): boolean {
  return (distance ?? rtt ?? quorumSite) !== undefined;
}

function conflictIn(given: Fields): string | null {
  const { distance, rtt, linkDelayMs, quorumDistance, quorumRtt, quorumSite, quorum } = given;
  if ([distance, rtt, linkDelayMs].filter((value) => value !== undefined).length > 1) {
    return "give only one of distance, rtt and linkDelayMs";
  }
  if (quorumDistance !== undefined && quorumRtt !== undefined) {
    return "give only one of quorumDistance and quorumRtt";
  }
  if (given.switches === "one" && needsTwoSites(given)) {
    return "distance, rtt and quorumSite need two sites, but one was asked for";
  }
  if (quorumSite !== undefined && quorumSite.length !== SERVICES[quorum]) {
    return `quorumSite must name one site per quorum service: ${SERVICES[quorum]}, not ${quorumSite.length}`;
  }
  const hasThirdSite = quorumSite?.includes("third") ?? quorum !== "none";
  if (!hasThirdSite && (quorumDistance ?? quorumRtt) !== undefined) {
    return "quorumDistance and quorumRtt need a quorum service at a third site";
  }
  return null;
}

/** Why a pair would be unsafe or could not serve with these distances and timeouts, or null. */
export function refusalOf(sites: Geography): string | null {
  const { failureTimeout, lease, quorumRtt = 0 } = sites;
  const rtt = 2 * sites.linkDelayMs;
  const longest = Math.max(rtt, quorumRtt);
  if (longest > RTT_MAX_MS) {
    return `a round trip of ${Math.ceil(longest)}ms is above the limit of ${RTT_MAX_MS}ms`;
  }
  const leaseMin = shortestLease(assumedDistance(sites).peer);
  if (lease !== undefined && lease < leaseMin) {
    return `lease must be at least ${leaseMin}ms to outlast three heartbeats, a round trip and scheduling delays; got ${lease}ms`;
  }
  const timeoutMin = shortestSilence(lease ?? leaseMin);
  if (failureTimeout !== undefined && failureTimeout < timeoutMin) {
    return `failureTimeout must be at least ${timeoutMin}ms, or the standby could suspect an active host whose ${lease ?? leaseMin}ms lease is still valid; got ${failureTimeout}ms`;
  }
  const timing = timingOf(sites);
  if (rtt + timing.beat >= timing.lease) {
    return `a ${timing.lease}ms lease cannot be renewed over a round trip of ${rtt}ms: raise assumedRtt or failureTimeout`;
  }
  return null;
}

/** The flag that moves a protected service's application away from this site. */
export function flagToLeave(site: SiteName): string {
  return site === "a" ? "--site b=all" : "--site a=all in place of --site b";
}

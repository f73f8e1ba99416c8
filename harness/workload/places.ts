/**
 * Distributes a workload's clients over VMs and sites, and decides which of them share keys. A
 * place is one VM as reached from one site, through that site's switch. A key space is a group of
 * places whose clients use the same keys.
 */

import { invariant } from "../../node/core/invariant.ts";
import type { SiteName, Topology, WorkloadSpec } from "../rig/rig.ts";
import { HarnessError } from "../support/errors.ts";
import type { Recorder } from "./history/recorder.ts";

/** The VM's address at a site; `site` names the site's switch. */
export interface SiteTarget<Target> {
  readonly site: string;
  /** Absent if the cluster has one VM. */
  readonly vm?: string | undefined;
  readonly target: Target;
}

export interface ClientPlace<Target> {
  readonly vm?: string | undefined;
  readonly target: Target;
  /** Names the site in the history where there are several. */
  readonly recorder: Recorder;
  /** Prefix of the keys that only this place writes; empty for the first site of a single VM. */
  readonly prefix: string;
}

/** Places whose clients share keys. The keys can be read back at any of these places. */
export interface KeySpace<Target> {
  readonly places: readonly [ClientPlace<Target>, ...ClientPlace<Target>[]];
  /** The place of each client. */
  readonly members: readonly ClientPlace<Target>[];
  /** How many of the clients' keys should exist at once. */
  readonly keysMax: number;
}

const SITE_INDEX = { a: 0, b: 1 } as const satisfies Record<SiteName, number>;

/**
 * The switches through which clients reach the VM, one per site.
 * @throws HarnessError BAD_SCENARIO for a site that the topology does not have
 */
export function switchesOf(
  { sites = ["a"] }: Pick<WorkloadSpec, "sites">,
  { switches }: Topology,
): readonly string[] {
  return sites.map((site) => {
    const name = switches[SITE_INDEX[site]];
    if (name !== undefined) return name;
    const message = `there are no clients at site ${site}: it has no switch`;
    const hint = "Say `switches: two` in the topology, or leave the site out.";
    throw new HarnessError("BAD_SCENARIO", message, { hint });
  });
}

export function placesOf<Target>(
  targets: readonly SiteTarget<Target>[],
  recorder: Recorder,
): readonly ClientPlace<Target>[] {
  const firstSite = targets[0]?.site;
  const hasSites = targets.some(({ site }) => site !== firstSite);
  return targets.map(({ site, vm, target }) => ({
    vm,
    target,
    recorder: recorder.at({ ...(hasSites ? { site } : {}), ...(vm === undefined ? {} : { vm }) }),
    // Distinct keys let the history of several VMs be checked as a whole, too.
    prefix: (vm === undefined ? "" : `${vm}.`) + (site === firstSite ? "" : `${site}.`),
  }));
}

/** The longest period of the probe that resolves a short outage. */
const SHARED_PERIOD_MAX_MS = 20;

/** The VMs share the probe's rate, so that adding VMs does not multiply the load. */
export function sharedProbePeriodMs(periodMs: number, vms: number): number {
  return Math.max(periodMs, Math.min(periodMs * vms, SHARED_PERIOD_MAX_MS));
}

/** The place of each of `count` clients, round-robin. */
export function dealt<Where>(count: number, places: readonly Where[]): readonly Where[] {
  return Array.from({ length: count }, (_, index) => {
    const place = places[index % places.length];
    invariant(place !== undefined, "a workload has a place");
    return place;
  });
}

type Load = Pick<WorkloadSpec, "kind" | "clients" | "keys">;

/**
 * Divides the clients among the VMs, rounding up, and then among each VM's sites in turn.
 *
 * @param keysMax of all spaces of one VM together
 */
export function keySpacesOf<Target>(
  spec: Load,
  places: readonly ClientPlace<Target>[],
  keysMax: number,
): readonly KeySpace<Target>[] {
  const vms = [...new Set(places.map(({ vm }) => vm))];
  const clients = spec.kind === "reference" ? Math.ceil(spec.clients / vms.length) : 0;
  return vms.flatMap((vm) => {
    const own = places.filter((place) => place.vm === vm);
    const groups = spec.keys === "disjoint" ? own.map((place) => [place]) : [own];
    return groups.map((group): KeySpace<Target> => {
      const [first, ...rest] = group;
      invariant(first !== undefined, "a VM has a place");
      const members = dealt(clients, own).filter((place) => group.includes(place));
      return { places: [first, ...rest], members, keysMax: Math.ceil(keysMax / groups.length) };
    });
  });
}

/**
 * Each space has a load of its own, whose writes the totals of another would not count.
 * @throws HarnessError BAD_SCENARIO
 */
export function requireOneLoad(
  spaces: readonly (KeySpace<unknown> & { requests?: { isExclusive: boolean } | undefined })[],
): void {
  const vms = spaces.flatMap(({ requests, places }) =>
    requests?.isExclusive ? [places[0].vm] : [],
  );
  if (new Set(vms).size === vms.length) return;
  const why = "totals and overwritten values cannot be checked with disjoint keys";
  throw new HarnessError("BAD_SCENARIO", why, { hint: "Set clients.keys to shared." });
}

/** Checks that a plan fits the application around a protected compose service. */

import { planPorts } from "../../harness/guests/compose/plan/ports.ts";
import {
  APPLICATION_OPTIONS,
  applicationOf,
  applicationSiteOf,
  requireOrigin,
  servicesBeside,
} from "../../harness/guests/compose/project/application.ts";
import { type ComposeGuest, chooseMembers } from "../../harness/guests/compose/read/members.ts";
import { guestOf } from "../../harness/guests/registry.ts";
import type { Address } from "../../harness/rig/connection.ts";
import type { ClusterSpec } from "../../harness/rig/rig.ts";
import { CLUSTER_HOST } from "../../harness/workload/clients/http.ts";
import { originsOf, traitsOf } from "../../harness/workload/traits.ts";
import { sitesTakenBy } from "./lost-sites.ts";
import { flagToLeave } from "./sites.ts";

interface Planned {
  readonly topology: ClusterSpec;
  readonly steps?: readonly object[];
  readonly swarm?: boolean;
}

/** The workload's requests go through the whole stack of a protected service. */
export function startsApplication(workload: string, topology: ClusterSpec): boolean {
  return guestOf(topology).hasApplication === true && traitsOf(workload).replacesProbe;
}

/** Undefined unless the guest's compose file has been read. */
export function membersOf(topology: ClusterSpec): ComposeGuest | undefined {
  const { source } = guestOf(topology);
  return source && chooseMembers(source, topology.options);
}

/** The clients of a whole stack belong to no site, so they stand at one that the scenario spares. */
export function withSurvivingSite(
  workload: string,
  { topology, steps = [] }: Planned,
): ClusterSpec {
  const guest = startsApplication(workload, topology) ? membersOf(topology) : undefined;
  const { options = {} } = topology;
  const isChosen = (options["siteA"] ?? options["siteB"]) !== undefined;
  if (guest === undefined || isChosen || servicesBeside(guest).length > 0) return topology;
  if (!sitesTakenBy(steps, topology).some(({ site }) => site === "a")) return topology;
  return { ...topology, switches: "two", options: { ...options, siteB: "all" } };
}

/** @throws HarnessError BAD_SCENARIO if the guest's one address cannot offer the members' ports */
export function requireMemberPorts(workload: string, topology: ClusterSpec): void {
  const guest = membersOf(topology);
  if (guest === undefined || !startsApplication(workload, topology)) return;
  const { client = "" } = topology.options ?? {};
  planPorts(guest, String(client), originsOf(workload));
}

/**
 * A function that throws for a host that the application does not have. Undefined without one.
 * @throws HarnessError BAD_SCENARIO if the application cannot be started
 */
export function originCheckOf(
  workload: string,
  topology: ClusterSpec,
): ((origin: Address) => void) | undefined {
  const guest = membersOf(topology);
  if (guest === undefined || !startsApplication(workload, topology)) return undefined;
  const stack = applicationOf(guest);
  return (origin) => {
    if (origin.address !== CLUSTER_HOST) requireOrigin(stack, origin);
  };
}

export function problemOfApplication(
  workload: string,
  { topology, steps = [], swarm = false }: Planned,
): readonly [why: string, hint: string] | null {
  const guest = guestOf(topology);
  if (guest.hasApplication !== true) return null;
  if (!startsApplication(workload, topology)) {
    const given = Object.keys(APPLICATION_OPTIONS)
      .filter((name) => name !== "without" || (guest.source?.listed.length ?? 0) > 0)
      .find((name) => topology.options?.[name]);
    const why = `starts no application, so the option ${given} has no effect`;
    return given === undefined ? null : [why, "Add --workload ./requests.http."];
  }
  const site = applicationSiteOf(topology);
  if (!swarm && sitesTakenBy(steps, topology).some((taken) => taken.site === site)) {
    const why = `goes through the application at site ${site}, but this scenario takes that site away`;
    return [why, `Put the application at the other site: ${flagToLeave(site)}.`];
  }
  const chosen = membersOf(topology);
  return chosen === undefined || topology.linkDelayMs === 0 ? null : problemOfDistance(chosen);
}

function problemOfDistance(guest: ComposeGuest): readonly [why: string, hint: string] | null {
  for (const { name, settings } of guest.members) {
    const called = servicesBeside(guest).find((other) => other in settings.depends_on);
    if (called === undefined) continue;
    return [
      `cannot measure a distance: ${name} calls ${called}, and nothing would delay that`,
      `Protect ${called} too, with #${[...guest.listed, called].join(",")}, or leave the distance out.`,
    ];
  }
  return null;
}

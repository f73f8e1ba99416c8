/**
 * Handles the request `distance`, from the web console's slider. It changes the distance between a
 * running cluster's two sites by changing the link delays. The hosts keep their timeouts.
 */

import * as v from "valibot";
import { rttOfMiles } from "../../../harness/record/fibre.ts";
import type { Topology } from "../../../harness/rig/rig.ts";
import { assumedDistance, siteOf } from "../../../harness/rig/sites.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { vmsOfRig } from "../../../harness/vm/vm-view.ts";
import type { Distance } from "../../../reports/console/view.ts";
import { refusalOf } from "../../plan/sites.ts";
import type { LiveContext } from "./context.ts";
import { defineRequest } from "./request.ts";

export function hasTwoSites(topology: Topology): boolean {
  const sites = topology.hosts.map((host) => siteOf(host, topology));
  return sites.includes("a") && sites.includes("b");
}

/** Null unless the cluster has two sites. */
export function distanceNow({ rig, routeFactor, unit }: LiveContext): Distance | null {
  if (!hasTwoSites(rig.topology)) return null;
  const geography = rig.real.geography();
  const assumedRttMs = vmsOfRig(rig).length > 0 ? assumedDistance(geography).peer : null;
  return { rttMs: 2 * geography.linkDelayMs, routeFactor, assumedRttMs, unit };
}

export const distance = defineRequest(
  v.strictObject({ miles: v.pipe(v.number(), v.minValue(0)) }),
  (context, { miles }) => context.exclusive(() => move(context, miles)),
);

async function move(context: LiveContext, miles: number): Promise<void> {
  const { rig, routeFactor, unit } = context;
  const before = distanceNow(context);
  const rttMs = Number(rttOfMiles(miles, routeFactor).toFixed(3));
  const moved = {
    ...rig.real.geography(),
    linkDelayMs: rttMs / 2,
    assumedRtt: before?.assumedRttMs ?? undefined,
  };
  const refusal = before === null ? "the cluster has one site" : refusalOf(moved);
  if (refusal !== null) {
    const hint = "Start the cluster with --distance.";
    throw new HarnessError("BAD_SCENARIO", refusal, { hint });
  }
  rig.report("distance", { miles, rttMs, unit });
  await rig.real.move(moved);
}

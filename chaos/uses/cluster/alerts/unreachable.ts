/** Describes the processes of a live cluster that run but do not reply. */

import { networkOf, serviceOf } from "../../../../harness/bed/compose/layout.ts";
import { type BedName, usesContainers } from "../../../../harness/record/beds.ts";
import type { Unreachable } from "../../../../harness/rig/system.ts";
import type { ClusterAlert } from "../control/control.ts";

export function lastReportOf({ silentMs }: Unreachable): string {
  return silentMs === null ? "no report yet" : `last report ${Math.round(silentMs / 1_000)} s ago`;
}

export function unreachableAlert(
  node: Unreachable,
  bed: BedName,
  project = "<project>",
): ClusterAlert {
  const { name } = node;
  const hint = usesContainers(bed)
    ? `If its container is disconnected, run \`docker network connect ${project}_${networkOf(name)} ${project}-${serviceOf(name)}-1\`.`
    : `It is stalled or hangs. See \`faultline logs ${name}\`.`;
  return { code: "unreachable", details: [`${name} does not reply: ${lastReportOf(node)}`], hint };
}

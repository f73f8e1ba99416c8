/** Moves the VM between a pool (Level 1) and a pair, by restarting the cluster on its data. */
import * as v from "valibot";
import { HarnessError } from "../../harness/support/errors.ts";
import { clusterLevelSchema } from "../plan/system.ts";
import type { LiveContext } from "./context.ts";
import { defineRequest } from "./request.ts";
import { statusOf } from "./status.ts";

/** Answers at once. The cluster then stops, and comes back under the same name and addresses. */
export const restartAtLevel = defineRequest(
  v.strictObject({ level: clusterLevelSchema }),
  (context, { level }) =>
    context.exclusive(async () => {
      const [why, hint] = obstacleOf(context, level) ?? [];
      if (hint !== undefined)
        throw new HarnessError("BAD_SCENARIO", `cannot change to Level ${level}: ${why}`, { hint });
      context.planRestart?.(level);
      context.stop();
      return null;
    }),
);

function obstacleOf(context: LiveContext, level: number): readonly [string, string] | null {
  const { vms = [], faults, dr } = statusOf(context);
  if (dr !== undefined)
    return ["a pool cannot have a recovery site", "Use a cluster without --dr."];
  if ((level === 1) === (context.level === 1))
    return ["it needs no restart", `Run \`faultline level vm1 ${level}\`.`];
  if (context.planRestart === undefined) {
    return [
      "this cluster cannot restart itself",
      "Use a cluster that faultline up started outside Docker.",
    ];
  }
  if (vms.length > 1)
    return [
      "a cluster is either a pool or a pair, and this one has other VMs",
      "Use a cluster with one VM.",
    ];
  if (vms[0]?.level === null)
    return ["the VM is unprotected", "Run `faultline protect vm1` first."];
  const isHealthy = context.rig.isRedundant() && faults.every(({ state }) => state !== "active");
  return isHealthy
    ? null
    : ["the cluster is degraded", "Run `faultline heal`, and wait until all hosts are back."];
}

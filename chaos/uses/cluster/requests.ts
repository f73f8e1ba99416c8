/**
 * Every request that a cluster from `faultline up` serves, by name. The CLI and the web console
 * both send them.
 */
import * as v from "valibot";
import { usesContainers } from "../../../harness/record/beds.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { clusterLevelSchema } from "../../plan/system.ts";
import { checkDisks } from "../../run/compare-disks.ts";
import type { LiveContext } from "./context.ts";
import { distance } from "./distance.ts";
import { healExits } from "./exits.ts";
import { operator } from "./operator.ts";
import { defineRequest, NO_ARGS, STEP_FIELDS } from "./request.ts";
import { statusOf } from "./status.ts";

/**
 * Moves the VM between a shared-storage pool (Level 1) and a mirrored pair. Answers at once. The
 * cluster then stops, and comes back with its data under the same name and addresses.
 */
const restartAtLevel = defineRequest(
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

export const REQUESTS = {
  status: defineRequest(NO_ARGS, statusOf),
  /** Without `forMs` the fault lasts until it is healed. */
  fault: defineRequest(
    v.strictObject({ fields: STEP_FIELDS, forMs: v.nullable(v.number()) }),
    (context, { fields, forMs }) => context.exclusive(() => context.faults.inject(fields, forMs)),
  ),
  /** Without `id` all faults are healed, and processes that have exited are started. */
  heal: defineRequest(v.strictObject({ id: v.nullable(v.number()) }), (context, { id }) =>
    context.exclusive(async () => [
      ...(await context.faults.heal(id)),
      ...(id === null ? await healExits(context.rig) : []),
    ]),
  ),
  operator,
  "restart-at-level": restartAtLevel,
  distance,
  console: defineRequest(NO_ARGS, ({ consoleUrl }) => consoleUrl),
  audit: defineRequest(NO_ARGS, (context) => context.exclusive(() => audit(context))),
  down: defineRequest(NO_ARGS, down),
};

export type Op = keyof typeof REQUESTS;
export type ArgsOf<Name extends Op> = v.InferInput<(typeof REQUESTS)[Name]["args"]>;
export type AnswerOf<Name extends Op> = Awaited<ReturnType<(typeof REQUESTS)[Name]["handle"]>>;

async function audit({ rig, incidents }: LiveContext): ReturnType<typeof checkDisks> {
  const [silent] = rig.unreachable?.() ?? [];
  if (silent !== undefined) {
    const hint = "An audit must pause every process. `faultline status` shows what to do.";
    throw new HarnessError("BAD_SCENARIO", `${silent.name} is unreachable`, { hint });
  }
  return incidents.duringAudit(() => checkDisks(rig));
}

function down(context: LiveContext): null {
  if (usesContainers(context.rig.bed)) {
    const hint = "Run `docker compose down`.";
    throw new HarnessError("BAD_SCENARIO", "Docker Compose manages this cluster", { hint });
  }
  context.stop();
  return null;
}

/**
 * Validates a job that a `faultline worker` takes from the queue. A job is untrusted data from the
 * network. It may select the systems that the worker was started with and whatever is built in, but
 * must never make the worker load a file or call a URL.
 */
import * as v from "valibot";
import { isSimulated } from "../../../harness/record/beds.ts";
import { isModulePath } from "../../../harness/support/user-module.ts";
import { requireFittingWorkload } from "../../plan/load.ts";
import { completePlan, type Plan } from "../../plan/plan.ts";
import { parseSystem } from "../../plan/system.ts";
import { keyOf, laneOfProfile } from "./lanes.ts";
import { jobSchema, planJobSchema } from "./messages.ts";

/** A worker's systems by key. The values are what `loadSystem` returned. */
export type OwnSystems = ReadonlyMap<string, string>;

export type Admitted =
  | { readonly kind: "range"; readonly job: v.InferOutput<typeof jobSchema> }
  | {
      readonly kind: "plan";
      readonly plan: Plan;
      readonly commit: string;
      readonly isReal: boolean;
    };

/** The file or URL that a plan needs besides its system; undefined if there is none. */
export function fileNamedBy({ topology, workload }: Plan): string | undefined {
  return [topology.guest, workload.name, workload.spec.workload].find(
    (name) => name !== undefined && isModulePath(name),
  );
}

/** @throws Error for a job that this worker must not run */
export function admit(data: unknown, systems: OwnSystems): Admitted {
  if (!v.is(v.object({ plan: v.looseObject({}) }), data)) {
    const job = v.parse(jobSchema, data);
    ownSystem(laneOfProfile(job.profile).system, systems);
    return { kind: "range", job };
  }
  const { plan: sent, commit } = v.parse(planJobSchema, data);
  const given = completePlan(sent);
  const file = fileNamedBy(given);
  if (file !== undefined) throw new Error(`a job cannot name the file or URL ${file}`);
  const key = given.topology.system;
  const system = ownSystem(key ?? keyOf(undefined), systems);
  // Options reach the servers' command lines and configuration files.
  const choice = parseSystem({ ...given.topology, system });
  const plan = { ...given, topology: { ...given.topology, ...choice } };
  requireFittingWorkload(plan);
  return { kind: "plan", plan, commit, isReal: !isSimulated(plan.bed) };
}

function ownSystem(key: string, systems: OwnSystems): string {
  const system = systems.get(key);
  if (system !== undefined) return system;
  throw new Error(`this worker runs ${[...systems.keys()].join(", ")}, not ${key}`);
}

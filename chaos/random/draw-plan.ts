/**
 * Builds the random plan (`swarm/<profile>`) for a seed on the default system, the pair of hosts.
 * The system generates the faults. `planSwarm` supplies the workload and completes the plan. A
 * profile names the kinds of fault to choose from.
 */
import { RECORD_SCHEMA } from "../../harness/record/types.ts";
import { PROFILES, type ProfileName } from "../../harness/rig/profiles.ts";
import { systemOf } from "../../harness/systems/registry.ts";
import { type BedName, VOLUME_BLOCKS } from "../plan/choices.ts";
import { completePlan, type Plan } from "../plan/plan.ts";
import type { Protection } from "../plan/steps.ts";
import { workloadFor } from "../plan/workloads.ts";

export interface SwarmOptions {
  readonly seed: number;
  readonly bed: BedName;
  /** A seed gives the same faults at both levels; Level 3 adds operator commands. Default 2. */
  readonly level?: Protection;
}

/** The profile for a name like `swarm/network`, or null if there is none. */
export function profileNamed(name: string): ProfileName | null {
  return PROFILES.find((profile) => name === `swarm/${profile}`) ?? null;
}

/** Equal arguments give equal plans. */
export function planSwarm(profile: ProfileName, options: SwarmOptions): Plan {
  const { seed, bed, level = 2 } = options;
  const drawn = systemOf({}).random?.plan?.({
    profile,
    seed,
    level,
    volumeBlocks: VOLUME_BLOCKS,
    loadFor: (name, clients) => workloadFor(name, { bed, seed, clients, swarm: true }),
  });
  const scenario = `swarm/${profile}`;
  return completePlan({ schema: RECORD_SCHEMA, scenario, level, seed, bed, swarm: true, ...drawn });
}

/** Applies the settings of a run to a plan that exists already. Its faults stay the same. */
import { guestOf } from "../../harness/systems/vm/guests/registry.ts";
import { withLoad } from "./load.ts";
import { completePlan, type Plan, sharedByVms } from "./plan.ts";
import { fieldsOf, type RunSettings } from "./settings.ts";
import { parseGuest } from "./system.ts";
import { MEMORY_PAGES, withGuestDefaults } from "./topology.ts";
import { workloadFor } from "./workloads.ts";

const VOLUME_BLOCKS_MIN = 768;

/** @throws HarnessError BAD_SCENARIO if the guest or the load does not fit the random plan */
export function applyToRandomPlan(drawn: Plan, settings: RunSettings): Plan {
  const plan = withWorkload(withGuest(drawn, settings.guest), settings.workload);
  return withLoad(plan, fieldsOf(settings, "load"));
}

/** A flag overrides the same gate of a stored plan. */
export function applyGates(plan: Plan, settings: RunSettings): Plan {
  const gates = fieldsOf(settings, "gate");
  return Object.keys(gates).length === 0 ? plan : { ...plan, gates: { ...plan.gates, ...gates } };
}

function withGuest(plan: Plan, guest: string | undefined): Plan {
  const choice = parseGuest({ system: plan.topology.system, guest });
  if (choice.guest === undefined) return plan;
  // Only the default guest is known to fit in less than the default memory, or in a tiny volume.
  const memoryPages = Math.max(plan.topology.memoryPages, MEMORY_PAGES);
  const volumeBlocks =
    guestOf(choice).defaults?.volumeBlocks ??
    Math.max(plan.topology.volumeBlocks, VOLUME_BLOCKS_MIN);
  const topology = withGuestDefaults(
    { ...plan.topology, ...choice, memoryPages, volumeBlocks },
    choice,
  );
  guestOf(topology).validate?.(topology);
  return { ...plan, topology };
}

function withWorkload(plan: Plan, name: string | undefined): Plan {
  if (name === undefined) return plan;
  const { bed, seed, swarm, topology } = plan;
  const { sites, keys, warmUpMs, calmMs } = plan.workload.spec;
  const load = workloadFor(name, { ...topology, bed, seed, swarm, clients: { sites, keys } });
  const spec = { ...load.spec, warmUpMs, calmMs };
  const { afterServiceMs } = plan.workload;
  const workload = sharedByVms({ ...load, name, spec, afterServiceMs }, topology);
  return completePlan({ ...plan, workload });
}

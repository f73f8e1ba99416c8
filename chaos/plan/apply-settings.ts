/**
 * Applies command-line settings to a scenario, or to a plan (a scenario with its seed applied),
 * without changing its faults. The guest is the program that the VM runs, and a gate is a limit
 * such as `--max-downtime`.
 */

import { isNative } from "../../harness/guests/guest.ts";
import { guestAtLevel, guestOf } from "../../harness/guests/registry.ts";
import { requireFeatures } from "../../harness/guests/support.ts";
import { isSimulated } from "../../harness/record/beds.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { bedsOf, systemOf } from "../../harness/systems/registry.ts";
import { limitFor } from "./expectations-schema.ts";
import { withLoad } from "./load.ts";
import { completePlan, type Plan, sharedByVms } from "./plan.ts";
import { refusalsOf, type Scenario } from "./scenario.ts";
import { fieldsOf, type RunSettings } from "./settings.ts";
import { defaultChecks, parseGuest, parseSystem, type SystemChoice } from "./system.ts";
import { clusterSpec, MEMORY_PAGES, withGuestDefaults } from "./topology.ts";
import { workloadFor } from "./workloads.ts";

const VOLUME_BLOCKS_MIN = 768;
/** A pass of a random plan's scrub over about 900 MB. */
const NATIVE_SCRUB_MS = 120_000;

/** @throws HarnessError BAD_SCENARIO if the guest or the load does not fit the random plan */
export function applyToRandomPlan(drawn: Plan, settings: RunSettings): Plan {
  const plan = withWorkload(withGuest(drawn, settings), settings.workload);
  return withLoad(plan, fieldsOf(settings, "load"));
}

/**
 * A flag overrides the same gate of a stored plan, or its deadline.
 * @throws HarnessError BAD_SCENARIO for a limit on divergence where there is no mirrored disk
 */
export function applyGates(given: Plan, settings: RunSettings): Plan {
  if (settings.maxDivergence !== undefined && systemOf(given.topology).vms === undefined) {
    throw new HarnessError("BAD_SCENARIO", "--max-divergence needs the pair's mirrored disks", {
      hint: "Leave it out: the copies of other systems are compared only at the end of a run.",
    });
  }
  const { deadline: deadlineMs } = settings;
  const plan = deadlineMs === undefined ? given : { ...given, deadlineMs, isDeadlineGiven: true };
  const gates = fieldsOf(settings, "gate");
  return Object.keys(gates).length === 0 ? plan : { ...plan, gates: { ...plan.gates, ...gates } };
}

/**
 * On a real bed, `--max-downtime` replaces the limit of a built-in scenario, which was not chosen
 * for the user's machine. A scenario that is exempt from the flag keeps its limit.
 */
export function withoutBuiltInLimit(plan: Plan): Plan {
  const { bed, gates, expect } = plan;
  if (isSimulated(bed) || gates?.maxDowntimeMs === undefined || expect.intendedOutage !== undefined)
    return plan;
  const untimed = (given: Plan["expect"]): Plan["expect"] => {
    const { interruptionMaxMs: _limit, ...others } = given;
    return given.intendedOutage === undefined ? others : given;
  };
  const vms = Object.entries(expect.vms ?? {}).map(([vm, own]) => [vm, untimed(own)] as const);
  const ofVms = vms.length === 0 ? {} : { vms: Object.fromEntries(vms) };
  return { ...plan, expect: { ...untimed(expect), ...ofVms } };
}

function withGuest(plan: Plan, { guest, option }: RunSettings): Plan {
  const choice = parseGuest({ system: plan.topology.system, guest });
  if (choice.guest === undefined) return plan;
  // Only the default guest is known to fit in less than the default memory, or in a tiny volume.
  const memoryPages = Math.max(plan.topology.memoryPages, MEMORY_PAGES);
  const volumeBlocks =
    guestOf(choice).defaults?.volumeBlocks ??
    Math.max(plan.topology.volumeBlocks, VOLUME_BLOCKS_MIN);
  const options = { ...plan.topology.options, ...option };
  const configured = parseSystem({ ...plan.topology, ...choice, options });
  const topology = withGuestDefaults(
    { ...plan.topology, ...configured, memoryPages, volumeBlocks },
    { ...choice, level: plan.topology.level },
  );
  const definition = guestOf(topology);
  requireFeatures(definition, topology);
  definition.validate?.(topology);
  return isNative(definition) ? atNativePace({ ...plan, topology }) : { ...plan, topology };
}

/** A random plan's times suit the default guest, with its small volume and its cheap client. */
function atNativePace(plan: Plan): Plan {
  const { workload, topology } = plan;
  const { probePeriodMs = workload.probePeriodMs, clientTimeoutMs } = guestAtLevel(topology);
  const spec = {
    ...workload.spec,
    thinkMs: Math.max(workload.spec.thinkMs, guestAtLevel(topology).thinkMs ?? 0),
    ...(clientTimeoutMs !== undefined && { timeoutMs: clientTimeoutMs }),
  };
  const steps = plan.steps.map((step) => {
    const isScrubbed =
      "fault" in step && step.fault === "rot-disk" && "restart" in step && step.restart === false;
    return isScrubbed ? { ...step, repairWithinMs: NATIVE_SCRUB_MS } : step;
  });
  return { ...plan, steps, workload: { ...workload, spec, probePeriodMs } };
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

/**
 * Moves a scenario to the system of `--system`. Unless a user's file lists its checks, the scenario
 * gets those that the system supports.
 * @throws HarnessError BAD_SCENARIO naming what the system cannot do
 */
export function onSystem(scenario: Scenario, choice: SystemChoice, isBuiltIn: boolean): Scenario {
  const { system = scenario.system } = choice;
  const target = systemOf({ system });
  if (target === systemOf(scenario))
    return { ...scenario, options: { ...scenario.options, ...choice.options } };
  const hint = "The scenarios any/* run against every system.";
  if (scenario.system !== undefined) {
    throw new HarnessError("BAD_SCENARIO", `it is written for ${scenario.system}`, { hint });
  }
  const checks = scenario.listsChecks && !isBuiltIn ? scenario.checks : defaultChecks(target);
  const moved = { ...scenario, ...choice, checks, beds: bedsOf(target) };
  const refusals = new Set(refusalsOf(moved).map(({ why }) => why));
  if (refusals.size === 0) return moved;
  throw new HarnessError("BAD_SCENARIO", [...refusals].join("; "), { hint });
}

/**
 * @throws HarnessError BAD_SCENARIO if the scenario names another guest, or this one cannot run it
 */
export function onGuest(scenario: Scenario, guest: string | undefined): Scenario {
  if (guest === undefined) return scenario;
  const hint = "See docs/guides/guests.md.";
  if (scenario.guest !== undefined && guestOf(scenario) !== guestOf({ guest })) {
    throw new HarnessError("BAD_SCENARIO", `it is written for the guest ${scenario.guest}`, {
      hint,
    });
  }
  const moved = { ...scenario, guest };
  requireFeatures(guestOf(moved), { ...scenario, ...scenario.topology });
  // The refusals of a service's options have hints of their own.
  if (guestOf(moved).hasApplication === true) clusterSpec(moved.topology, { ...moved, seed: 0 });
  const refusals = new Set(refusalsOf(moved).map(({ why }) => why));
  if (refusals.size === 0) return moved;
  throw new HarnessError("BAD_SCENARIO", [...refusals].join("; "), { hint });
}

/**
 * A built-in scenario's downtime limit allows neither for a native guest's own recovery nor for its
 * longer failure timeout. The plan records the limit that is left out, and the result names it.
 * Every other expectation applies as written.
 */
export function withoutNativeLimit(plan: Plan): Plan {
  const { interruptionMaxMs, ...expect } = plan.expect;
  const omittedLimitMs = limitFor(interruptionMaxMs, plan.bed);
  if (omittedLimitMs === undefined || !isNative(guestOf(plan.topology))) return plan;
  return { ...plan, expect, omittedLimitMs };
}

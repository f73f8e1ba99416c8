/**
 * Applies command-line settings to a scenario, or to a plan (a scenario with its seed applied),
 * without changing its faults. The guest is the program that the VM runs, and a gate is a limit
 * such as `--max-downtime`.
 */

import { isSimulated } from "../../harness/record/beds.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { bedsOf, systemOf } from "../../harness/systems/registry.ts";
import { guestOf } from "../../harness/systems/vm/guests/registry.ts";
import { withLoad } from "./load.ts";
import { completePlan, type Plan, sharedByVms } from "./plan.ts";
import { refusalsOf, type Scenario } from "./scenario.ts";
import { fieldsOf, type RunSettings } from "./settings.ts";
import { defaultChecks, parseGuest, type SystemChoice } from "./system.ts";
import { MEMORY_PAGES, withGuestDefaults } from "./topology.ts";
import { workloadFor } from "./workloads.ts";

const VOLUME_BLOCKS_MIN = 768;

/** @throws HarnessError BAD_SCENARIO if the guest or the load does not fit the random plan */
export function applyToRandomPlan(drawn: Plan, settings: RunSettings): Plan {
  const plan = withWorkload(withGuest(drawn, settings.guest), settings.workload);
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
  const plan = { ...given, deadlineMs: settings.deadline ?? given.deadlineMs };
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
export function onGuest(
  scenario: Scenario,
  guest: string | undefined,
  isBuiltIn: boolean,
): Scenario {
  if (guest === undefined) return scenario;
  const hint = "See docs/guides/guests.md.";
  if (scenario.guest !== undefined && guestOf(scenario) !== guestOf({ guest })) {
    throw new HarnessError("BAD_SCENARIO", `it is written for the guest ${scenario.guest}`, {
      hint,
    });
  }
  const isAdapted = isBuiltIn && guestOf({ guest }).program !== undefined;
  const moved = { ...scenario, guest, expect: isAdapted ? ofNative(scenario) : scenario.expect };
  const refusals = new Set(refusalsOf(moved).map(({ why }) => why));
  if (refusals.size === 0) return moved;
  throw new HarnessError("BAD_SCENARIO", [...refusals].join("; "), { hint });
}

/**
 * Adapts a built-in scenario's expectations to a native guest: an ordinary program, such as
 * PostgreSQL, in place of a WebAssembly module. The downtime limit is dropped, because it leaves no
 * time for the program's own recovery. If the active host loses its disk or LAN, such a program is
 * rebooted on the peer, not moved live.
 */
function ofNative({ expect, steps }: Scenario): Scenario["expect"] {
  const { interruptionMaxMs: _limit, ...untimed } = expect;
  const isMoved = steps.some(
    (step) =>
      "fault" in step &&
      "on" in step &&
      step.on === "active" &&
      (step.fault === "break-disk" || ("channels" in step && String(step.channels) === "lan")),
  );
  if (!isMoved) return untimed;
  const { resets: _resets, unserved: _unserved, ...rest } = untimed;
  return { ...rest, boots: 1 };
}

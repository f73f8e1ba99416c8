/**
 * Expands a plan of one fault into a series of failovers (`--failovers`). The result is an ordinary
 * plan, whose later steps wait for the trigger `recovered` (chaos/run/steps/series.ts).
 */
import type { ClusterSpec } from "../../harness/rig/rig.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { systemOf } from "../../harness/systems/registry.ts";
import { vmsOf } from "../../harness/vm/vms.ts";
import { forkRandom } from "../../harness/workload/random/forked-random.ts";
import { sitesTakenBy } from "./lost-sites.ts";
import { isFaultStep, type OperatorStep, type PlanStep } from "./steps.ts";

/** A random pause keeps the faults out of step with the timers that an application starts at boot. */
const PAUSE_MAX_MS = 500;

interface Planned {
  readonly seed: number;
  readonly topology: ClusterSpec;
  readonly steps: readonly PlanStep[];
  readonly waitAfterMs?: number;
  readonly checks: readonly string[];
  readonly swarm: boolean;
  readonly failovers?: number;
}

/**
 * Returns the same plan without a count. A plan that is a series already gets the new count.
 * @throws HarnessError BAD_SCENARIO with the reason why the fault cannot be repeated
 */
export function withFailovers<Plan extends Planned>(plan: Plan, count: number | undefined): Plan {
  if (count === undefined) return plan;
  const [fault] = plan.steps;
  const why = fault === undefined ? "it has no fault" : obstacleTo(fault, plan);
  if (fault === undefined || why !== null) {
    throw new HarnessError("BAD_SCENARIO", `its fault cannot be repeated as failovers: ${why}`, {
      hint: "Use a scenario of one fault, such as level2/kill-active, or repeat this one with --runs.",
    });
  }
  const further = Array.from({ length: count - 1 }, (_, index) => roundOf(fault, index + 2, plan));
  return { ...plan, failovers: count, steps: [fault, ...further.flat()] };
}

function obstacleTo(fault: PlanStep, plan: Planned): string | null {
  const { steps, swarm, checks, topology } = plan;
  if (swarm) return "it is a random plan";
  if (steps.length > 1 && plan.failovers === undefined) return `it has ${steps.length} steps`;
  if (!isFaultStep(fault)) return `${fault.operator} is an operator's command`;
  if (fault.when !== null && fault.when.after !== "calm")
    return `it waits for "${fault.when.after}"`;
  if (checks.includes("split-brain"))
    return "it leaves a split brain, which only an operator can resolve";
  const { vms, capabilities, name } = systemOf(topology);
  if (vms !== undefined && !capabilities.includes("pair") && fixedHostOf(fault, topology) !== null)
    return `${name} cannot move a VM back to host ${fault.on}; write \`on: active\``;
  return null;
}

/** The steps of failover `number`, from 2. */
function roundOf(fault: PlanStep, number: number, plan: Planned): readonly PlanStep[] {
  const plusMs = forkRandom(plan.seed, `plan/failover ${number}`).below(PAUSE_MAX_MS + 1);
  const { waitBeforeMs: leadingMs = 0, ...again } = fault;
  // The others stay random, since they find what is never flushed.
  const aim = number % 2 === 0 && { isAimed: true as const };
  const steps: PlanStep[] = [
    ...movesBack(fault, plan.topology),
    { ...again, ...aim, atMs: null, when: { after: "recovered", plusMs } },
  ];
  const waitBeforeMs = (plan.waitAfterMs ?? 0) + leadingMs;
  return steps.map((step, index) =>
    index === 0 && waitBeforeMs > 0 ? { ...step, waitBeforeMs } : step,
  );
}

/**
 * The host that each repetition must hit, or null if the fault follows a role. A site is fixed even
 * then, because the clients and the application stand at the other one.
 */
function fixedHostOf(fault: PlanStep, spec: ClusterSpec): string | null {
  const { hosts } = systemOf(spec).topology(spec);
  const [taken] = sitesTakenBy([fault], spec);
  const named = taken?.site ?? String(fault.on).replace(/^site-/, "");
  return hosts.includes(named) ? named : null;
}

/** A fault on a fixed host is the same test only if that host has its VMs again. */
function movesBack(fault: PlanStep, spec: ClusterSpec): readonly OperatorStep[] {
  const system = systemOf(spec);
  const home = system.capabilities.includes("pair") ? fixedHostOf(fault, spec) : null;
  const { hosts, vms } = system.topology(spec);
  return vmsOf(spec)
    .filter(({ preferred, startsUnprotected }) => preferred === home && !startsUnprotected)
    .map(({ vm, level }) => ({
      atMs: null,
      when: { after: "recovered", plusMs: 0 },
      operator: level === 3 ? "migrate" : "switch-over",
      on: hosts.find((host) => host !== home) ?? "active",
      damaged: false,
      ...(vms !== undefined && { vm }),
    }));
}

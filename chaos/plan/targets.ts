/**
 * Checks, before anything starts, that the hosts, links and VMs that a scenario's steps target will
 * exist. `missingTargets` lists those that will not. It resolves names with the same code as a run.
 */

import type { ClusterSpec, Topology } from "../../harness/rig/rig.ts";
import { nodesOf, resolveTarget } from "../../harness/rig/targets.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { systemOf } from "../../harness/systems/registry.ts";
import { faultsOf } from "../faults/custom.ts";
import { type AnyFault, faultOf } from "../faults/registry.ts";
import { resolvePromoted } from "../faults/site-faults.ts";
import { type Places, resolveHost } from "../faults/target.ts";
import { checkVmTarget, scopeOfCommand } from "../faults/vm-target.ts";
import { isAction, type ScenarioStep, type WaitStep } from "./steps.ts";

export interface MissingTarget {
  /** Index of the step. */
  readonly step: number;
  readonly field: string;
  readonly why: string;
}

/**
 * The largest cluster. A random plan (`swarm`) is checked against it, because such a plan skips the
 * steps whose target its own cluster lacks.
 */
const WHOLE = { quorum: "two", switches: "two" } as const;

export function missingTargets(scenario: {
  readonly steps: readonly (ScenarioStep | WaitStep)[];
  readonly topology: ClusterSpec;
  readonly swarm: boolean;
}): readonly MissingTarget[] {
  const { steps, topology, swarm } = scenario;
  const places = placesOf({
    ...systemOf(topology).topology(swarm ? { ...topology, ...WHOLE } : topology),
    quorumSite: topology.quorumSite,
  });
  const faults = faultsOf(topology);
  return steps.flatMap((step, index) =>
    (isAction<ScenarioStep>(step) ? lookups(step, faults) : []).flatMap(
      ({ field, look }): readonly MissingTarget[] => {
        const why = mistakeOf(() => look(places));
        return why === null ? [] : [{ step: index, field, why }];
      },
    ),
  );
}

interface Lookup {
  readonly field: MissingTarget["field"];
  readonly look: (places: Places) => unknown;
}

function lookups(step: ScenarioStep, faults: readonly AnyFault[]): readonly Lookup[] {
  const scope = "operator" in step ? scopeOfCommand(step.operator) : faultOf(step.fault, faults);
  if (scope === undefined) return [];
  const vm: Lookup = {
    field: "vm",
    look: (places) => checkVmTarget(scope, step.vm, places.topology),
  };
  if ("fault" in step) {
    const own = Object.entries(faultOf(step.fault, faults)?.targets ?? {});
    return [
      ...own.map(
        ([field, resolve]): Lookup => ({ field, look: (places) => resolve(step, places) }),
      ),
      vm,
    ];
  }
  if (step.operator.startsWith("dr-")) {
    return [{ field: "on", look: (places) => resolvePromoted(step.operator, step.on, places) }, vm];
  }
  const host = (field: string, on: string): Lookup => {
    return { field, look: (places) => resolveHost(on, places) };
  };
  return [host("on", step.on), ...(step.keep === undefined ? [] : [host("keep", step.keep)]), vm];
}

/** The active host is known only at run time, so any host stands in for it here. */
function placesOf(topology: Topology): Places {
  const [active = ""] = topology.hosts;
  const names = nodesOf(topology);
  const named = (name: string): string => {
    // These refer to the target of an earlier step.
    if (name === "same" || name === "other") return active;
    if (names.includes(name)) return name;
    const known = `use ${names.join(", ")}, or a word like "active"`;
    throw new HarnessError("BAD_SCENARIO", `there is no process "${name}": ${known}`, {
      hint: "Compare the step with docs/reference/scenarios.md.",
    });
  };
  const random = { below: () => 0 };
  const resolve = (on: string): string => resolveTarget(on, { topology, active, random, named });
  return { topology, resolve };
}

/** The message with which `look` refuses a scenario, or null. */
export function mistakeOf(look: () => unknown): string | null {
  try {
    look();
    return null;
  } catch (error: unknown) {
    if (error instanceof HarnessError && error.code === "BAD_SCENARIO") return error.message;
    throw error;
  }
}

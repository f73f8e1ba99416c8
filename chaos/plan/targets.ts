/**
 * Checks, before anything starts, that the targets of a scenario's steps will exist. It uses the
 * same resolvers as a run.
 */

import type { ClusterSpec, Topology } from "../../harness/rig/rig.ts";
import { nodesOf, resolveTarget } from "../../harness/rig/targets.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { systemOf } from "../../harness/systems/registry.ts";
import { resolveLinks } from "../faults/link-target.ts";
import { requireRecoverySite, resolvePromoted } from "../faults/lose-site.ts";
import { resolveSite } from "../faults/site-faults.ts";
import { type Places, resolveAnyHost, resolveHost, resolveService } from "../faults/target.ts";
import { checkVmTarget } from "../faults/vm-target.ts";
import type { ScenarioStep } from "./steps.ts";

export interface MissingTarget {
  /** Index of the step. */
  readonly step: number;
  readonly field: "on" | "keep" | "first" | "vm";
  readonly why: string;
}

/** The largest cluster. A random plan skips steps whose target its own cluster lacks. */
const WHOLE = { quorum: "two", switches: "two" } as const;

export function missingTargets(scenario: {
  readonly steps: readonly ScenarioStep[];
  readonly topology: ClusterSpec;
  readonly swarm: boolean;
}): readonly MissingTarget[] {
  const { steps, topology, swarm } = scenario;
  const places = placesOf({
    ...systemOf(topology).topology(swarm ? { ...topology, ...WHOLE } : topology),
    quorumSite: topology.quorumSite,
  });
  const { operators = [] } = systemOf(topology);
  const isOwnCommand = (step: ScenarioStep): boolean =>
    "operator" in step && operators.includes(step.operator);
  return steps.flatMap((step, index) =>
    (isOwnCommand(step) ? [] : [...lookups(step), vmLookup(step)]).flatMap(
      ({ field, look }): readonly MissingTarget[] => {
        const why = mistakeOf(() => look(places));
        return why === null ? [] : [{ step: index, field, why }];
      },
    ),
  );
}

const ON_ANY_HOST = ["kill-host", "restart-host", "pause-host", "isolate-host"];

interface Lookup {
  readonly field: MissingTarget["field"];
  readonly look: (places: Places) => unknown;
}

function vmLookup(step: ScenarioStep): Lookup {
  const name = "operator" in step ? step.operator : step.fault;
  return { field: "vm", look: ({ topology }) => checkVmTarget(name, step.vm, topology) };
}

function lookups(step: ScenarioStep): readonly Lookup[] {
  const host = (field: Lookup["field"], on: string): Lookup => {
    return { field, look: (places) => resolveHost(on, places) };
  };
  if ("operator" in step) {
    if (step.operator.startsWith("dr-"))
      return [{ field: "on", look: (places) => resolvePromoted(step.operator, step.on, places) }];
    return [host("on", step.on), ...(step.keep === undefined ? [] : [host("keep", step.keep)])];
  }
  if (step.fault === "lose-site") return [{ field: "on", look: requireRecoverySite }];
  if (step.fault === "cut-power") return [host("first", step.first)];
  if (step.fault === "kill-quorum" || step.fault === "restore-quorum") {
    return [{ field: "on", look: (places) => resolveService(step.on, places) }];
  }
  if (step.fault === "kill-storage") return [{ field: "on", look: (it) => it.resolve(step.on) }];
  if (step.fault === "isolate-site" || step.fault === "cut-site-power") {
    return [{ field: "on", look: (places) => resolveSite(step.on, places) }];
  }
  if (step.fault === "refuse-link" || step.fault === "flap-link") {
    return [{ field: "on", look: (places) => resolveLinks({ ...step, way: "both" }, places) }];
  }
  if ("channels" in step || "way" in step) {
    return [{ field: "on", look: (places) => resolveLinks(step, places) }];
  }
  const resolve = ON_ANY_HOST.includes(step.fault) ? resolveAnyHost : resolveHost;
  return [{ field: "on", look: (places) => resolve(step.on, places) }];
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

/**
 * Validates a scenario's `system`, `options` and `guest` (the program that the VM runs), and
 * refuses the steps and checks that the system cannot support. The default system is the pair: two
 * hosts that mirror a VM. The pool is several hosts that restart VMs from shared storage.
 */

import * as v from "valibot";
import { CHECKERS, checkerOf } from "../../harness/check/registry.ts";
import { programOf } from "../../harness/guests/guest.ts";
import {
  type GuestChoice,
  guestAtLevel,
  guestOf,
  type LevelChoice,
  requireGuestLoaded,
} from "../../harness/guests/registry.ts";
import type { SystemDefinition } from "../../harness/rig/definition.ts";
import { CAPABILITIES, type Capability, type ClusterSpec } from "../../harness/rig/rig.ts";
import { optionSchemasOf } from "../../harness/servers/adapter/definition.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { hostedGuestOf, requireLoaded, systemOf } from "../../harness/systems/registry.ts";
import { faultOf } from "../faults/registry.ts";
import type { Expectations } from "./expectations-schema.ts";
import { parseOptions } from "./problems.ts";
import type { PlanStep, Protection, ScenarioStep } from "./steps.ts";

export const systemEntries = {
  system: v.optional(v.pipe(v.string(), v.minLength(1))),
  options: v.optional(v.record(v.string(), v.unknown())),
  guest: v.optional(v.pipe(v.string(), v.minLength(1))),
};

export type Level = 1 | Protection;

/** A cluster's level. `selectSystem` resolves Level 1. */
export const clusterLevelSchema = v.pipe(
  v.picklist([1, 2, 3, "1", "2", "3"]),
  v.transform((level) => Number(level) as Level),
);

/**
 * `level: 1` is short for `system: pool`. A plan's `level` applies only to a pair.
 *
 * @throws HarnessError BAD_SCENARIO if another system was named
 */
export function selectSystem<Given extends SystemChoice & { readonly level: Level }>(
  given: Given,
): Omit<Given, "level"> & SystemChoice & { level: Protection } {
  const { level, system = "pool" } = given;
  if (level !== 1) return { ...given, level };
  if (system === "pool") return { ...given, system, level: 2 };
  const hint = "Give only one of level and system.";
  throw new HarnessError("BAD_SCENARIO", `Level 1 is the system pool, not ${system}`, { hint });
}

export type SystemChoice = Pick<ClusterSpec, "system" | "options" | "guest">;

/**
 * Validates the options and fills in their defaults. For the pair, the result omits `system`, and
 * also `options` if there are none to set.
 * @throws HarnessError BAD_SCENARIO
 */
export function parseSystem({ system, options = {}, guest }: SystemChoice): SystemChoice {
  const definition = systemOf({ system });
  requireLoaded({ system });
  const choice = parseGuest({ system, guest });
  const hosted = guestOf(choice);
  const program = programOf(hosted);
  const entries = {
    ...definition.options,
    ...optionSchemasOf(program?.options),
    ...hosted.options,
  };
  const names = Object.keys(entries).join(", ");
  const hint = `The options of ${(program ?? definition).name}: ${names === "" ? "none" : names}.`;
  const parsed = parseOptions(v.strictObject(entries), options, hint);
  if (definition !== systemOf({})) return { system, options: parsed, ...choice };
  return names === "" ? choice : { options: parsed, ...choice };
}

/**
 * Plans of the default guest have no `guest` field.
 *
 * @throws HarnessError BAD_SCENARIO
 */
export function parseGuest({ system, guest }: SystemChoice): GuestChoice {
  if (guest === undefined) return {};
  if (hostedGuestOf({ system }) === undefined) {
    const message = `${systemOf({ system }).name} has no VM, so it cannot run the guest ${guest}`;
    throw new HarnessError("BAD_SCENARIO", message, { hint: "Give only one of system and guest." });
  }
  requireGuestLoaded({ guest });
  return guestOf({ guest }) === guestOf({}) ? {} : { guest };
}

/** Why the guest cannot take a fault or an operator command, or null. */
export function refusalByGuest(choice: LevelChoice, step: string): string | null {
  const { name, refusedSteps } = guestAtLevel(choice);
  const why = refusedSteps[step];
  return why === undefined ? null : `the guest ${name} does not support ${step}: ${why}`;
}

/** Why the system cannot have clients at these sites, or null. */
export function refusalOfClients(choice: SystemChoice, sites: readonly string[]): string | null {
  const { name, servers } = systemOf(choice);
  if (servers?.hasDirectClients !== true || !sites.includes("b")) return null;
  return `the clients of ${name} connect directly, so they cannot be at site b: its adapter needs \`clientProxies\``;
}

type Needs<Name extends string> = Readonly<Partial<Record<Name, Capability>>>;

const EXPECTATION_NEEDS: Needs<string> = {
  boots: "vm",
  resets: "vm",
  mustNotBoot: "vm",
  alone: "pair",
  mismatches: "pair",
  resync: "pair",
  inResync: "pair",
  inJoin: "pair",
} satisfies Needs<keyof Expectations>;
/** Values of `converge` and `when.after` that only a pair reaches. */
const PAIR_STATES = [
  "duplex",
  "pre-elected",
  "resolved",
  "resync",
  "joining",
  "stopped",
  "split-brain",
];

/** Built-in checks that a scenario may expect to fail. So may any of the system's own. */
const MAY_BE_VIOLATED = ["linearizability", "durability"];

/** The built-in checks that the system supports, other than those that are opt-in, and its own. */
export function defaultChecks(system: SystemDefinition): string[] {
  const builtIn = CHECKERS.filter(({ name, isOptIn = false }) => {
    const need = needOfCheck(name, system);
    return !isOptIn && (need === undefined || system.capabilities.includes(need));
  });
  return [...builtIn, ...(system.checkers ?? [])].map(({ name }) => name);
}

/**
 * True for an external system. Its nodes' data is compared through their clients, so the check
 * `divergence` needs no mirrored disks there.
 */
function hasServers({ servers }: SystemDefinition): boolean {
  return servers !== undefined;
}

function needOfCheck(name: string, system: SystemDefinition): Capability | undefined {
  return name === "divergence" && hasServers(system) ? undefined : checkerOf(name)?.needs;
}

export interface Refusal {
  /** Path of the field in the scenario. */
  readonly keys: readonly (string | number)[];
  readonly why: string;
}

export interface Demands {
  readonly steps: readonly (ScenarioStep | PlanStep)[];
  readonly checks: readonly string[];
  readonly converge: string;
  readonly expect: Expectations;
}

function isTakenByContainers(
  step: Extract<Demands["steps"][number], { readonly fault: string }>,
  { capabilities }: SystemDefinition,
): boolean {
  const isAccepted = faultOf(step.fault)?.inContainers?.accepts(step) === true;
  return isAccepted && capabilities.includes("containers");
}

/** Names each fault, command, check and expectation that the system cannot support. */
export function unsupportedIn(asked: Demands, system: SystemDefinition): readonly Refusal[] {
  const refusals: Refusal[] = [];
  const refuse = (what: string, needs: string, keys: Refusal["keys"]): void => {
    refusals.push({ keys, why: `${system.name} does not support ${what}, which needs ${needs}` });
  };
  const demand = (what: string, need: Capability | undefined, ...keys: Refusal["keys"]): void => {
    if (need === undefined || system.capabilities.includes(need)) return;
    refuse(what, CAPABILITIES[need], keys);
  };
  const state = (name: string, ...keys: Refusal["keys"]): void => {
    if (PAIR_STATES.includes(name)) demand(`the state ${name}`, "pair", ...keys);
  };
  for (const [index, step] of asked.steps.entries()) {
    state(step.when?.after ?? "", "steps", index, "when");
    if ("operator" in step) demand(step.operator, "pair", "steps", index, "operator");
    else if (!isTakenByContainers(step, system))
      for (const need of faultOf(step.fault)?.needs ?? [])
        demand(step.fault, need, "steps", index, "fault");
  }
  for (const name of asked.checks) demand(`the check ${name}`, needOfCheck(name, system), "checks");
  for (const name of Object.keys(asked.expect)) {
    demand(`expect.${name}`, EXPECTATION_NEEDS[name], "expect", name);
  }
  refusals.push(...refusedViolations(asked, system));
  state(asked.converge, "converge");
  return refusals;
}

function refusedViolations(
  { expect, checks }: Demands,
  system: SystemDefinition,
): readonly Refusal[] {
  const allowed = [...MAY_BE_VIOLATED, ...(hasServers(system) ? ["divergence"] : [])];
  const keys = ["expect", "violations"];
  const names = [expect, ...Object.values(expect.vms ?? {})].flatMap(
    (expectations) => expectations.violations ?? [],
  );
  return names.flatMap((name) => {
    if (!checks.includes(name)) return { keys, why: `${name} must be among the checks` };
    if (checkerOf(name) === undefined || allowed.includes(name)) return [];
    return {
      keys,
      why: `must be ${allowed.join(", ")} or a checker of the system, got ${name}`,
    };
  });
}

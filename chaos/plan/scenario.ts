/**
 * Parses and validates a scenario: the cluster, the faults and what must hold. plan.ts then applies
 * a seed to it. See docs/reference/scenarios.md.
 */

import { parse } from "node:path";
import * as v from "valibot";
import { CHECKERS } from "../../harness/check/registry.ts";
import { guestOf, requireGuestLoaded } from "../../harness/guests/registry.ts";
import { isFields } from "../../harness/record/parse.ts";
import type { ClusterSpec } from "../../harness/rig/rig.ts";
import { duration, wholeNumber } from "../../harness/support/input/quantities.ts";
import { bedsOf, requireLoaded, systemOf } from "../../harness/systems/registry.ts";
import { indexOfVm } from "../../harness/vm/vm-view.ts";
import { WORKLOADS } from "../../harness/workload/registry.ts";
import { faultsOf } from "../faults/custom.ts";
import { FAULTS, isSilentOnDisk } from "../faults/registry.ts";
import { BEDS } from "./choices.ts";
import { parseDataFile } from "./data-file.ts";
import { expectationsSchema } from "./expectations-schema.ts";
import { loadSchema } from "./load.ts";
import { parseOptions } from "./problems.ts";
import { SETTINGS } from "./settings.ts";
import { isAction, type ScenarioStep, scenarioStepsSchemaOf, spanSchema } from "./steps.ts";
import {
  clusterLevelSchema,
  type Demands,
  defaultChecks,
  parseGuest,
  parseSystem,
  type Refusal,
  refusalByGuest,
  refusalOfClients,
  selectSystem,
  systemEntries,
  unsupportedIn,
} from "./system.ts";
import { missingTargets, mistakeOf } from "./targets.ts";
import { clusterSpec, topologySchema } from "./topology.ts";

/** The name becomes part of a run folder's name, which file systems limit to 255 bytes. */
export const NAME_MAX = 200;
export const DEADLINE_MS = 20_000;

/** Where the clients are, and whether the sites use the same keys. */
export const clientsEntries = {
  sites: v.optional(
    v.pipe(
      v.array(v.picklist(["a", "b"])),
      v.minLength(1),
      v.check((sites) => new Set(sites).size === sites.length, "lists a site twice"),
    ),
    ["a"],
  ),
  keys: v.optional(v.picklist(["shared", "disjoint"]), "shared"),
};
export const clientsSchema = v.strictObject({
  ...clientsEntries,
  /** The default depends on the steps (client-sites.ts). */
  sites: v.optional(clientsEntries.sites.wrapped),
  /** Closed-loop clients, besides those that measure downtime. The default depends on the bed. */
  count: v.optional(wholeNumber(1, 256)),
  /** Connections that stay open and silent until the end. */
  idle: v.optional(wholeNumber(0, 128)),
  thinkMs: v.optional(wholeNumber(0, 60_000)),
});

/** The state that ends the fault phase. */
const CONVERGENCES = [
  "service",
  "redundant",
  "duplex",
  "pre-elected",
  "resolved",
  "safety-only",
] as const;
export const convergeSchema = v.picklist(CONVERGENCES);
/** Whether the faults are within what the system is designed to tolerate. */
export const budgetSchema = v.picklist(["inside", "outside"]);
/** The built-in checks, and these. */
export const checksSchemaOf = (own: readonly { readonly name: string }[] = []) =>
  v.pipe(v.array(v.picklist([...CHECKERS, ...own].map(({ name }) => name))), v.minLength(1));
export const deadlineSchema = duration({ min: 1 });
export const nameSchema = v.pipe(
  v.string(),
  v.regex(
    /^[a-z0-9-]+(\/[a-z0-9-]+)*$/,
    ({ received }) => `must be words of a-z, 0-9 and - separated by /, got ${received}`,
  ),
  v.maxLength(
    NAME_MAX,
    ({ received }) => `must be at most ${NAME_MAX} characters, got ${received}`,
  ),
);

const varySchema = v.pipe(
  v.record(v.string(), v.union([v.string(), v.number(), v.boolean(), v.array(v.unknown())])),
  // The schema of a record accepts a list, and makes its indexes the names.
  v.check((vary) => !("0" in vary), "must map names to values, as in { level: [2, 3] }"),
);

/** The file as written, before the defaults that depend on other fields. */
export const scenarioFields = v.strictObject({
  /** Lets editors find the JSON Schema. Ignored. */
  $schema: v.optional(v.string()),
  name: v.optional(nameSchema),
  title: v.optional(v.pipe(v.string(), v.minLength(1))),
  ...systemEntries,
  level: v.optional(clusterLevelSchema, 2),
  /** The test beds that it can run in. The first is used unless `--bed` selects another. */
  beds: v.optional(v.pipe(v.array(v.picklist(BEDS)), v.minLength(1))),
  topology: v.nullish(topologySchema, {}),
  workload: v.optional(v.picklist(WORKLOADS.map(({ name }) => name)), "reference"),
  load: v.nullish(loadSchema, {}),
  clients: v.nullish(clientsSchema, {}),
  /** Length of the baseline phase. The default depends on the workload. */
  calmMs: v.optional(spanSchema),
  /**
   * As in random plans, which are named `swarm/<profile>`: skip steps without a target, and allow
   * faults that have no effect.
   */
  swarm: v.optional(v.boolean(), false),
  steps: scenarioStepsSchemaOf(FAULTS),
  /** Repeats the one fault this many times (failovers.ts). */
  failovers: v.optional(SETTINGS.failovers.schema),
  converge: v.optional(convergeSchema),
  /** `inside`: the pair must tolerate these faults. `outside`: it must only stay safe. */
  budget: v.optional(budgetSchema),
  /** Longest time from the last fault to convergence. */
  deadlineMs: v.optional(deadlineSchema),
  /** The times above suit this failover time. On a slower system they grow in proportion. */
  scaleFromFailoverMs: v.optional(duration({ min: 1 })),
  checks: v.optional(checksSchemaOf()),
  expect: v.nullish(expectationsSchema, {}),
  /** The values to try, by the name of a setting. vary/grid.ts reads them. */
  vary: v.optional(varySchema),
});

const SILENT_FAULTS = FAULTS.flatMap(({ name }) => (isSilentOnDisk(name) ? name : []))
  .join(", ")
  .replace(/, (?=[^,]*$)/, " and ");

/** Adds the faults and checkers of the scenario's system. An invalid system is refused later. */
function fieldsFor(input: unknown): typeof scenarioFields {
  const choice = v.is(v.object({ system: v.string() }), input) ? input : {};
  if (mistakeOf(() => systemOf(choice)) !== null) return scenarioFields;
  const { faults, checkers } = systemOf(choice);
  if (faults === undefined && checkers === undefined) return scenarioFields;
  return v.strictObject({
    ...scenarioFields.entries,
    steps: scenarioStepsSchemaOf(faultsOf(choice)),
    checks: v.optional(checksSchemaOf(checkers)),
  });
}

const scenarioSchema = v.pipe(
  v.lazy(fieldsFor),
  refusing((given) => {
    const why = mistakeOf(() => selectSystem(given));
    return why === null ? [] : [{ keys: ["level"], why }];
  }),
  v.transform((given) => selectSystem(given)),
  refusing((given) => {
    const why = mistakeOf(() => [requireGuestLoaded(given), guestOf(given)]);
    return why === null ? [] : [{ keys: ["guest"], why }];
  }),
  refusing((fields) => {
    // A wrong guest is reported at its own field.
    const given =
      mistakeOf(() => parseGuest(fields)) === null ? fields : { ...fields, guest: undefined };
    const unknown = mistakeOf(() => [systemOf(given), requireLoaded(given)]);
    const why = unknown ?? mistakeOf(() => parseSystem(given));
    return why === null ? [] : [{ keys: [unknown === null ? "options" : "system"], why }];
  }),
  v.transform((given) => ({
    ...given,
    beds: given.beds ?? bedsOf(systemOf(given)),
    setsDeadline: given.deadlineMs !== undefined,
    deadlineMs: given.deadlineMs ?? DEADLINE_MS,
    listsChecks: given.checks !== undefined,
    checks: given.checks ?? defaultChecks(systemOf(given)),
    converge: given.converge ?? (given.budget === "outside" ? "safety-only" : "service"),
    budget: given.budget ?? (isOutsideBudget(given.converge) ? "outside" : "inside"),
  })),
  v.forward(
    v.check(
      ({ converge, budget }) => budget === "outside" || !isOutsideBudget(converge),
      "must be `outside` with `converge: safety-only` or `resolved`",
    ),
    ["budget"],
  ),
  v.forward(
    v.check(
      ({ converge, budget, steps }) =>
        budget === "inside" ||
        isOutsideBudget(converge) ||
        steps.some((step) => "operator" in step),
      "`outside` needs `converge: safety-only`, `converge: resolved` or an operator step",
    ),
    ["budget"],
  ),
  v.forward(
    v.check(({ steps, swarm }) => swarm || steps.length > 0, "must have at least one step"),
    ["steps"],
  ),
  v.forward(
    v.check(
      ({ steps, swarm }) => swarm || steps.length === 0 || steps.some(isAction),
      "must have a fault or a command; swarm/calm runs a load without any",
    ),
    ["steps"],
  ),
  v.forward(
    v.check(
      ({ converge, steps }) =>
        converge === "service" ||
        converge === "safety-only" ||
        steps.every((step) => !("fault" in step) || !isSilentOnDisk(step.fault) || "forMs" in step),
      `${SILENT_FAULTS} need \`forMs\` with this \`converge\`: the disks cannot be repaired while the fault lasts`,
    ),
    ["steps"],
  ),
  v.forward(
    v.check(
      ({ topology, clients }) => topology.switches === "two" || !clients.sites?.includes("b"),
      "clients at site b need `switches: two`",
    ),
    ["clients"],
  ),
  refusing((given) => refusalsOf(given)),
);

/** What the scenario asks for that its system does not have. */
export function refusalsOf(
  given: v.InferOutput<typeof scenarioFields> & Omit<Demands, "steps"> & Pick<ClusterSpec, "level">,
): readonly Refusal[] {
  const noGuest = mistakeOf(() => parseGuest(given));
  if (noGuest !== null) return [{ keys: ["guest"], why: noGuest }];
  // A `wait` step has no field that needs support from the system.
  const demands = { ...given, steps: given.steps as readonly ScenarioStep[] };
  const unsupported = unsupportedIn(demands, systemOf(given));
  if (unsupported.length > 0) return unsupported;
  const unplaced = refusalOfClients(given, given.clients.sites ?? []);
  if (unplaced !== null) return [{ keys: ["clients", "sites"], why: unplaced }];
  const untaken = given.steps.flatMap((step, index): Refusal[] => {
    if (!isAction<ScenarioStep>(step)) return [];
    const [field, name] = "operator" in step ? ["operator", step.operator] : ["fault", step.fault];
    const why = refusalByGuest(given, name);
    return why === null ? [] : [{ keys: ["steps", index, field], why }];
  });
  if (untaken.length > 0) return untaken;
  const specOf = () => clusterSpec(given.topology, { ...given, seed: 0 });
  const unfit = mistakeOf(specOf);
  if (unfit !== null) return [{ keys: ["topology"], why: unfit }];
  const topology = specOf();
  for (const vm of Object.keys(given.expect.vms ?? {})) {
    const why = mistakeOf(() => indexOfVm(vm, systemOf(given).topology(topology)));
    if (why !== null) return [{ keys: ["expect", "vms", vm], why }];
  }
  return missingTargets({ ...given, topology }).map(({ step, field, why }) => {
    return { keys: ["steps", step, field], why };
  });
}

/** A validation step that reports each refusal at its field. */
function refusing<Input>(find: (input: Input) => readonly Refusal[]): v.RawCheckAction<Input> {
  return v.rawCheck(({ dataset, addIssue }) => {
    if (!dataset.typed) return;
    const { value: input } = dataset;
    for (const { keys, why } of find(input)) {
      const [first, ...rest] = keys.map((key) => {
        return { type: "unknown", origin: "value", input, key, value: undefined } as const;
      });
      if (first !== undefined) addIssue({ message: why, path: [first, ...rest] });
    }
  });
}

export type Scenario = v.InferOutput<typeof scenarioSchema> & {
  readonly name: string;
  readonly title: string;
};

/**
 * @param path for messages and the default name
 * @param system the system of a scenario that names none. Default: the pair
 * @param guest the guest of a scenario that names none
 * @param edit changes the file's fields before they are validated
 * @throws HarnessError BAD_SCENARIO with the file, line and column of each problem
 */
export function parseScenario(
  text: string,
  path: string,
  system?: string,
  options?: object,
  guest?: string,
  edit: (fields: object) => object = (fields) => fields,
): Scenario {
  // The options can decide which nodes and sites exist.
  const scenario = parseDataFile(text, path, scenarioSchema, (fields: { options?: unknown }) => {
    const { options: own = {} } = fields;
    const isMerged = options !== undefined && isFields(own);
    return {
      ...(system === undefined ? {} : { system }),
      ...(guest === undefined ? {} : { guest }),
      ...edit(fields),
      ...(isMerged ? { options: { ...own, ...options } } : {}),
    };
  });
  const { name = nameOfFile(path), title = name } = scenario;
  return { ...scenario, name, title };
}

/**
 * A scenario from fields that a program made.
 *
 * @throws HarnessError BAD_SCENARIO
 */
export function scenarioFrom(name: string, fields: object): Scenario {
  const scenario = parseOptions(scenarioSchema, fields, "See docs/reference/scenarios.md.");
  return { ...scenario, name, title: scenario.title ?? name };
}

function nameOfFile(path: string): string {
  const words = parse(path.replace(/\.gz$/, ""))
    .name.toLowerCase()
    .match(/[a-z0-9]+/g);
  return words?.join("-").slice(0, NAME_MAX) ?? "scenario";
}

function isOutsideBudget(converge: string | undefined): boolean {
  return converge === "safety-only" || converge === "resolved";
}

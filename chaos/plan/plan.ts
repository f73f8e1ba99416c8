/**
 * A plan is a scenario with every random choice made. It is stored before the run starts. Each
 * choice has its own random stream, so that adding one does not change the others. Targets such as
 * `active` are resolved during the run. `planRun` makes a plan for a test bed: the simulator, local
 * processes or containers. `calm` is the baseline phase before the first fault.
 */

import * as v from "valibot";
import { type Gates, RECORD_SCHEMA } from "../../harness/record/types.ts";
import { variationSchema } from "../../harness/record/variation.ts";
import type { ClusterSpec, SiteName } from "../../harness/rig/rig.ts";
import { wholeNumber } from "../../harness/support/input/quantities.ts";
import { wordSchema } from "../../harness/support/user-module.ts";
import { failoverMsOf, systemOf } from "../../harness/systems/registry.ts";
import { VALUE_BYTES } from "../../harness/workload/builtin/generator.ts";
import { sharedProbePeriodMs } from "../../harness/workload/places.ts";
import { forkRandom } from "../../harness/workload/random/forked-random.ts";
import { BEDS, type BedName, MISMATCHES, QUORUMS, RELEASES, SWITCHES } from "./choices.ts";
import { clientSitesOf } from "./client-sites.ts";
import { parseDataFile } from "./data-file.ts";
import { type Expectations, expectationsSchema, gatesSchema } from "./expectations-schema.ts";
import { withFailovers } from "./failovers.ts";
import { type LoadSettings, mergeLoads, withLoad } from "./load.ts";
import {
  budgetSchema,
  clientsEntries,
  convergeSchema,
  deadlineSchema,
  nameSchema,
  type Scenario,
} from "./scenario.ts";
import { LOAD_FIELDS, SETTINGS } from "./settings.ts";
import { geographyEntries } from "./sites.ts";
import {
  countSchema,
  isAction,
  PROTECTIONS,
  type Protection,
  planStepsSchema,
  type ScenarioStep,
} from "./steps.ts";
import { stepsDigestOf } from "./steps-digest.ts";
import { systemEntries } from "./system.ts";
import { clusterSpec, drEntries, policySchema } from "./topology.ts";
import { vmEntries } from "./vms.ts";
import { enoughFor, withoutBurst, workloadFor } from "./workloads.ts";

export const seedSchema = wholeNumber(Number.MIN_SAFE_INTEGER);

/** Maximum random offset of a fault into a write. */
const INTO_WRITE_MAX_US = 3_000;

/** A scenario's name, and the values of one of its cells. */
const cellNameSchema = v.pipe(v.string(), v.regex(/^[a-z0-9/-]+ \[\P{Cc}+\]$/u));

const planSchema = v.strictObject({
  schema: v.literal(RECORD_SCHEMA),
  scenario: v.lazy((name) => (String(name).endsWith("]") ? cellNameSchema : nameSchema)),
  vary: v.exactOptional(variationSchema),
  level: v.picklist(PROTECTIONS),
  seed: seedSchema,
  bed: v.picklist(BEDS),
  topology: v.strictObject({
    ...systemEntries,
    seed: seedSchema,
    quorum: v.picklist(QUORUMS),
    switches: v.optional(v.picklist(SWITCHES), "one"),
    confirmAfterRestart: v.optional(v.boolean(), false),
    preferred: v.picklist(["a", "b"]),
    memoryPages: countSchema,
    volumeBlocks: countSchema,
    peerLoss: v.picklist(["preferred", "continue"]),
    release: v.optional(v.picklist(RELEASES), "received"),
    mismatch: v.optional(v.picklist(MISMATCHES), "keep-active"),
    level: v.optional(v.picklist(PROTECTIONS), 2),
    bootDelayMs: countSchema,
    linkDelayMs: v.pipe(v.number(), v.minValue(0)),
    ...geographyEntries,
    ...drEntries,
    policy: v.optional(policySchema),
    ...vmEntries,
    stallMs: v.optional(countSchema, 0),
  }),
  workload: v.strictObject({
    name: v.string(),
    spec: v.strictObject({
      kind: v.picklist(["reference", "probe", "none"]),
      workload: v.exactOptional(v.string()),
      options: v.exactOptional(v.record(v.string(), v.union([v.string(), v.number()]))),
      ...LOAD_FIELDS,
      clients: countSchema,
      idleClients: v.exactOptional(countSchema),
      thinkMs: countSchema,
      burst: v.exactOptional(v.object({ writes: countSchema, withinMs: countSchema })),
      warmsEmulator: v.exactOptional(v.boolean()),
      timeoutBeyondWarmUpMs: v.exactOptional(countSchema),
      warmUpMs: countSchema,
      calmMs: countSchema,
      seed: seedSchema,
      // Random plans draw sizes outside the range of the flag.
      valueBytes: v.optional(v.pipe(countSchema, v.minValue(1)), VALUE_BYTES),
      ...clientsEntries,
    }),
    afterServiceMs: countSchema,
    /** Replies to the probe that end the warm-up and the baseline before their time is up. */
    enough: v.exactOptional(v.object({ warmUp: countSchema, calm: countSchema })),
    probePeriodMs: v.pipe(v.number(), v.minValue(0.1)),
    /** The run lowers the probe's rate to one that the system sustains, and then removes this. */
    choosesRate: v.exactOptional(v.boolean()),
    /** The timeout that the run has derived from its warm-up. */
    probeTimeoutMs: v.exactOptional(countSchema),
  }),
  steps: planStepsSchema,
  /** The steps are a series: one fault, this many times (failovers.ts). */
  failovers: v.exactOptional(SETTINGS.failovers.schema),
  /** Equal for all seeds of a scenario (steps-digest.ts). Random plans and suites have none. */
  stepsDigest: v.exactOptional(v.string()),
  /** The `wait` steps after the last fault or command. */
  waitAfterMs: v.exactOptional(countSchema),
  converge: convergeSchema,
  budget: budgetSchema,
  deadlineMs: deadlineSchema,
  /** The user set no deadline, so a restart also gets the time that the first start took. */
  isDeadlineOpen: v.exactOptional(v.boolean()),
  /** `--deadline` set it, so it includes the start of a guest program. */
  isDeadlineGiven: v.exactOptional(v.boolean()),
  checks: v.pipe(v.array(wordSchema), v.minLength(1)),
  expect: v.optional(expectationsSchema, {}),
  /** A built-in scenario's downtime limit that does not apply to this guest. */
  omittedLimitMs: v.exactOptional(v.pipe(v.number(), v.minValue(0))),
  /** Limits from the command line. */
  gates: v.exactOptional(gatesSchema),
  /**
   * The steps are random. A step that has no target or would destroy the last good copy is skipped,
   * and a fault without effect does not change the verdict.
   */
  swarm: v.optional(v.boolean(), false),
});

export type Plan = v.InferOutput<typeof planSchema>;

export interface PlanOptions {
  readonly seed: number;
  readonly bed: BedName;
  /** Overrides the scenario's level. Must not be lower. */
  readonly level?: Protection;
  /** Overrides the scenario's workload. */
  readonly workload?: string;
  /** Overrides fields of the scenario's `load`. */
  readonly load?: LoadSettings | undefined;
  /** If above 0, replaces the scenario's boot delay. */
  readonly bootDelayMs?: number;
  readonly gates?: Gates;
}

/** @throws ValiError for an invalid plan, which is a bug in its generator */
export function completePlan(drawn: unknown): Plan {
  return v.parse(planSchema, drawn);
}

/**
 * Equal arguments give equal plans.
 * @throws HarnessError BAD_SCENARIO if the workload does not fit, or the fault cannot be repeated
 */
export function planRun(scenario: Scenario, options: PlanOptions): Plan {
  const { seed, bed } = options;
  const topology = clusterOf(scenario, options);
  const plan = v.parse(planSchema, {
    schema: RECORD_SCHEMA,
    scenario: scenario.name,
    level: options.level ?? scenario.level,
    seed,
    bed,
    topology,
    workload: sharedByVms(
      loadOf({ ...scenario, level: topology.level }, options, clientSitesOf(scenario, topology)),
      topology,
    ),
    ...stepsOf(scenario, seed),
    ...(!scenario.swarm && { stepsDigest: stepsDigestOf(scenario) }),
    converge: scenario.converge,
    budget: scenario.budget,
    deadlineMs: scenario.deadlineMs,
    checks: scenario.checks,
    expect: expectedAt(scenario, options),
    ...(options.gates === undefined ? {} : { gates: options.gates }),
    swarm: scenario.swarm,
  });
  // If the scenario names a workload, its options belong to that one.
  const isReplaced = ![plan.workload.name, "reference"].includes(scenario.workload);
  // A random plan's value size also belongs to the workload that it names.
  const { valueBytes: _drawn, ...unsized } = scenario.load;
  const kept = scenario.swarm ? unsized : scenario.load;
  const own = isReplaced ? { ...kept, options: {} } : scenario.load;
  const timed = scaled(plan, scenario);
  const longestMs = Math.max(0, ...timed.steps.map((step) => ("forMs" in step && step.forMs) || 0));
  const { timing } = systemOf(topology);
  const allowedMs = scenario.setsDeadline ? 0 : timing.recoverMs?.(topology, longestMs);
  const deadlineMs = Math.max(timed.deadlineMs, allowedMs ?? 0);
  const loaded = withLoad({ ...timed, deadlineMs }, mergeLoads(own, options.load));
  return withFailovers(loaded, scenario.failovers);
}

/**
 * Stretches the plan's times for a system that fails over more slowly than the scenario assumes. A
 * fault that ends before the system has noticed it would test no failover.
 */
function scaled(plan: Plan, { scaleFromFailoverMs }: Scenario): Plan {
  if (scaleFromFailoverMs === undefined) return plan;
  const factor = Math.max(1, failoverMsOf(plan.topology) / scaleFromFailoverMs);
  const longer = (ms: number): number => Math.round(ms * factor);
  const steps = plan.steps.map((step) => ({
    ...step,
    atMs: step.atMs && longer(step.atMs),
    when: step.when && { ...step.when, plusMs: longer(step.when.plusMs) },
    ...("forMs" in step && step.forMs !== null ? { forMs: longer(step.forMs) } : {}),
  }));
  return { ...plan, steps, deadlineMs: longer(plan.deadlineMs) };
}

/** Level 3 takes over from memory where Level 2 boots, unless lockstep was off at that moment. */
function expectedAt({ expect, level: own }: Scenario, { level = 2 }: PlanOptions): Expectations {
  const { boots } = expect;
  if (level !== 3 || own === 3 || boots === undefined) return expect;
  return { ...expect, boots: { min: 0, max: typeof boots === "number" ? boots : boots.max } };
}

/** Slows each VM's probe, so that several VMs share the load of one. */
export function sharedByVms<Load extends { readonly probePeriodMs: number }>(
  load: Load,
  spec: ClusterSpec,
): Load {
  const count = systemOf(spec).topology(spec).vms?.length ?? 1;
  return { ...load, probePeriodMs: sharedProbePeriodMs(load.probePeriodMs, count) };
}

function loadOf(
  { clients, calmMs, workload, swarm, system, guest, level }: Scenario,
  options: PlanOptions,
  sites: readonly SiteName[],
): { readonly probePeriodMs: number; readonly [field: string]: unknown } {
  const { seed, bed } = options;
  const name = options.workload ?? workload;
  const { count, thinkMs, idle = 0, keys } = clients;
  const load = workloadFor(name, {
    bed,
    seed,
    clients: { sites, keys },
    swarm,
    system,
    guest,
    level,
  });
  // A scenario that sets the baseline's length wants fixed times.
  const spec = calmMs === undefined ? load.spec : withoutBurst(load.spec);
  const enough = calmMs === undefined && !swarm ? enoughFor(name, { bed, system, guest }) : null;
  const given = {
    clients: count ?? spec.clients,
    thinkMs: thinkMs ?? spec.thinkMs,
    calmMs: calmMs ?? spec.calmMs,
  };
  return {
    name,
    ...load,
    ...(enough === null ? {} : { enough }),
    spec: { ...spec, ...given, ...(idle > 0 ? { idleClients: idle } : {}) },
  };
}

/**
 * @param path for messages
 * @throws HarnessError BAD_SCENARIO naming file, line and column of each mistake
 */
export function parsePlan(text: string, path: string): Plan {
  return parseDataFile(text, path, planSchema);
}

function clusterOf({ topology, ...scenario }: Scenario, options: PlanOptions): ClusterSpec {
  const { seed, bootDelayMs = 0, level = scenario.level } = options;
  return clusterSpec(bootDelayMs > 0 ? { ...topology, bootDelayMs } : topology, {
    ...scenario,
    seed,
    level,
  });
}

function stepsOf(scenario: Scenario, seed: number): object {
  const steps: object[] = [];
  let waitMs = 0;
  for (const step of scenario.steps) {
    if (isAction<ScenarioStep>(step)) {
      const wait = waitMs === 0 ? {} : { waitBeforeMs: waitMs };
      steps.push({ ...planStep(step, seed, steps.length), ...wait });
      waitMs = 0;
    } else waitMs += step.wait;
  }
  return waitMs === 0 ? { steps } : { steps, waitAfterMs: waitMs };
}

function planStep(step: ScenarioStep, seed: number, index: number): object {
  const draw = (purpose: string, below: number): number =>
    forkRandom(seed, `plan/step ${index}/${purpose}`).below(below);
  const { atMs = null, when = null, ...rest } = step;
  if ("operator" in rest) return drawRanges({ atMs, when, ...rest }, draw);
  const { during, forMs = null, intoWriteUs: given, ...fault } = rest;
  const intoWriteUs =
    during === undefined ? null : (given ?? draw("into-write", INTO_WRITE_MAX_US + 1));
  return drawRanges({ atMs, when, forMs, intoWriteUs, ...fault }, draw);
}

type Draw = (purpose: string, below: number) => number;

/**
 * Replaces each `{from, to}` with a random value. Each has its own stream, named by the field's
 * path.
 */
function drawRanges(fields: object, draw: Draw, around = ""): object {
  const entries = Object.entries(fields).map(([field, value]: [string, unknown]) => {
    if (typeof value !== "object" || value === null || Array.isArray(value)) return [field, value];
    const purpose = `${around}${field}`;
    if (!isRange(value)) return [field, drawRanges(value, draw, `${purpose}/`)];
    return [field, value.from + draw(purpose, value.to - value.from + 1)];
  });
  return Object.fromEntries(entries) as Readonly<Record<string, unknown>>;
}

function isRange(value: object): value is { readonly from: number; readonly to: number } {
  return "from" in value && "to" in value;
}

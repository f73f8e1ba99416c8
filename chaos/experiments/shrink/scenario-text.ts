/** Renders a plan as a scenario with no random values. Other fields become comments. */

import * as v from "valibot";
import { stringify } from "yaml";
import { canonicalJson } from "../../../harness/record/json.ts";
import { isModulePath } from "../../../harness/support/user-module.ts";
import { type Plan, planRun } from "../../plan/plan.ts";
import { parseScenario } from "../../plan/scenario.ts";
import { LOAD_FIELDS } from "../../plan/settings.ts";
import { isFaultStep, type PlanStep } from "../../plan/steps.ts";
import { workloadFor } from "../../plan/workloads.ts";

export interface ScenarioText {
  readonly text: string;
  /** The fields in which the scenario's plan differs from this one, with both values. */
  readonly unsaid: readonly string[];
}

/**
 * @param name of the scenario
 * @param head comment lines, without `#`
 */
export function scenarioText(plan: Plan, name: string, head: readonly string[]): ScenarioText {
  const body = stringify(scenarioOf(plan, name), { flowCollectionPadding: false, lineWidth: 0 });
  const { seed, bed, topology } = plan;
  const { bootDelayMs } = topology;
  const again = planRun(parseScenario(body, name), {
    seed,
    bed,
    bootDelayMs,
    workload: plan.workload.name,
  });
  const unsaid = differences({ ...again, scenario: plan.scenario }, plan, "");
  const comments = [...head, ...unsaid.map((field) => `Omitted: ${field}`)];
  return { text: `${comments.map((line) => `# ${line}\n`).join("")}${body}`, unsaid };
}

/** Renders a plan for reading and editing. */
export function planText(plan: Plan, head: readonly string[]): string {
  return `${head.map((line) => `# ${line}\n`).join("")}${stringify(plan, { lineWidth: 0 })}`;
}

function scenarioOf(plan: Plan, name: string): object {
  const { level, seed, bed, topology, workload, converge, budget, deadlineMs, checks, expect } =
    plan;
  const { seed: _seed, bootDelayMs: _boot, level: _level, ...given } = topology;
  const { system, options, guest, ...cluster } = given;
  const { clients: count, idleClients: idle, thinkMs, calmMs, sites, keys } = workload.spec;
  return {
    name,
    title: `Minimal failing case of ${plan.scenario}, seed ${seed}`,
    ...(system === undefined ? { level } : { system, options }),
    ...(guest === undefined ? {} : { guest }),
    beds: [bed],
    topology: cluster,
    // A scenario cannot name a file. The command that runs it does.
    ...(isModulePath(workload.name) ? {} : { workload: workload.name }),
    ...loadOf(plan),
    clients: {
      sites,
      keys,
      ...(count >= 1 ? { count } : {}),
      ...(thinkMs >= 1 ? { thinkMs } : {}),
      idle,
    },
    ...(workload.enough === undefined ? { calmMs } : {}),
    ...(plan.swarm ? { swarm: true } : {}),
    steps: plan.steps.map(stepOf),
    converge,
    budget,
    deadlineMs,
    checks,
    ...(Object.keys(expect).length === 0 ? {} : { expect }),
  };
}

function loadOf({ workload: { name, spec }, bed, seed, swarm }: Plan): object {
  const { valueBytes, options, sites, keys } = spec;
  const usual = workloadFor(name, { bed, seed, swarm, clients: { sites, keys } }).spec.valueBytes;
  const isSized = valueBytes !== usual && v.is(LOAD_FIELDS.valueBytes, valueBytes);
  const fields = Object.entries(spec).filter(([it]) => it in LOAD_FIELDS && it !== "valueBytes");
  const load = { ...Object.fromEntries(fields), options, ...(isSized ? { valueBytes } : {}) };
  return Object.values(load).some((value) => value !== undefined) ? { load } : {};
}

function stepOf(step: PlanStep): object {
  const { atMs, when, ...rest } = step;
  const timing = { ...(atMs === null ? {} : { atMs }), ...(when === null ? {} : { when }) };
  if (!isFaultStep(step)) return { ...timing, ...rest };
  const { forMs, intoWriteUs, ...fault } = { ...rest, ...timed(step) };
  return {
    ...timing,
    ...fault,
    ...(forMs === null ? {} : { forMs }),
    ...(intoWriteUs === null ? {} : { during: "unfinished-write", intoWriteUs }),
  };
}

function timed({ forMs, intoWriteUs }: Extract<PlanStep, { readonly fault: string }>) {
  return { forMs, intoWriteUs };
}

function differences(said: unknown, meant: unknown, path: string): readonly string[] {
  if (isFields(said) && isFields(meant)) {
    const names = [...new Set([...Object.keys(said), ...Object.keys(meant)])].sort();
    return names.flatMap((name) =>
      differences(said[name], meant[name], path === "" ? name : `${path}.${name}`),
    );
  }
  const [left, right] = [said, meant].map((value) => canonicalJson(value ?? null));
  return left === right ? [] : [`${path} is ${right} in the plan, ${left} in this scenario`];
}

function isFields(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null;
}

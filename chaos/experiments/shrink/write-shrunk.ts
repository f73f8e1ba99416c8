/**
 * Writes the result of `faultline shrink` in two forms: as a plan, which fixes every field of the
 * run, and as an editable scenario. Each comes with the command that repeats it.
 */

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import { stringify } from "yaml";
import { canonicalJson } from "../../../harness/record/json.ts";
import { RUN_FILES } from "../../../harness/record/run-folder.ts";
import { scenarioNameOf } from "../../../harness/record/variation.ts";
import { writeDocument } from "../../../harness/record/writer.ts";
import { FAULTLINE, quoted, shortPath } from "../../../harness/support/command-line.ts";
import { HarnessError, messageOf } from "../../../harness/support/errors.ts";
import { systemWords } from "../../../harness/support/system-flags.ts";
import { isModulePath } from "../../../harness/support/user-module.ts";
import { isUrl } from "../../../harness/workload/registry.ts";
import { loadScenario } from "../../plan/catalogue.ts";
import { type Plan, planRun } from "../../plan/plan.ts";
import { NAME_MAX, parseScenario } from "../../plan/scenario.ts";
import { LOAD_FIELDS } from "../../plan/settings.ts";
import { isFaultStep, type PlanStep } from "../../plan/steps.ts";
import { workloadFor } from "../../plan/workloads.ts";
import type { Place } from "../../uses/ci/types.ts";
import type { Failure, Shrunk } from "./shrink-plan.ts";

/** Paths and commands are relative to the working directory. */
export interface Written {
  readonly plan: string;
  /** Null if the scenario does not reproduce the failure. */
  readonly scenario: string | null;
  /** The folder of a real run of the plan that failed. */
  readonly record?: string;
  readonly replay: string;
  /** The fields of the plan that the scenario cannot express. */
  readonly unsaid: readonly string[];
}

/** Below the folder of the run. */
export const SHRUNK_FOLDER = "shrunk";

/** A plan cannot load users' files, so a command must name them. Each flag follows a space. */
export function fileFlagsOf({ topology, workload }: Plan, cwd: string): string {
  const { system = "", guest = "" } = topology;
  const shown = (name: string): string =>
    isUrl(name)
      ? name
      : name
          .split(/,(?=\/)/)
          .map((path) => shortPath(path, cwd))
          .join();
  return Object.entries({ system, guest, workload: workload.name })
    .filter(([, name]) => isModulePath(name))
    .flatMap(([flag, name]) =>
      flag === "system" ? systemWords(name, shown) : [`--${flag}`, shown(name)],
    )
    .map((word) => ` ${quoted(word)}`)
    .join("");
}

export async function writeShrunk(
  { plan }: Shrunk,
  by: {
    readonly folder: string;
    readonly reason: readonly string[];
    readonly fails: (plan: Plan) => Promise<Failure | null>;
    readonly place: Place;
    /** For the commands that repeat the plan. */
    readonly flags: string;
    /** A failed real run of the plan. */
    readonly record: string | null;
  },
): Promise<Written> {
  const { reason, fails, place, flags, record } = by;
  const folder = join(by.folder, SHRUNK_FOLDER);
  const [planPath, yamlPath, scenarioPath] = [RUN_FILES.plan, "plan.yaml", "scenario.yaml"].map(
    (name) => join(folder, name),
  ) as [string, string, string];
  const short = (path: string): string => shortPath(path, place.cwd);
  const { scenario: origin, seed, bed, topology } = plan;
  const boot = topology.bootDelayMs === 0 ? "" : ` --boot-ms ${topology.bootDelayMs}`;
  const bySeed = `${FAULTLINE} run ${quoted(short(scenarioPath))} --seed ${seed} --bed ${bed}${boot}${flags}`;
  const byPlan = `${FAULTLINE} replay ${quoted(short(record ?? planPath))}${flags}`;
  const head = [`Reduced from ${origin}, seed ${seed}. Fails: ${reason.join(", ")}`];
  const { text, unsaid } = scenarioText(plan, scenarioName(plan), [...head, `Again: ${bySeed}`]);
  saving(folder, () => {
    mkdirSync(folder, { recursive: true });
    writeFileSync(yamlPath, planText(plan, [...head, `Again: ${byPlan}`]));
    writeFileSync(scenarioPath, text);
  });
  writeDocument(planPath, plan, false);
  const again = planRun(loadScenario(scenarioPath), {
    seed,
    bed,
    workload: plan.workload.name,
    bootDelayMs: topology.bootDelayMs,
  });
  // A scenario that omits no field gives the same plan, so it need not be run to check that. This
  // shortcut is taken for real runs, and after Ctrl-C.
  const isSame =
    place.signal.aborted || record !== null ? unsaid.length === 0 : (await fails(again)) !== null;
  const files = {
    plan: short(planPath),
    unsaid,
    ...(record === null ? {} : { record: short(record) }),
  };
  if (isSame) return { ...files, scenario: short(scenarioPath), replay: bySeed };
  const warning = `# This scenario does not reproduce the failure. Use: ${byPlan}\n`;
  saving(folder, () => writeFileSync(scenarioPath, warning + text));
  return { ...files, scenario: null, replay: byPlan };
}

function scenarioName(plan: Plan): string {
  const { seed } = plan;
  const scenario = scenarioNameOf(plan);
  const name = scenario.startsWith("shrunk/") ? scenario : `shrunk/${scenario}`;
  return `${name.slice(0, NAME_MAX - `-${seed}`.length)}-${seed}`;
}

/** @throws HarnessError RUN_FOLDER */
function saving(folder: string, act: () => void): void {
  try {
    act();
  } catch (cause: unknown) {
    throw new HarnessError("RUN_FOLDER", `cannot write ${folder}: ${messageOf(cause)}`, {
      hint: "Make the run's folder writable.",
      cause,
    });
  }
}

export interface ScenarioText {
  readonly text: string;
  /** The fields in which the scenario's plan differs from this one, with both values. */
  readonly unsaid: readonly string[];
}

/**
 * Renders a plan as a scenario with no random values. Other fields become comments.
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
  const { scenario, stepsDigest, vary } = plan;
  const unsaid = differences({ ...again, scenario, stepsDigest, vary }, plan, "");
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
      thinkMs,
      idle,
    },
    ...((workload.spec.burst ?? workload.enough) === undefined ? { calmMs } : {}),
    ...(plan.swarm ? { swarm: true } : {}),
    steps: [
      ...plan.steps.flatMap(({ waitBeforeMs, ...step }) => [...waitOf(waitBeforeMs), stepOf(step)]),
      ...waitOf(plan.waitAfterMs),
    ],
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

function waitOf(wait: number | undefined): readonly object[] {
  return wait === undefined ? [] : [{ wait }];
}

function stepOf(step: PlanStep): object {
  const { atMs, when, ...rest } = step;
  const timing = { ...(atMs === null ? {} : { atMs }), ...(when === null ? {} : { when }) };
  if (!isFaultStep(step)) return { ...timing, ...rest };
  const { atMs: _at, when: _when, forMs, intoWriteUs, ...fault } = step;
  return {
    ...timing,
    ...fault,
    // A stored plan may hold a delay that its kind of disk fault does not use.
    ...(step.fault === "break-disk" && step.how !== "slow" ? { slowMs: undefined } : {}),
    ...(forMs === null ? {} : { forMs }),
    ...(intoWriteUs === null ? {} : { during: "unfinished-write", intoWriteUs }),
  };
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

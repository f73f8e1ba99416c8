/** The starter files that `faultline init` adds to a project. */

import { lstatSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { sourcesOf } from "../../../../harness/docker/file/sources.ts";
import { makeFolder } from "../../../../harness/record/make-folder.ts";
import type { StarterTarget } from "../../../../harness/rig/definition.ts";
import { quoted } from "../../../../harness/support/command-line.ts";
import { escapeControls } from "../../../../harness/support/input/escape.ts";
import { reasonOf } from "../../../../harness/support/input/text-file.ts";
import { packageRoot } from "../../../../harness/support/package-paths.ts";
import { joinSystem, splitSystem, systemWords } from "../../../../harness/support/system-flags.ts";
import { UsageError } from "../../../../harness/support/usage-error.ts";
import { isModulePath } from "../../../../harness/support/user-module.ts";
import { loadSystem, systemOf } from "../../../../harness/systems/registry.ts";
import { scenarioJsonSchema } from "../../../plan/json-schema.ts";
import type { Shell } from "../../shared/shell.ts";
import { notesOnCheckout } from "./checkout.ts";
import type { Fits } from "./output.ts";
import { type Project, packageAt, projectAt } from "./project.ts";
import {
  adviceOn,
  bodiesOf,
  REQUESTS_FILE,
  requestsFor,
  settingsBeside,
  stepsFor,
} from "./requests.ts";
import { notesOnUnset } from "./surroundings.ts";
import { pairWorkflow, stackWorkflow } from "./workflows.ts";

const SCENARIO_FILE = "scenarios/failover.yaml";
const SUITE_FILE = "suites/failover.test.mjs";
/** Apart from the pair's scenarios, because one run takes one system. */
const STACK_SCENARIOS = "stack-scenarios";
/** A dot-file, so that `faultline run scenarios` does not take it for a scenario. */
const SCHEMA_FILE = ".schema.json";

export interface Starter {
  readonly files: readonly StarterFile[];
  /** What to try next, in the project's folder. */
  readonly commands: readonly string[];
  /** Paragraphs on what to do before that. */
  readonly notes?: readonly string[];
  /** What those commands cannot work without. */
  readonly steps?: readonly string[];
}

interface StarterFile {
  readonly path: string;
  readonly state: "created" | "kept";
}

/**
 * Never overwrites a file.
 *
 * @throws UsageError if a file cannot be written
 */
export function writeStarter(folder: string): Starter {
  const nearest = packageAt(folder);
  const project = projectAt(folder);
  if (project.package === nearest.package || !project.dependencies.includes("faultline"))
    return writePairStarter(nearest);
  // A suite imports Faultline, so it must lie in the tool folder.
  const tool = relative(folder, project.package);
  const starter = writePairStarter({ ...project, folder: project.package });
  return {
    ...starter,
    files: starter.files.map(({ path, state }) => ({ path: join(tool, path), state })),
    commands: [`cd ${escapeControls(quoted(tool))}`, ...starter.commands],
  };
}

function writePairStarter(project: Project): Starter {
  const { folder } = project;
  const { faultline, add } = project.manager;
  const shipped = (path: string): string => readFileSync(join(packageRoot(), path), "utf8");
  const files = {
    [SCENARIO_FILE]: shipped("chaos/cli/start/init/templates/failover.yaml"),
    [`scenarios/${SCHEMA_FILE}`]: scenarioJsonSchema(),
    [SUITE_FILE]: shipped("chaos/cli/start/init/templates/failover.mjs"),
    ...pairWorkflow(project),
  };
  const commands = [
    `${faultline} run ${SCENARIO_FILE} --bed sim`,
    ...(project.dependencies.includes("tap") ? [] : [`${add} tap`]),
    `${faultline} suite ${SUITE_FILE}`,
  ];
  const written = createAll(folder, files);
  const needed = written.map(({ path }) => join(folder, path));
  return { files: written, commands, notes: notesOnCheckout(project, { files: needed }) };
}

/** @param files texts by path */
export function createAll(
  project: string,
  files: Readonly<Record<string, string>>,
): readonly StarterFile[] {
  return Object.entries(files).map(([path, text]) => ({
    path,
    state: create(join(project, path), text),
  }));
}

function create(file: string, text: string): StarterFile["state"] {
  try {
    if (lstatSync(file, { throwIfNoEntry: false }) !== undefined) return "kept";
    makeFolder(dirname(file));
    writeFileSync(file, text, { flag: "wx" });
    return "created";
  } catch (error: unknown) {
    throw new UsageError(`cannot write ${file}: ${reasonOf(error)}`, "Choose a writable folder.");
  }
}

/** @throws UsageError; HarnessError BAD_SCENARIO or NO_DOCKER, before anything is written */
export async function writeStackStarter(
  folder: string,
  system: string,
  { cwd, env }: Pick<Shell, "cwd" | "env">,
  fits: Fits,
): Promise<Starter> {
  if (!isModulePath(system) || systemOf({ system }).stack === undefined) {
    const hint = "Example: --system ./docker-compose.yml. The scenarios any/* suit other systems.";
    throw new UsageError(`init --system takes a compose file, got ${system}`, hint);
  }
  const project = projectAt(folder);
  const name = await loadSystem(system, cwd, env);
  const { stack } = systemOf({ system: name });
  const shown = (path: string): string => relative(folder, path).replace(/^(?!\.\.\/)/, "./");
  const { envFile, without } = splitSystem(name);
  const files = (stack?.files ?? []).map(shown).join(",");
  const flags = systemWords(joinSystem({ files, envFile: envFile.map(shown), without }));
  const entrances = (await stack?.entrances?.(env)) ?? [];
  const counted = stack?.counted ?? [];
  const url = entrances[0]?.url ?? "";
  const isDatabase = /^(?!https?:)./.test(url);
  const runFlags = [...flags, "--workload", isDatabase ? url : `./${REQUESTS_FILE}`];
  const commandOf = (...scenario: readonly string[]): string => {
    const words = ["run", ...scenario, ...runFlags].map(quoted);
    return escapeControls(`${project.manager.faultline} ${words.join(" ")}`);
  };
  const scenarios = (stack?.starters?.() ?? []).map((node) => {
    const path = `${STACK_SCENARIOS}/restart-${node.service}.yaml`;
    return [path, scenarioOf(node, commandOf(path))] as const;
  });
  const written = createAll(folder, {
    ...(isDatabase ? {} : { [REQUESTS_FILE]: requestsFor(entrances[0], counted) }),
    ...Object.fromEntries(scenarios),
    [`${STACK_SCENARIOS}/${SCHEMA_FILE}`]: scenarioJsonSchema(),
    ...stackWorkflow(project, runFlags, scenarios.length > 0 ? STACK_SCENARIOS : null),
  });
  const notes = isDatabase
    ? ["The file has only a database, so its own client writes and reads back."]
    : [adviceOn(entrances)];
  const steps = isDatabase ? [] : stepsFor(join(folder, REQUESTS_FILE), entrances, counted, env);
  const sources = sourcesOf({ files: stack?.files ?? [], envFile }, env);
  const needed = [
    ...sources.files,
    ...sources.dockerfiles,
    ...bodiesOf(join(folder, REQUESTS_FILE)),
    ...written.map(({ path }) => join(folder, path)),
  ];
  const privateFiles = [...sources.privateFiles, ...settingsBeside(join(folder, REQUESTS_FILE))];
  const missed = notesOnCheckout(project, { files: needed, privateFiles });
  const unset = await notesOnUnset({ files: stack?.files ?? [], envFile }, env, fits);
  return { files: written, commands: [commandOf()], notes: [...unset, ...notes, ...missed], steps };
}

function scenarioOf({ name }: StarterTarget, command: string): string {
  return `# yaml-language-server: $schema=.schema.json
# ${command}
# Also try pause-host or isolate-host. \`faultline list\` shows the faults.
title: ${JSON.stringify(`${name} crashes and starts again`)}
steps:
  - atMs: 500ms
    fault: restart-host
    on: ${JSON.stringify(name)}
    forMs: 2s
# Wait until every service is healthy again.
converge: redundant
deadlineMs: 1m
`;
}

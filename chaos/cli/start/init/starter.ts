/** The starter files that `faultline init` adds to a project. */
import { lstatSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { makeFolder } from "../../../../harness/record/make-folder.ts";
import { FAULTLINE } from "../../../../harness/support/command-line.ts";
import { reasonOf } from "../../../../harness/support/input/text-file.ts";
import { packageRoot } from "../../../../harness/support/package-paths.ts";
import { UsageError } from "../../../../harness/support/usage-error.ts";
import { scenarioJsonSchema } from "../../../plan/json-schema.ts";

const SCENARIO_FILE = "scenarios/failover.yaml";
const SUITE_FILE = "suites/failover.test.mjs";
const WORKFLOW_FILE = ".github/workflows/chaos.yml";
/** A dot-file, so that `faultline run scenarios` does not take it for a scenario. */
export const SCHEMA_FILE = "scenarios/.schema.json";

export interface Starter {
  readonly files: readonly StarterFile[];
  /** What to try next, in the project's folder. */
  readonly commands: readonly string[];
  readonly note?: string | undefined;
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
export function writeStarter(project: string): Starter {
  const shipped = (path: string): string => readFileSync(join(packageRoot(), path), "utf8");
  const files = {
    [SCENARIO_FILE]: shipped("chaos/cli/start/init/templates/failover.yaml"),
    [SCHEMA_FILE]: scenarioJsonSchema(),
    [SUITE_FILE]: shipped("chaos/cli/start/init/templates/failover.mjs"),
    // Each job runs the project's scenarios as well as the built-in ones.
    [WORKFLOW_FILE]: shipped(WORKFLOW_FILE)
      .replace(/^# To use it in your project.*\n/m, "")
      .replaceAll("faultline run ", "faultline run ./scenarios "),
  };
  const commands = [
    `${FAULTLINE} run ${SCENARIO_FILE} --bed sim`,
    "npm install --save-dev tap",
    `${FAULTLINE} suite ${SUITE_FILE}`,
  ];
  return { files: createAll(project, files), commands };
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

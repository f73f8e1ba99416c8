/**
 * The GitHub workflows that `faultline init` writes: one for the pair and one for a compose file.
 * Each is a file of its own, so neither command has to edit what the other wrote.
 *
 * Steps that read the user's files run in the project's folder. Their results go to the root of the
 * repository, where the actions for caches and artifacts look.
 */
import { readFileSync } from "node:fs";
import { join, relative, sep } from "node:path";
import { AS_ROOT, NPX_FAULTLINE, quoted } from "../../../../harness/support/command-line.ts";
import { packageRoot } from "../../../../harness/support/package-paths.ts";
import { UsageError } from "../../../../harness/support/usage-error.ts";
import { invariant } from "../../../../node/core/invariant.ts";
import type { Project } from "./project.ts";

const FOLDER = ".github/workflows";
/** The indentation of a step's fields, and of the lines of its script. */
const FIELD = "\n        ";
const SCRIPT = `${FIELD}  `;

/** A workflow's text, by its path from the project's folder. */
type Workflow = Readonly<Record<string, string>>;

/** Faultline's own workflow, with the project's cache keys. */
function ownWorkflow(project: Project): string {
  const text = readFileSync(join(packageRoot(), FOLDER, "chaos.yml"), "utf8");
  return text.replace(/(?<=keys?: "?)faultline/g, `faultline${suffixOf(project)}`);
}

/** Puts the steps of that workflow which restore and save a baseline around a table's run. */
function withBaseline(project: Project, run: string): readonly string[] {
  const text = ownWorkflow(project).replaceAll("-smoke-base-", "-stack-base-");
  const restore = /# The summary of the base[\s\S]*?mkdir.*/.exec(text)?.[0];
  const save = /# What a push measured[\s\S]*?key: .*/.exec(text)?.[0];
  invariant(restore !== undefined && save !== undefined, "chaos.yml keeps a baseline");
  const flag = `\${GITHUB_BASE_REF:+--baseline ${wayToRoot(project)}results/base}`;
  return [restore, run + SCRIPT + flag, save.replace("results/summary", "results/table/summary")];
}

/** Adapts Faultline's own workflow, which also runs the built-in scenarios. */
export function pairWorkflow(project: Project, suite: string): Workflow {
  const name = `chaos${suffixOf(project)}`;
  const root = wayToRoot(project);
  const inProject = stepIn(project, project.folder);
  const suiteStep = `${inProject} faultline suite ${suite} --out ${root}results/suite`;
  const ownRun = (_step: string, flags: string): string => {
    const rooted = flags.replace(/--out |history:|--baseline /g, `$&${root}`);
    return `${inProject} >-${SCRIPT}faultline run ./scenarios${rooted}`;
  };
  const text = ownWorkflow(project)
    .replace(/^# To use it in your project.*\n/m, "")
    .replace(/(?<=name: |workflows\/)chaos/g, name)
    // That cache needs npm's lock file at the root.
    .replaceAll("cache: npm", "package-manager-cache: false")
    .replaceAll(NPX_FAULTLINE, "faultline")
    .replace(/(?<=history:results.*)$/m, () =>
      ["", ...addingTap(project), suiteStep].join("\n      "),
    )
    .replace(/- run: >-\s+faultline run(.*(?:\n {10}.*)*)/g, ownRun)
    .replaceAll("- run: npm ci", () => installStep(project));
  return { [`${root}${FOLDER}/${name}.yml`]: text };
}

/**
 * @param flags the words of `run` that select the stack and its workload
 * @param scenarios the folder of the stack's scenarios; null if it has none
 */
export function stackWorkflow(
  project: Project,
  flags: readonly string[],
  scenarios: string | null,
): Workflow {
  const name = `stack${suffixOf(project)}`;
  const root = wayToRoot(project);
  const run = (command: string, out: string): string =>
    [
      `${stepIn(project, project.folder)} >-`,
      command,
      flags.map(literal).map(quoted).join(" "),
      `--out ${root}results/${out} --reporter github --reporter junit --reporter html`,
    ].join(SCRIPT);
  const asRoot = `${AS_ROOT}${SCRIPT}faultline run`;
  const always = `${FIELD}if: \${{ !cancelled() }}`;
  const nightly = [
    "# The columns power and full need these tools, and root. sudo keeps only named variables.",
    "- run: sudo apt-get update && sudo apt-get install -y libnbd-bin e2fsprogs fuse3",
    run(asRoot, "table"),
    ...(scenarios === null ? [] : [run(`${asRoot} ./${scenarios}`, "scenarios") + always]),
    `- if: \${{ !cancelled() }}${FIELD}run: sudo chown -R "$(id -u)" results`,
  ];
  const text = `# The quick faults on each service on every push, and all faults each night.
# A pull request is compared with its base branch.
name: faultline-${name}

on:
  push:
  pull_request:
  schedule:
    - cron: "47 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  quick:
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    timeout-minutes: 60
${jobOf(project, withBaseline(project, run("faultline run --columns quick", "table")))}
  nightly:
    if: github.event_name != 'push' && github.event_name != 'pull_request'
    timeout-minutes: 180
${jobOf(project, nightly)}`;
  return { [`${root}${FOLDER}/faultline-${name}.yml`]: text };
}

function jobOf(project: Project, steps: readonly string[]): string {
  return `    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with: { node-version: 24, package-manager-cache: false }
      ${[installStep(project), ...steps].join("\n      ")}
      - if: \${{ !cancelled() }}
        uses: actions/upload-artifact@v6
        with:
          name: stack-report
          overwrite: true
          path: |
            results
            !results/*/runs/latest
            !results/*/runs/*/disks
`;
}

/** Puts `faultline` on PATH, whether or not the package manager hoists it to the workspace. */
function installStep(project: Project): string {
  const toPath = 'echo "$PWD/node_modules/.bin" >> "$GITHUB_PATH"';
  const own = pathFrom(project.workspace, project.package);
  const inPackage = own === "" ? [] : [`cd ${quoted(`./${own}`)}`, toPath];
  const lines = [...project.manager.install, toPath, ...inPackage];
  return [`${stepIn(project, project.workspace)} |`, ...lines].join(SCRIPT);
}

/**
 * The suite needs tap, which the user may add only later. Adding it changes tracked files, so this
 * step follows the run that records the commit.
 */
function addingTap(project: Project): readonly string[] {
  const { dependencies, manager } = project;
  if (dependencies.includes("tap")) return [];
  const settings = manager.install.filter((line) => line.startsWith("export "));
  const add = `node -e 'require.resolve("tap")' 2>/dev/null || ${manager.add} tap@21`;
  return [[`${stepIn(project, project.package)} |`, ...settings, add].join(SCRIPT)];
}

/** The start of a step that runs a command in this folder. */
function stepIn({ repository }: Project, folder: string): string {
  const path = pathFrom(repository, folder);
  return path === "" ? "- run:" : `- working-directory: ${JSON.stringify(path)}${FIELD}run:`;
}

/** Keeps the workflows and caches of a monorepo's packages apart. */
function suffixOf({ repository, folder }: Project): string {
  const path = pathFrom(repository, folder);
  return path === "" ? "" : `-${path.replace(/[^\p{L}\p{N}_.]/gu, "-")}`;
}

/** Such as `../../`. */
function wayToRoot({ repository, folder }: Project): string {
  return folder === repository ? "" : `${pathFrom(folder, repository)}/`;
}

function pathFrom(from: string, to: string): string {
  return literal(relative(from, to).replaceAll(sep, "/"));
}

/** GitHub evaluates an expression even in quotes, and a line break would end the YAML value. */
function literal(text: string): string {
  if (!/\$\{\{|[\p{Cc}\u2028\u2029]/u.test(text)) return text;
  const hint = "Rename it, without control characters or GitHub's expression syntax.";
  throw new UsageError(`a workflow cannot name ${JSON.stringify(text)}`, hint);
}

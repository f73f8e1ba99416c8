/**
 * The GitHub workflows that `faultline init` writes: for the pair, for a compose file and for a
 * protected service. Each is a file of its own, so no command has to edit what another wrote.
 *
 * Steps that read the user's files run in the project's folder. Their results go to the root of the
 * repository, where the actions for caches and artifacts look.
 */
import { join, relative, sep } from "node:path";
import { AS_ROOT, quoted, TOOL_FOLDER } from "../../../../harness/support/command-line.ts";
import { UsageError } from "../../../../harness/support/usage-error.ts";
import type { Project } from "./project.ts";

const FOLDER = ".github/workflows";
/** The indentation of a step's fields, and of the lines of its script. */
const FIELD = "\n        ";
const SCRIPT = `${FIELD}  `;

/** A workflow's text, by its path from the project's folder. */
type Workflow = Readonly<Record<string, string>>;

const REPORTERS = "--reporter github --reporter junit --reporter html";
const ALWAYS = `if: \${{ !cancelled() }}`;
const ON_PULL_REQUEST = "if: github.event_name == 'pull_request'";
const ATTEMPT = `\${{ github.run_id }}-\${{ github.run_attempt }}`;

/** The names that `run` and `suite` take from each folder of the pair's workflow. */
const INPUTS = { scenarios: "\\.(ya?ml|json)$", suites: "\\.[cm]?[jt]sx?$" } as const;
/** A crash and a partition of the active host. */
export const FAILOVER_SCENARIOS = {
  1: ["level1/kill-host", "level1/partition"],
  2: ["level2/kill-active", "any/isolate-primary"],
  3: ["level3/kill-active", "level3/blackhole-active"],
} as const;

/** Enough to aim at ten flushes of a write, beside ten random crashes, in a few minutes. */
const FAILOVERS = 20;

/**
 * Minutes for each run of a job. A job's own timeout would cancel the upload of its reports, so that
 * is the sum of these and of the time for the other steps.
 */
const MINUTES = {
  smoke: 15,
  quick: 50,
  table: 120,
  scenarios: 50,
  failover: 80,
  // Each file is a run of its own, and GitHub ends a job after six hours.
  folder: 340,
  others: 10,
} as const;

/**
 * The start of a step that runs Faultline. Its command needs `exec`: at a timeout or a cancellation
 * the runner signals only the step's shell, and a run that gets the signal writes its reports.
 */
function runStep(project: Project, minutes: number, fields: readonly string[] = []): string {
  return `${stepIn(project, project.folder, [`timeout-minutes: ${minutes}`, ...fields])} >-`;
}

function baselineFlag(project: Project, folder: string): string {
  return `\${GITHUB_BASE_REF:+--baseline ${wayToRoot(project)}${folder}}`;
}

/**
 * Puts the steps that restore and save the baseline around the runs.
 * @param cache the start of the cache's keys
 * @param folders for each run's output folder, the folder of its baseline in `results/base`
 */
function withBaseline(
  cache: string,
  folders: Readonly<Record<string, string>>,
  runs: readonly string[],
): readonly string[] {
  const summaries = Object.keys(folders).map((out) => `${out}/summary.json`);
  const unlessCut = `if grep -qs '"interrupted after' ${summaries.join(" ")}; then exit 1; fi`;
  // Of several runs, one may have been skipped.
  const copies = Object.entries(folders).map(
    ([out, base], _, all) =>
      `${all.length > 1 ? `test ! -e ${out}/summary.json || ` : ""}cp ${out}/summary.json ${base}/`,
  );
  return [
    `# The job tests a merge commit, whose first parent can be newer than the event's base.sha.
      - id: parent
        ${ON_PULL_REQUEST}
        run: echo "sha=$(git rev-parse HEAD^1)" >> "$GITHUB_OUTPUT"
      # That commit's results, or else the base branch's latest. Without any, the run says so.
      - ${ON_PULL_REQUEST}
        uses: actions/cache/restore@v5
        with:
          path: results/base
          key: ${cache}-base-\${{ github.base_ref }}:\${{ steps.parent.outputs.sha }}
          restore-keys: "${cache}-base-\${{ github.base_ref }}:"
      - run: mkdir -p ${Object.values(folders).join(" ")}`,
    ...runs,
    `# A branch's results are the baseline of the pull requests into it, unless its run timed out.
      - id: base
        if: \${{ !cancelled() && github.event_name != 'pull_request' }}
        run: ${["|", unlessCut, ...copies].join(SCRIPT)}
      - if: \${{ !cancelled() && steps.base.outcome == 'success' }}
        uses: actions/cache/save@v5
        with:
          path: results/base
          key: ${cache}-base-\${{ github.ref_name }}:\${{ github.sha }}-${ATTEMPT}`,
  ];
}

function withHistory(cache: string, runs: readonly string[]): readonly string[] {
  return [
    `# Small summaries of the earlier builds.
      - uses: actions/cache/restore@v5
        with:
          path: results/history
          key: ${cache}-history-${ATTEMPT}
          restore-keys: ${cache}-history-`,
    ...runs,
    `- ${ALWAYS}
        uses: actions/cache/save@v5
        with:
          path: results/history
          key: ${cache}-history-${ATTEMPT}
      # A damaged summary of an earlier build must not fail this one.
      - ${ALWAYS}
        continue-on-error: true
        run: faultline report results/history --output results/history.html`,
  ];
}

/** Runs everything in the project's `scenarios` and `suites`. One of the two may be empty. */
export function pairWorkflow(project: Project): Workflow {
  const name = `chaos${suffixOf(project)}`;
  const cache = `faultline${suffixOf(project)}-smoke`;
  const root = wayToRoot(project);
  const folders = { results: "results/base", "results/suite": "results/base/suite" } as const;
  const run = (command: string, input: keyof typeof INPUTS, out: keyof typeof folders): string =>
    [
      runStep(project, MINUTES.smoke),
      `ls -R ${input} 2>/dev/null | grep -E '${INPUTS[input]}' >/dev/null || exit 0;`,
      `exec faultline ${command} ./${input} --out ${root}${out}`,
      baselineFlag(project, folders[out]),
      REPORTERS,
      `--reporter history:${root}results/history/\${{ github.run_id }}-${input}.json`,
    ].join(SCRIPT);
  const suites = [...addingTap(project), run("suite", "suites", "results/suite")];
  const summaries = Object.keys(folders).map((out) => `test -e ${out}/summary.json ||`);
  const runs = [
    run("run", "scenarios", "results"),
    ...suites.map((step) => step + FIELD + ALWAYS),
    ["- run: >-", ...summaries, "{ echo 'There are no scenarios and no suites.'; exit 2; }"].join(
      SCRIPT,
    ),
  ];
  const text = `# Runs your scenarios and suites. A pull request is compared with its base branch.
# The nightly run keeps that baseline from expiring.
${headOf(name, "17 2 * * *")}
  smoke:
    timeout-minutes: ${2 * MINUTES.smoke + MINUTES.others}
${jobOf(project, "smoke-report", withHistory(cache, withBaseline(cache, folders, runs)))}`;
  return { [`${root}${FOLDER}/${name}.yml`]: text };
}

function headOf(name: string, cron: string): string {
  return `name: ${name}

on:
  push:
  pull_request:
  schedule:
    - cron: "${cron}"
  workflow_dispatch:

permissions:
  contents: read

jobs:`;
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
  const run = (command: string, out: string, minutes: number): string =>
    [
      runStep(project, minutes),
      `exec ${command}`,
      flags.map(literal).map(quoted).join(" "),
      `--out ${root}results/${out} ${REPORTERS}`,
    ].join(SCRIPT);
  // The runner's signal does not reach a process of root, so that run gets one a little earlier.
  const asRoot = (minutes: number): string =>
    `${AS_ROOT}${SCRIPT}timeout --foreground --signal=INT ${minutes - 2}m faultline run`;
  const quick = withBaseline(
    `faultline${suffixOf(project)}-stack`,
    { "results/table": "results/base" },
    [
      run("faultline run --columns quick", "table", MINUTES.quick) +
        SCRIPT +
        baselineFlag(project, "results/base"),
    ],
  );
  const nightly = [
    "# The columns power and full need these tools, and root. sudo keeps only named variables.",
    "- run: sudo apt-get update && sudo apt-get install -y libnbd-bin e2fsprogs fuse3",
    run(asRoot(MINUTES.table), "table", MINUTES.table),
    ...(scenarios === null
      ? []
      : [
          run(`${asRoot(MINUTES.scenarios)} ./${scenarios}`, "scenarios", MINUTES.scenarios) +
            FIELD +
            ALWAYS,
        ]),
    `- if: always()${FIELD}run: sudo chown -R "$(id -u)" results`,
  ];
  const text = `# The quick faults on each service on every push, and all faults each night.
# A pull request is compared with its base branch.
${headOf(`faultline-${name}`, "47 2 * * *")}
  quick:
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    timeout-minutes: ${MINUTES.quick + MINUTES.others}
${jobOf(project, "stack-report", quick)}
  nightly:
    if: github.event_name != 'push' && github.event_name != 'pull_request'
    timeout-minutes: ${MINUTES.table + MINUTES.scenarios + MINUTES.others}
${jobOf(project, "stack-report", nightly)}`;
  return { [`${root}${FOLDER}/faultline-${name}.yml`]: text };
}

/** The workload is a folder of request files. */
export interface RequestFolder {
  /** Git ignores it, so a job writes it from a secret. An absolute path. */
  readonly privateFile?: string;
}

export const PRIVATE_SECRET = "FAULTLINE_PRIVATE_ENV";
export const PRIVATE_FIELD = `env: { PRIVATE: "\${{ secrets.${PRIVATE_SECRET} }}" }`;

function privateStep(project: Project, { privateFile }: RequestFolder = {}): readonly string[] {
  if (privateFile === undefined) return [];
  const lines = [
    `${stepIn(project, project.folder, [PRIVATE_FIELD])} |`,
    `test -n "$PRIVATE" || { echo 'The secret ${PRIVATE_SECRET} is not set.'; exit 1; }`,
    `(umask 077 && printf '%s\\n' "$PRIVATE" > ${quoted(pathFrom(project.folder, privateFile))})`,
  ];
  return [lines.join(SCRIPT)];
}

/**
 * @param flags the words of `run` that select the protected service and the application's requests
 * @param envFiles Compose reads these in place of `.env`
 */
export function guestWorkflow(
  project: Project,
  flags: readonly string[],
  level: keyof typeof FAILOVER_SCENARIOS = 2,
  envFiles: readonly string[] = [],
  inFolder?: RequestFolder,
): Workflow {
  const minutes = inFolder === undefined ? MINUTES.failover : MINUTES.folder;
  const name = `faultline-failover${suffixOf(project)}`;
  const root = wayToRoot(project);
  const run = [
    runStep(project, minutes, envFieldsOf(project, envFiles)),
    `exec faultline run ${FAILOVER_SCENARIOS[level].join(" ")} --failovers ${FAILOVERS}`,
    flags.map(literal).map(quoted).join(" "),
    `--out ${root}results/failover ${REPORTERS}`,
    baselineFlag(project, "results/base"),
  ].join(SCRIPT);
  const runs = [...privateStep(project, inFolder), run];
  const steps = withBaseline(name, { "results/failover": "results/base" }, runs);
  const text = `# Crashes and partitions the protected service's host ${FAILOVERS} times each, under your application's requests.
# A pull request is compared with its base branch. The nightly run keeps that baseline from expiring.
${headOf(name, "32 2 * * *")}
  failover:
    timeout-minutes: ${minutes + MINUTES.others}
${jobOf(project, "failover-report", steps)}`;
  return { [`${root}${FOLDER}/${name}.yml`]: text };
}

/** The field of a step in the project's folder with which Compose reads these files. */
export function envFieldsOf(project: Project, envFiles: readonly string[] = []): readonly string[] {
  const paths = envFiles.map((path) => pathFrom(project.folder, path)).join(",");
  return paths === "" ? [] : [`env: { COMPOSE_ENV_FILES: ${JSON.stringify(paths)} }`];
}

function jobOf(project: Project, artifact: string, steps: readonly string[]): string {
  return `    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
        with: { fetch-depth: 2 }
      - uses: actions/setup-node@v5
        with: { node-version: 24, package-manager-cache: false }
      ${[installStep(project), ...steps].join("\n      ")}
      - if: always()
        uses: actions/upload-artifact@v6
        with:
          name: ${artifact}
          overwrite: true
          path: |
            results
            !results/**/runs/latest
            !results/**/runs/*/disks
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
function stepIn({ repository }: Project, folder: string, fields: readonly string[] = []): string {
  const path = pathFrom(repository, folder);
  const place = path === "" ? [] : [`working-directory: ${JSON.stringify(path)}`];
  return `- ${[...place, ...fields, "run:"].join(FIELD)}`;
}

/** Keeps the workflows and caches of a monorepo's packages apart. */
function suffixOf({ repository, folder }: Project): string {
  const path = pathFrom(
    repository,
    folder.endsWith(`/${TOOL_FOLDER}`) ? join(folder, "../..") : folder,
  );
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

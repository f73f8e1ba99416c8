import { randomInt } from "node:crypto";
import { join, resolve } from "node:path";
import { clusterFolder } from "../../harness/cluster/cluster-file.ts";
import { shortPath } from "../../harness/command-line.ts";
import { isSimulated, usesChildProcesses } from "../../harness/record/beds.ts";
import { canonicalJson } from "../../harness/record/json.ts";
import { commitOf } from "../../harness/record/origin.ts";
import type { Rig } from "../../harness/rig/rig.ts";
import { loadSystem, requireLoaded, systemOf } from "../../harness/systems/registry.ts";
import { renderBatch, summarizeBatch } from "../../reports/batch.ts";
import { summarizeResults } from "../../reports/ci/cases.ts";
import type { Comparison, RunEntry, RunSummary } from "../../reports/ci/summary.ts";
import { describeRun, renderComparison } from "../../reports/ci/text.ts";
import { renderReason, renderVerdict } from "../../reports/text/line.ts";
import { type Baseline, compareWithBaseline } from "../batch/baseline.ts";
import { type GateOptions, gatesFrom, withGates } from "../batch/gate-flags.ts";
import { loadSelection, planBatch, type Selection } from "../batch/plan-batch.ts";
import { prepareReports, type ReportOptions } from "../batch/reporters.ts";
import { entryOf, runBatch } from "../batch/run-batch.ts";
import { prepareRuns, type ScenarioRuns } from "../batch/scenario-runs.ts";
import { allScenarios, expandPattern } from "../batch/select.ts";
import { readIntactSummary } from "../batch/summary-file.ts";
import type { BedName, WorkloadName } from "../plan/choices.ts";
import { readDataFile } from "../plan/data-file.ts";
import { type Plan, parsePlan } from "../plan/plan.ts";
import type { Level } from "../plan/system.ts";
import type { LeftBehind } from "../run/run.ts";
import { renderCluster, statusPrinter } from "./cluster-text.ts";
import { UsageError } from "./failure.ts";
import { progressTo } from "./progress.ts";
import { publish } from "./publish.ts";
import type { Shell } from "./shell.ts";
import type { SeedRange } from "./values.ts";

export interface RunCommandOptions extends ReportOptions, GateOptions {
  readonly system?: string | undefined;
  readonly option?: Readonly<Record<string, string>> | undefined;
  readonly all?: boolean;
  readonly baseline?: string | undefined;
  readonly seed?: number | undefined;
  readonly seeds?: SeedRange | undefined;
  /** Threads of a simulated batch; undefined: one for each core. */
  readonly jobs?: number | undefined;
  readonly bed?: BedName | undefined;
  readonly level?: Level | undefined;
  readonly workload?: WorkloadName | undefined;
  readonly bootMs: number;
  readonly plan?: string | undefined;
  readonly hostCommand?: string | undefined;
  readonly keep: boolean;
  readonly json: boolean;
}

/** A validated command line. */
interface Request extends Selection {
  /** One scenario was named, so the output is that scenario's and not the summary table. */
  readonly isSingle: boolean;
  readonly commit: string;
  readonly baseline: Baseline | null;
  readonly options: RunCommandOptions;
  readonly progress: (line: string) => void;
}

/** Fixed, so that shards and baselines run the same plans. */
const BATCH_SEED = 1;
/** A random seed stays short enough to type. */
const DRAWN_SEED_BELOW = 1_000_000;

/**
 * @returns the exit status
 * @throws UsageError, HarnessError BAD_SCENARIO before anything is started; HarnessError RUN_FOLDER
 */
export async function runCommand(
  patterns: readonly string[],
  options: RunCommandOptions,
  shell: Shell,
): Promise<number> {
  const system =
    options.system === undefined ? undefined : await loadSystem(options.system, shell.cwd);
  const request = readRequest(patterns, { ...options, system }, shell);
  const [first] = request.scenarios;
  const isOneRun = request.isSingle && options.seeds === undefined && first !== undefined;
  return isOneRun ? runOne(first, request, shell) : runMany(request, shell);
}

function readRequest(
  patterns: readonly string[],
  options: RunCommandOptions,
  shell: Shell,
): Request {
  const names = patterns.flatMap((pattern) => expandPattern(pattern, shell.cwd));
  if (options.all === true) names.push(...allScenarios(options.system));
  const [name] = names;
  if (name === undefined) {
    throw new UsageError(
      "name a scenario, or use --all",
      options.system === undefined
        ? "Example: faultline run level2/kill-active"
        : "Example: faultline run any/kill-primary --system etcd",
    );
  }
  const isSingle = names.length === 1 && name === patterns[0] && options.shard === undefined;
  refuseConflicts(options, isSingle);
  const { bed, level, workload, bootMs, out } = options;
  const hostCommand = options.hostCommand?.split(" ").filter((word) => word !== "");
  const commit = commitOf(shell.packageRoot);
  const settings = {
    system: options.system,
    options: options.option,
    bed,
    level,
    workload,
    bootMs,
    out,
    commit,
    hostCommand,
    gates: gatesFrom(options),
  };
  const selection = isSingle
    ? { scenarios: [prepareRuns({ ...settings, name }, shell)], skipped: [] }
    : loadSelection(names, settings, shell);
  for (const scenario of selection.scenarios) {
    if (isSingle) refuseJobs(scenario, options);
    refuseOutsideLocal(scenario, options);
  }
  const file = options.baseline;
  const baseline = file === undefined ? null : readIntactSummary(resolve(shell.cwd, file));
  const progress = progressTo(shell, { isQuiet: options.json });
  return { ...selection, isSingle, commit, baseline, options, progress };
}

async function runOne(scenario: ScenarioRuns, request: Request, shell: Shell): Promise<number> {
  const { options, commit, progress } = request;
  const { out, json } = options;
  const earlier = request.baseline?.runs.find(({ verdict }) => verdict.scenario === scenario.name);
  const plan =
    options.plan === undefined
      ? scenario.planFor(options.seed ?? earlier?.verdict.seed ?? randomInt(DRAWN_SEED_BELOW))
      : readPlan(options.plan, scenario, options, shell);
  const files = prepareReports(options, shell);
  progress(`${plan.scenario}, seed ${plan.seed}, bed ${plan.bed}`);
  const keep = options.keep
    ? (rig: Rig, left: LeftBehind) => keepFailed(rig, left, { plan, out, shell })
    : undefined;
  const began = performance.now();
  const run = entryOf(scenario.title, plan, await scenario.run(plan, progress, keep), began);
  const scenarios = [{ ...scenario, planFor: () => plan }];
  const baseline = await compare([run], { ...request, scenarios }, shell);
  const summary = summarizeResults({ command: "run", commit, runs: [run], baseline });
  const text = renderVerdict(run.verdict, shell.outScreen);
  const own = { document: run.verdict, text, folder: run.record };
  return publish(summary, { files, json, text: singleOutput(own, summary, json, shell) }, shell);
}

async function runMany(request: Request, shell: Shell): Promise<number> {
  const { options, commit, progress, skipped } = request;
  const { seed = BATCH_SEED, seeds = { first: seed, last: seed }, jobs, json } = options;
  const { tasks, shard } = planBatch(request.scenarios, seeds, options.shard);
  const files = prepareReports(options, shell);
  progress(`starting ${tasks.length} ${tasks.length === 1 ? "run" : "runs"}`);
  const onResult = (run: RunEntry, done: number): void =>
    progress(`[${done}/${tasks.length}] ${describeRun(run)}`);
  const runs = await runBatch(tasks, { jobs, onResult }, shell);
  const problems = tasks.length === 0 ? ["every scenario was skipped"] : [];
  if (shell.signal.aborted)
    problems.push(`interrupted after ${runs.length} of ${tasks.length} runs`);
  const baseline = await compare(runs, request, shell);
  const summary = summarizeResults({
    command: "run",
    commit,
    runs,
    skipped,
    problems,
    baseline,
    shard,
  });
  if (!request.isSingle) return publish(summary, { files, json }, shell);
  const document = summarizeBatch(runs);
  const folder = join(resolve(shell.cwd, options.out), "runs");
  const own = { document, text: renderBatch(document, shell.outScreen), folder };
  return publish(summary, { files, json, text: singleOutput(own, summary, json, shell) }, shell);
}

async function compare(
  runs: readonly RunEntry[],
  { baseline, scenarios, progress }: Request,
  shell: Shell,
): Promise<Comparison | null> {
  if (baseline === null || shell.signal.aborted) return null;
  const onResult = (run: RunEntry): void => progress(`[repeat] ${describeRun(run)}`);
  return compareWithBaseline(runs, baseline, (suspects) => {
    const tasks = suspects.flatMap(({ verdict }) => {
      const scenario = scenarios.find(({ name }) => name === verdict.scenario);
      return scenario === undefined ? [] : { scenario, seed: verdict.seed };
    });
    return runBatch(tasks, { onResult }, shell);
  });
}

/** A single scenario's JSON has no field for the baseline, so the comparison goes to stderr. */
function singleOutput(
  own: { readonly document: unknown; readonly text: string; readonly folder: string },
  summary: RunSummary,
  json: boolean,
  shell: Shell,
): string {
  if (json) {
    shell.err(renderComparison(summary, shell.errScreen));
    return `${canonicalJson(own.document, 2)}\n`;
  }
  const comparison = renderComparison(summary, shell.outScreen);
  // A regression comes first, or the output would open with the PASS of the run itself.
  const hasRegressed = (summary.baseline?.regressions.length ?? 0) > 0;
  const parts = hasRegressed ? [comparison, `${own.text}\n`] : [`${own.text}\n`, comparison];
  return `${parts.join("")}${shortPath(own.folder, shell.cwd)}\n`;
}

/** Until Ctrl-C, or `faultline down`. */
async function keepFailed(
  rig: Rig,
  { verdict, faults: open }: LeftBehind,
  by: { readonly plan: Plan; readonly out: string; readonly shell: Shell },
): Promise<void> {
  const { plan, out, shell } = by;
  const { LocalBed } = await import("../../harness/local/local-bed.ts");
  if (!(rig instanceof LocalBed)) return;
  const { ClusterService } = await import("../live/service.ts");
  const name = `kept-${plan.seed}`;
  const folder = clusterFolder(resolve(shell.cwd, out));
  const { runDir } = rig;
  const { level } = verdict;
  const onError = (message: string): void => shell.err(`${message}\n`);
  await rig.release();
  const kept = await ClusterService.open(rig, { name, folder, level, open, onError });
  try {
    shell.err(`${renderReason(verdict, shell.errScreen)}\n`);
    const place = { runDir: shortPath(runDir, shell.cwd), out };
    shell.err(renderCluster(kept.status(), place, shell.errScreen));
    await kept.run(shell.signal, statusPrinter(shell.err, shell.errScreen));
  } finally {
    kept.close();
  }
}

function refuseConflicts(options: RunCommandOptions, isSingle: boolean): void {
  const { seed, seeds, plan, level, workload, bootMs } = options;
  if (!isSingle && (plan !== undefined || options.keep)) {
    throw new UsageError("--plan and --keep need a single scenario", "Name one, without --shard.");
  }
  if (seeds !== undefined && (seed !== undefined || plan !== undefined)) {
    throw new UsageError("--seeds cannot be combined with --seed or --plan", "Give one of them.");
  }
  if (plan !== undefined && (level !== undefined || workload !== undefined || bootMs !== 0)) {
    throw new UsageError(
      "--plan holds the level, the workload and the boot delay already",
      "Leave --level, --workload and --boot-ms out, or change the plan file.",
    );
  }
}

function refuseOutsideLocal(
  { bed }: ScenarioRuns,
  { hostCommand, keep, seeds }: RunCommandOptions,
): void {
  if (!usesChildProcesses(bed) && (hostCommand !== undefined || keep)) {
    throw new UsageError(
      "--host-command and --keep are for real processes",
      "Add --bed local, or leave them out.",
    );
  }
  if (keep && seeds !== undefined) {
    throw new UsageError("--keep cannot be combined with --seeds", "Give one of them.");
  }
}

function refuseJobs({ bed }: ScenarioRuns, { jobs, seeds }: RunCommandOptions): void {
  if (jobs === undefined || (seeds !== undefined && isSimulated(bed))) return;
  throw new UsageError(
    "--jobs is for many seeds in bed sim",
    "Leave it out: parallel real-time runs would distort the timings.",
  );
}

function readPlan(
  given: string,
  { name }: ScenarioRuns,
  options: RunCommandOptions,
  shell: Shell,
): Plan {
  const path = resolve(shell.cwd, given);
  const plan = parsePlan(readDataFile(path), given);
  const { seed, bed } = options;
  if (plan.scenario !== name) {
    throw new UsageError(
      `${given} is a plan of ${plan.scenario}, not of ${name}`,
      `Run it as: faultline run ${plan.scenario} --plan ${given}`,
    );
  }
  if ((seed ?? plan.seed) !== plan.seed || (bed ?? plan.bed) !== plan.bed) {
    throw new UsageError(
      `${given} has seed ${plan.seed} and bed ${plan.bed}`,
      "Leave --seed and --bed out, or leave --plan out.",
    );
  }
  requireLoaded(plan.topology);
  const isOtherSystem =
    options.system !== undefined && systemOf(options) !== systemOf(plan.topology);
  if (isOtherSystem || options.option !== undefined) {
    throw new UsageError(
      `${given} holds its system and options already`,
      "Leave --system and --option out, or leave --plan out.",
    );
  }
  return withGates(plan, gatesFrom(options));
}

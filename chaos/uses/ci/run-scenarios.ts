/**
 * Runs a validated `run` command (run-request.ts) as one run, as a batch, or as a campaign: a
 * resumable range of seeds of one scenario. Then it compares the results with the summary of
 * `--baseline`.
 */
import { randomInt } from "node:crypto";
import { usesContainers } from "../../../harness/record/beds.ts";
import { escapeLines } from "../../../harness/support/input/escape.ts";
import { summarizeResults } from "../../../reports/ci/cases.ts";
import type { Comparison, RunEntry, RunSummary } from "../../../reports/ci/summary.ts";
import type { CampaignSummary } from "../../../reports/model/campaign.ts";
import { describeRun } from "../../../reports/text/results.ts";
import type { RunOptions } from "../../run/run.ts";
import { compareWithBaseline } from "./baseline.ts";
import { openCampaign } from "./campaign-request.ts";
import { containerJobsFor } from "./container-jobs.ts";
import { describeCells } from "./experiment.ts";
import { readPlan } from "./given-plan.ts";
import { planBatch, type Task } from "./plan-batch.ts";
import { prepareReports, type ReportFile } from "./reporters.ts";
import {
  type BatchOptions,
  canBePinned,
  clustersFor,
  entryOf,
  inRunOrder,
  runBatch,
} from "./run-batch.ts";
import { type CampaignContext, runCampaign } from "./run-campaign.ts";
import { isCampaign, type RunRequest } from "./run-request.ts";
import type { ScenarioRuns } from "./scenario-runs.ts";
import { type Skip, skipOfError } from "./skipped-cells.ts";
import { runTable } from "./table/run-table.ts";
import { withParts } from "./table/table.ts";

/** Fixed, so that shards and baselines run the same plans. */
const BATCH_SEED = 1;
/** A random seed stays short enough to type. */
const RANDOM_SEED_BELOW = 1_000_000;

export interface RunContext extends CampaignContext {
  /** Takes over the cluster of a run that has ended, for `--keep-cluster`. */
  readonly keep: NonNullable<RunOptions["keep"]>;
  /** Runs tasks on other machines, for `--queue`. */
  readonly runElsewhere?: typeof runBatch | undefined;
}

export interface RunResults {
  readonly summary: RunSummary;
  /** The reports to write. Their paths were checked before the first run. */
  readonly files: readonly ReportFile[];
  /** Null for a batch or a range of seeds. */
  readonly only: RunEntry | null;
  readonly campaign?: CampaignSummary;
}

export async function runScenarios(request: RunRequest, context: RunContext): Promise<RunResults> {
  const [first] = request.scenarios;
  if (first !== undefined && isCampaign(request.options)) {
    const files = prepareReports(request.options, context);
    return { ...(await runCampaign(first, request.options, context)), files, only: null };
  }
  const isOneRun = request.isSingle && request.options.seeds === undefined && first !== undefined;
  return isOneRun ? runOne(first, request, context) : runMany(request, context);
}

async function runOne(
  scenario: ScenarioRuns,
  request: RunRequest,
  context: RunContext,
): Promise<RunResults> {
  const { options, commit } = request;
  const earlier = request.baseline?.runs.find(({ verdict }) => verdict.scenario === scenario.name);
  const usual = request.isTable ? BATCH_SEED : randomInt(RANDOM_SEED_BELOW);
  const plan =
    options.plan === undefined
      ? scenario.planFor(options.seed ?? earlier?.verdict.seed ?? usual)
      : readPlan(options.plan, scenario, options, context);
  const files = prepareReports(options, context);
  context.progress(`${plan.scenario}, seed ${plan.seed}, bed ${plan.bed}`);
  const planned = { ...scenario, name: plan.scenario, planFor: () => plan };
  const task = { scenario: planned, seed: plan.seed };
  const runs = [...(await runPlanned(task, options.keepCluster === true, context))];
  const isPlain = !options.keepCluster && (options.plan ?? context.runElsewhere) === undefined;
  if (request.isTable && isPlain && runs[0] !== undefined)
    runs[0] = await withParts(runs[0], task, context);
  const baseline = await compare(runs, { ...request, scenarios: [planned] }, context);
  const problems = runs.length === 0 ? ["interrupted after 0 of 1 runs"] : [];
  const summary = summarizeResults({ command: "run", commit, runs, problems, baseline });
  return { summary, files, only: runs[0] ?? null };
}

/** Empty if Ctrl-C came before a worker's result. */
async function runPlanned(
  task: Task,
  isKept: boolean,
  context: RunContext,
): Promise<readonly RunEntry[]> {
  const { runElsewhere, progress, keep } = context;
  if (runElsewhere !== undefined)
    return runElsewhere([task], { onResult: () => undefined }, context);
  const plan = task.scenario.planFor(task.seed);
  const began = performance.now();
  const outcome = await task.scenario.run(plan, progress, isKept ? { keep } : {});
  return [entryOf(task.scenario.title, plan, outcome, began)];
}

async function runMany(request: RunRequest, context: RunContext): Promise<RunResults> {
  const { options, commit } = request;
  const { seed = BATCH_SEED, seeds = { first: seed, last: seed }, jobs } = options;
  const { tasks, shard } = planBatch(request.scenarios, seeds, options.shard);
  const files = prepareReports(options, context);
  for (const line of describeCells(request.scenarios)) context.progress(escapeLines(line));
  context.progress(`starting ${tasks.length} ${tasks.length === 1 ? "run" : "runs"}`);
  const { runElsewhere } = context;
  const [first] = request.scenarios;
  // The seeds of one scenario are recorded as a campaign, so that `--resume` can finish them.
  const isResumable = request.isSingle && first !== undefined && runElsewhere === undefined;
  const campaign = isResumable ? openCampaign(first, options, context) : null;
  const onResult: BatchOptions["onResult"] = (run, done, outcome) => {
    context.progress(`[${done}/${tasks.length}] ${describeRun(run)}`);
    if (outcome !== undefined) campaign?.add(run.verdict.seed, outcome, run.tookMs);
  };
  const { length } = tasks.filter(({ scenario }) => canBePinned(scenario));
  const clusters = runElsewhere === undefined ? clustersFor(length, jobs, context.progress) : [];
  const isShared = request.isTable && !request.isSingle && runElsewhere === undefined;
  const { named } = request;
  const table = isShared ? await runTable(tasks, { ...context, onResult, named, jobs }) : null;
  const containerJobs = runElsewhere === undefined ? await jobsIn(tasks, jobs, context) : 1;
  const batch = { jobs, clusters, containerJobs, onResult, onLongWait: context.progress };
  const all = table?.runs ?? (await (runElsewhere ?? runBatch)(tasks, batch, context));
  // A queue's workers find out only in the run that a fault does not apply to a Compose service.
  const skipOf = ({ verdict }: RunEntry): Skip | null =>
    request.isTable && !request.isSingle ? skipOfError(verdict.broken) : null;
  const runs = withPositions(
    all.filter((run) => skipOf(run) === null),
    request,
  );
  const skipped = [...request.skipped, ...(table?.skipped ?? [])];
  for (const run of all) {
    const skip = skipOf(run);
    if (skip !== null) skipped.push({ scenario: run.verdict.scenario, ...skip });
  }
  campaign?.save();
  const problems =
    tasks.length === 0 ? ["every scenario was skipped"] : [...(table?.problems ?? [])];
  if (context.signal.aborted)
    problems.push(`interrupted after ${runs.length} of ${tasks.length} runs`);
  const baseline = await compare(runs, request, context);
  const results = { commit, runs, skipped, problems, baseline, shard };
  return { summary: summarizeResults({ command: "run", ...results }), files, only: null };
}

async function jobsIn(
  tasks: readonly Task[],
  jobs: number | undefined,
  context: RunContext,
): Promise<number> {
  const contained = tasks.map(({ scenario }) => scenario).filter(({ bed }) => usesContainers(bed));
  const asked = { jobs, runs: contained.length };
  const count = await containerJobsFor([...new Set(contained)], asked, context);
  if (count > 1) context.progress(`${count} clusters in containers at a time`);
  return count;
}

/** Keeps the cells of an experiment in the order given, also after shards are merged. */
function withPositions(runs: readonly RunEntry[], { scenarios }: RunRequest): readonly RunEntry[] {
  const positions = new Map(scenarios.map(({ name }, position) => [name, position]));
  return inRunOrder(
    runs.map((run) => {
      const position = run.verdict.vary && positions.get(run.verdict.scenario);
      return position === undefined ? run : { ...run, position };
    }),
  );
}

async function compare(
  runs: readonly RunEntry[],
  { baseline, scenarios }: RunRequest,
  context: RunContext,
): Promise<Comparison | null> {
  if (baseline === null || context.signal.aborted) return null;
  const onResult = (run: RunEntry): void => context.progress(`[repeat] ${describeRun(run)}`);
  return compareWithBaseline(runs, baseline, (suspects) => {
    const tasks = suspects.flatMap(({ verdict }) => {
      const scenario = scenarios.find(({ name }) => name === verdict.scenario);
      return scenario === undefined ? [] : { scenario, seed: verdict.seed };
    });
    return (context.runElsewhere ?? runBatch)(tasks, { onResult }, context);
  });
}

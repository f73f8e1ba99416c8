/**
 * Runs a campaign: the seeds of one scenario in order, until they are done, time is up or one
 * fails. The seeds run on this machine, or on the workers of a queue.
 */
import { sumOfTallies } from "../../../harness/check/fault-tally.ts";
import { isSimulated, usesContainers } from "../../../harness/record/beds.ts";
import type { CampaignFailure, CampaignState } from "../../../harness/record/campaign-file.ts";
import { defaultJobs } from "../../../harness/support/resources.ts";
import { failoverMsOf } from "../../../harness/systems/registry.ts";
import { summarizeResults } from "../../../reports/ci/cases.ts";
import type { RunSummary } from "../../../reports/ci/summary.ts";
import { type CampaignSummary, summarizeCampaign } from "../../../reports/model/campaign.ts";
import { plainText } from "../../../reports/support/escape.ts";
import { describeRun } from "../../../reports/text/results.ts";
import { profileNamed } from "../../random/draw-plan.ts";
import { faultKindsOf } from "../../random/system-plan.ts";
import { isRandomOnServer } from "../../run/judge-run.ts";
import { WIND_DOWN_MS } from "../../run/steps/search.ts";
import { type Campaign, coveragePointsOf, coverageProblems } from "./campaign.ts";
import { openCampaign } from "./campaign-request.ts";
import { containerJobsFor } from "./container-jobs.ts";
import { openJobs } from "./jobs.ts";
import { canBePinned, clustersFor, runTasks } from "./run-batch.ts";
import type { RunFlags } from "./run-request.ts";
import { prepareRuns, type RunsAsked, type ScenarioRuns } from "./scenario-runs.ts";
import { hashOf, storedEntry } from "./summary-file.ts";
import type { Place } from "./types.ts";

export interface CampaignOptions extends Pick<RunFlags, "timeLimit" | "keepGoing" | "resume"> {
  readonly asked: RunsAsked;
  readonly onFailure: (failure: CampaignFailure) => void;
}

export interface CampaignContext extends Place {
  readonly progress: (line: string) => void;
  /** Milliseconds between the progress lines of simulated seeds. */
  readonly progressEveryMs: number;
  /** Runs the seeds on other machines. Returns the most threads that worked at once. */
  readonly runQueued?:
    | ((campaign: Campaign, options: CampaignOptions) => Promise<number>)
    | undefined;
}

export async function runCampaign(
  scenario: ScenarioRuns,
  flags: RunFlags,
  context: CampaignContext,
): Promise<{ readonly summary: RunSummary; readonly campaign: CampaignSummary }> {
  const { progress, runQueued, signal } = context;
  const campaign = openCampaign(scenario, flags, context);
  const onFailure = ({ seed, verdict, why, replay }: CampaignFailure): void => {
    if (isSimulated(scenario.bed)) progress(`seed ${seed} ${verdict}: ${why[0] ?? ""}`);
    progress(`  ${replay}`);
  };
  const options = { ...flags, asked: scenario.asked, onFailure };
  if (runQueued !== undefined) announce(scenario, campaign, "on the queue's workers", context);
  const telling = setInterval(() => {
    if (isSimulated(scenario.bed)) progress(campaign.progress());
  }, context.progressEveryMs);
  const running = runQueued?.(campaign, options) ?? runHere(scenario, campaign, options, context);
  const jobs = await running.finally(() => clearInterval(telling));
  const state = withUndrawnFaults(campaign.state(), scenario);
  const { requireMarks = false, shard } = flags;
  const listed = coveragePointsOf(state);
  const isShard = shard !== undefined;
  const by = { listed, jobs, requireMarks, isShard, isInterrupted: signal.aborted };
  const summary = summaryOf(state, flags, signal.aborted);
  return { summary, campaign: summarizeCampaign(state, by) };
}

/** Adds the kinds of fault that no random plan chose, so that the summary names them too. */
function withUndrawnFaults(state: CampaignState, { name, asked }: ScenarioRuns): CampaignState {
  const profile = profileNamed(name);
  if (state.faults === undefined || profile === null) return state;
  const kinds = faultKindsOf(profile, { system: asked.system, options: asked.option });
  const undrawn = [...kinds].map(([fault, isTolerated]) => ({
    [fault]: isTolerated ? "not reached in this time" : "off unless `tolerates` allows it",
  }));
  return { ...state, faults: sumOfTallies([...undrawn, state.faults]) };
}

/** The least time for the command's own start, and for the teardown and checks of its last run. */
const OVERHEAD_MS = 5_000;

/**
 * When a search cuts its last run short. A command may overrun its time limit by a tenth, of which
 * at least half is kept for the overhead.
 */
function stopAfterMs(timeLimit: number): number {
  return Math.max(timeLimit, Math.min(1.05 * timeLimit, 1.1 * timeLimit - OVERHEAD_MS));
}

/**
 * A random plan for an external system is a series of rounds of faults and takes about a minute.
 * A campaign of such plans is a search, and its time limit also cuts the last plan short.
 * @returns the time that a run needs for its last round, its recovery and the final read of all
 * writes; 0 if the campaign is no search
 */
function windDownMs(scenario: ScenarioRuns): number {
  const plan = scenario.planFor(1);
  const hasRounds = isRandomOnServer(plan) && plan.steps.length > 0;
  return hasRounds ? WIND_DOWN_MS + 3 * failoverMsOf(plan.topology) : 0;
}

function announce(
  { name }: ScenarioRuns,
  campaign: Campaign,
  where: string,
  { progress }: CampaignContext,
): void {
  const { first, next, last, isOpenEnded } = campaign.state();
  progress(
    `${name}, seeds ${isOpenEnded === true ? `from ${next}` : `${first}..${last}`}, ${where}`,
  );
}

/** @returns the number of runs at a time */
async function runHere(
  scenario: ScenarioRuns,
  campaign: Campaign,
  { jobs, timeLimit = Infinity, keepGoing, onFailure }: CampaignOptions & Pick<RunFlags, "jobs">,
  context: CampaignContext,
): Promise<number> {
  const reserveMs = windDownMs(scenario);
  const isSearch = reserveMs > 0;
  const search = {
    lastRoundAt: Date.now() + timeLimit - reserveMs,
    stopAt: Date.now() + stopAfterMs(timeLimit),
    keepGoing: keepGoing === true,
  };
  // A search's first failure also ends the seeds that run beside it.
  const found = new AbortController();
  const place = {
    ...context,
    signal: AbortSignal.any([context.signal, found.signal]),
    onFinding: (line: string) => context.progress(plainText(line)),
  };
  const timed = isSearch ? prepareRuns({ ...scenario.asked, search }, place) : scenario;
  // The first seed starts in any case. A later one must have time for a few rounds.
  let until = Infinity;
  const lastSeedAt = performance.now() + timeLimit - 1.5 * reserveMs;
  const isReal = !isSimulated(scenario.bed);
  const contained = { jobs, runs: usesContainers(scenario.bed) ? campaign.left() : 0 };
  const containerJobs = await containerJobsFor([scenario], contained, context);
  const pools = isReal
    ? clustersFor(canBePinned(scenario) ? campaign.left() : 0, jobs, context.progress).map((cpus) =>
        openJobs(1, place, cpus),
      )
    : [openJobs(Math.min(jobs ?? defaultJobs(), campaign.left()), context)];
  const count = Math.max(containerJobs, pools.flatMap(({ runners }) => runners).length);
  announce(scenario, campaign, `${count} at a time`, context);
  let isStopped = false;
  const take = () => {
    const seed = isStopped || performance.now() >= until ? null : campaign.take();
    until = lastSeedAt;
    return seed === null ? undefined : { scenario: timed, seed };
  };
  const onLongWait = containerJobs > 1 ? context.progress : undefined;
  await runTasks(
    take,
    pools,
    { ...place, containerJobs, onLongWait },
    ({ seed }, outcome, began) => {
      const failure = campaign.add(seed, outcome, performance.now() - began);
      if (isReal) context.progress(describeRun(outcome));
      if (failure !== null) onFailure(failure);
      isStopped ||= failure !== null && keepGoing === false;
      if (!isSearch || search.keepGoing) return;
      if (failure?.verdict === "fail") found.abort();
      // The set-up is probably wrong, and would break every later seed too.
      isStopped ||= failure?.verdict === "broken" && campaign.state().done === 1;
    },
  ).finally(() => campaign.save());
  return count;
}

function summaryOf(state: CampaignState, flags: RunFlags, isInterrupted: boolean): RunSummary {
  const { command = "run", seeds = null, shard, requireMarks = false } = flags;
  const { profile, level, guest, workload, subject, commit, done } = state;
  const campaign = { parts: [state], requireMarks };
  const variant = [guest, workload, subject?.hash].filter((word) => word !== undefined);
  const batch = hashOf([seeds, profile, level, requireMarks, ...variant]);
  const cause = isInterrupted ? "interrupted" : "out of time";
  return summarizeResults({
    command,
    commit,
    runs: state.failures.flatMap(({ record }) => storedEntry(record) ?? []),
    campaign,
    problems: [
      ...(isInterrupted || done === 0 ? [`${cause} after ${done} seeds`] : []),
      ...(shard === undefined ? coverageProblems(campaign) : []),
    ],
    shard: shard === undefined ? null : { ...shard, batch },
  });
}

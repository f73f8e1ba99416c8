/** `faultline sim`: random plans in simulated time. */

import { join, resolve } from "node:path";
import type { CampaignFailure, CampaignState } from "../../harness/record/campaign-file.ts";
import { canonicalJson } from "../../harness/record/json.ts";
import { commitOf } from "../../harness/record/origin.ts";
import { defaultJobs } from "../../harness/resources.ts";
import { listedMarks } from "../../harness/sim/marks.ts";
import { renderCampaign, summarizeCampaign } from "../../reports/campaign.ts";
import { summarizeResults } from "../../reports/ci/cases.ts";
import type { RunSummary } from "../../reports/ci/summary.ts";
import { Campaign } from "../batch/campaign.ts";
import { coverageProblems } from "../batch/coverage.ts";
import { prepareReports, type ReportOptions } from "../batch/reporters.ts";
import { campaignRuns, runCampaign } from "../batch/run-campaign.ts";
import { prepareRuns } from "../batch/scenario-runs.ts";
import { shardOfSeeds } from "../batch/shard.ts";
import { storedEntry } from "../batch/stored-entry.ts";
import { hashOf } from "../batch/summary-file.ts";
import type { Level } from "../plan/system.ts";
import { needingBullMq } from "../queue/load.ts";
import type { ProfileName } from "../swarm/profiles.ts";
import { progressTo } from "./progress.ts";
import { publish } from "./publish.ts";
import type { Shell } from "./shell.ts";
import type { SeedRange } from "./values.ts";

export interface SimCommandOptions extends ReportOptions {
  readonly seeds: SeedRange;
  readonly profile: ProfileName | "pool";
  readonly level: Level;
  readonly jobs?: number | undefined;
  /** A Redis URL. Its workers run the seeds in place of local threads. */
  readonly queue?: string | undefined;
  /** No seed starts after this time. */
  readonly minutes?: number | undefined;
  readonly keepGoing: boolean;
  readonly resume: boolean;
  /** Every mark must be reached, however few seeds there are. */
  readonly requireMarks: boolean;
  readonly json: boolean;
}

/** Milliseconds between progress lines, on a terminal and in a log. */
const TELL_EVERY = { tty: 2_000, log: 30_000 } as const;

/**
 * @returns the exit status
 * @throws UsageError when there is nothing to resume; HarnessError RUN_FOLDER, NOT_BUILT
 */
export async function simCommand(options: SimCommandOptions, shell: Shell): Promise<number> {
  const { profile, level, out, json, shard, requireMarks, queue } = options;
  const seeds = shardOfSeeds(options.seeds, shard);
  const files = prepareReports(options, shell);
  const commit = commitOf(shell.packageRoot);
  const folder = resolve(shell.cwd, out);
  const words = [profile, ...(level === 2 ? [] : [`level${level}`]), seeds.first, seeds.last];
  const file = join(folder, "sim", `${words.join("-")}.json`);
  const isResumed = options.resume;
  const asked = campaignRuns({ profile, level, out, commit });
  // Refuses a level that the profile lacks, before a worker would.
  prepareRuns(asked, shell);
  const campaign = Campaign.open({ file, profile, level, seeds, commit, isResumed });
  let jobs = Math.min(options.jobs ?? defaultJobs(), campaign.left());
  const progress = progressTo(shell, { isQuiet: json });
  const where = queue === undefined ? `${jobs} at a time` : "on the queue's workers";
  progress(`${asked.name}, seeds ${seeds.first}..${seeds.last}, ${where}`);
  const every = shell.errScreen.isTty ? TELL_EVERY.tty : TELL_EVERY.log;
  const telling = setInterval(() => progress(campaign.progress()), every);
  const onFailure = ({ seed, verdict, why, replay }: CampaignFailure): void => {
    progress(`seed ${seed} ${verdict}: ${why[0] ?? ""}`);
    progress(`  ${replay}`);
  };
  try {
    const run = { ...options, asked, jobs, onFailure };
    if (queue === undefined) await runCampaign(campaign, run, shell);
    else {
      const { runQueued } = await needingBullMq(import("../queue/coordinator.ts"));
      jobs = await runQueued(campaign, { ...run, queue, onProgress: progress }, shell);
    }
  } finally {
    clearInterval(telling);
  }
  const state = campaign.state();
  const isShard = shard !== undefined;
  const isInterrupted = shell.signal.aborted;
  const own = summarizeCampaign(state, {
    listed: listedMarks(level),
    jobs,
    requireMarks,
    isShard,
    isInterrupted,
  });
  const text = `${json ? canonicalJson(own, 2) : renderCampaign(own, shell.outScreen)}\n`;
  // The JSON of a shard is its summary, which `merge` can read.
  const output = { files, json, text: json && isShard ? undefined : text };
  return publish(summaryOf(state, options, isInterrupted), output, shell);
}

function summaryOf(
  state: CampaignState,
  options: SimCommandOptions,
  isInterrupted: boolean,
): RunSummary {
  const { seeds, profile, level, shard, requireMarks } = options;
  const campaign = { parts: [state], requireMarks };
  const batch = hashOf([seeds, profile, level, requireMarks]);
  return summarizeResults({
    command: "sim",
    commit: state.commit,
    runs: state.failures.flatMap(({ record }) => storedEntry(record) ?? []),
    campaign,
    problems: [
      ...(isInterrupted ? [`interrupted after ${state.done} seeds`] : []),
      ...(shard === undefined ? coverageProblems(campaign) : []),
    ],
    shard: shard === undefined ? null : { ...shard, batch },
  });
}

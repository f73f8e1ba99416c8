/** `faultline sim`: random plans in simulated time. */

import type { CampaignFailure } from "../../../harness/record/campaign-file.ts";
import { canonicalJson } from "../../../harness/record/json.ts";
import { commitOf } from "../../../harness/record/origin.ts";
import { defaultJobs } from "../../../harness/support/resources.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { isModulePath } from "../../../harness/support/user-module.ts";
import { coveragePointsAt } from "../../../harness/systems/registry.ts";
import { loadGuest } from "../../../harness/systems/vm/guests/registry.ts";
import { loadWorkload } from "../../../harness/workload/registry.ts";
import type { RunSummary } from "../../../reports/ci/summary.ts";
import { summarizeCampaign } from "../../../reports/model/campaign.ts";
import { renderCampaign } from "../../../reports/text/campaign.ts";
import {
  type CampaignRequest,
  campaignSummary,
  openCampaign,
} from "../../experiments/batch/campaign-request.ts";
import { prepareReports, reportingFullDisk } from "../../experiments/batch/reporters.ts";
import { runCampaign } from "../../experiments/batch/run-campaign.ts";
import { needingBullMq } from "../../experiments/queue/load.ts";
import { progressTo } from "../shared/progress.ts";
import { type Output, publish } from "../shared/publish.ts";
import type { Shell } from "../shared/shell.ts";

export interface SimCommandOptions extends CampaignRequest {
  readonly jobs?: number | undefined;
  /** A Redis URL. Its workers run the seeds in place of local threads. */
  readonly queue?: string | undefined;
  /** No seed starts after this time. */
  readonly minutes?: number | undefined;
  readonly keepGoing: boolean;
  readonly json: boolean;
}

/** Milliseconds between progress lines, on a terminal and in a log. */
const TELL_EVERY = { tty: 2_000, log: 30_000 } as const;

/**
 * @returns the exit status
 * @throws UsageError when there is nothing to resume; HarnessError RUN_FOLDER, NOT_BUILT
 */
export async function simCommand(given: SimCommandOptions, shell: Shell): Promise<number> {
  const about = { command: "sim", commit: commitOf(shell.packageRoot) } as const;
  const { summary, output } = await reportingFullDisk(about, given, shell, () =>
    simulate(given, shell),
  );
  return publish(summary, output, shell);
}

async function simulate(
  given: SimCommandOptions,
  shell: Shell,
): Promise<{ readonly summary: RunSummary; readonly output: Output }> {
  const options = {
    ...given,
    workload: await loadWorkload(given.workload, shell.cwd),
    guest: await loadGuest(given.guest, shell.cwd),
  };
  const { level, json, shard, requireMarks, queue } = options;
  if (
    queue !== undefined &&
    [options.guest, options.workload].some((name = "") => isModulePath(name))
  ) {
    throw new UsageError(
      "a queue's workers run only built-in guests and workloads",
      "Leave --queue out.",
    );
  }
  const files = prepareReports(options, shell);
  const { campaign, asked, seeds } = openCampaign(options, shell);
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
      const { runQueued } = await needingBullMq(import("../../experiments/queue/coordinator.ts"));
      jobs = await runQueued(campaign, { ...run, queue, onProgress: progress }, shell);
    }
  } finally {
    clearInterval(telling);
  }
  const state = campaign.state();
  const isShard = shard !== undefined;
  const isInterrupted = shell.signal.aborted;
  const own = summarizeCampaign(state, {
    listed: coveragePointsAt(level),
    jobs,
    requireMarks,
    isShard,
    isInterrupted,
  });
  const text = `${json ? canonicalJson(own, 2) : renderCampaign(own, shell.outScreen)}\n`;
  // The JSON of a shard is its summary, which `merge` can read.
  const output = { files, json, text: json && isShard ? undefined : text };
  return { summary: campaignSummary(state, options, isInterrupted), output };
}

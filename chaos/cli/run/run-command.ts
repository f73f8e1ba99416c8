/**
 * `faultline run`, and its preset `sim`: runs scenarios and prints the results. With `sim`,
 * `--time-limit` or `--resume` the runs form a campaign: one scenario for many seeds, with progress
 * that can be resumed.
 */
import { once } from "node:events";
import { dirname, join, resolve } from "node:path";
import { canonicalJson } from "../../../harness/record/json.ts";
import { revisionOf } from "../../../harness/record/project.ts";
import type { Rig } from "../../../harness/rig/rig.ts";
import { shortPath } from "../../../harness/support/command-line.ts";
import { escapeLines } from "../../../harness/support/input/escape.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import type { RunSummary } from "../../../reports/ci/summary.ts";
import { summarizeBatch } from "../../../reports/model/batch.ts";
import { renderBatch } from "../../../reports/text/batch.ts";
import { renderCampaign } from "../../../reports/text/campaign.ts";
import { renderReason, renderVerdict } from "../../../reports/text/line.ts";
import { renderComparison } from "../../../reports/text/results.ts";
import { needingBullMq } from "../../experiments/queue/load.ts";
import type { KeptProject, LeftBehind } from "../../run/run.ts";
import { reportingFullDisk } from "../../uses/ci/reporters.ts";
import { isCampaign, type RunFlags, readRequest } from "../../uses/ci/run-request.ts";
import { type RunContext, type RunResults, runScenarios } from "../../uses/ci/run-scenarios.ts";
import type { Place } from "../../uses/ci/types.ts";
import { renderCluster, statusPrinter } from "../cluster/cluster-text.ts";
import { placeOf } from "../cluster/place.ts";
import { reportFailure } from "../shared/failure.ts";
import { progressTo } from "../shared/progress.ts";
import { publish } from "../shared/publish.ts";
import type { Shell } from "../shared/shell.ts";
import { printWorkloadNotes } from "../shared/workload-notes.ts";

/** What one named scenario prints in place of the summary table. */
interface OwnOutput {
  readonly document: unknown;
  readonly text: string;
  readonly folder: string;
}

interface Typed {
  readonly json: boolean;
  readonly verbose?: boolean | undefined;
  readonly runs?: number | undefined;
}

/** Milliseconds between a campaign's progress lines, on a terminal and in a log. */
const PROGRESS_EVERY = { tty: 2_000, log: 30_000 } as const;

/**
 * @returns the exit status
 * @throws UsageError, HarnessError BAD_SCENARIO before anything is started; HarnessError RUN_FOLDER
 */
export async function runCommand(
  patterns: readonly string[],
  flags: RunFlags & Typed,
  shell: Shell,
): Promise<number> {
  const removals: Promise<unknown>[] = [];
  const deferRemoval = (removal: Promise<unknown>): void => {
    removals.push(removal.catch((error: unknown) => reportFailure(error, shell)));
  };
  try {
    return await runAndPublish(patterns, flags, { ...shell, deferRemoval });
  } finally {
    await Promise.all(removals);
  }
}

async function runAndPublish(
  patterns: readonly string[],
  { verbose, ...typed }: RunFlags & Typed,
  shell: Shell & Place,
): Promise<number> {
  const options = { ...typed, ...seedsOf(typed), queue: queueOf(typed, shell) };
  const { json, out, command = "run" } = options;
  const request = await readRequest(patterns, options, shell);
  const workloads = request.scenarios.map(({ asked }) => asked.workload);
  printWorkloadNotes(workloads, shell);
  const progress = progressTo(shell, { isQuiet: json });
  const about = { command, commit: request.commit };
  const results = await reportingFullDisk(about, options, shell, () =>
    runScenarios(request, {
      ...shell,
      ...onWorkers(options.queue, progress, shell),
      progress,
      progressEveryMs: shell.errScreen.isTty ? PROGRESS_EVERY.tty : PROGRESS_EVERY.log,
      keep: (rig, left) => keepUp(rig, left, out, shell),
    }),
  );
  const { summary, files, campaign } = results;
  let text: string | undefined;
  if (campaign === undefined) {
    if (request.isSingle)
      text = singleOutput(ownOutput(results, { out, verbose }, shell), summary, json, shell);
  } else if (!json) text = `${renderCampaign(campaign, shell.outScreen)}\n`;
  // The JSON of a shard is its summary, which `merge` can read.
  else if (options.shard === undefined) text = `${canonicalJson(campaign, 2)}\n`;
  return publish(summary, { files, json, text }, shell);
}

/** `--runs` counts seeds from `--seed`, as in `compare`. */
function seedsOf({
  runs,
  seed = 1,
}: Pick<RunFlags, "seed"> & { runs?: number | undefined }): Pick<RunFlags, "seed" | "seeds"> {
  return runs === undefined
    ? {}
    : { seed: undefined, seeds: { first: seed, last: seed + runs - 1 } };
}

/**
 * The URL of the worker queue, or undefined to run on this machine. Campaigns use FAULTLINE_QUEUE
 * whenever it is set. Other runs, such as a pasted replay command, use it only with `--queue`.
 */
function queueOf(flags: RunFlags, { env, err }: Shell): string | undefined {
  const url = env["FAULTLINE_QUEUE"] || undefined;
  if (typeof flags.queue === "string") return flags.queue;
  if (flags.queue === true && url === undefined)
    throw new UsageError("--queue needs a URL", "Give redis://host:6379, or set FAULTLINE_QUEUE.");
  if (flags.queue === true || url === undefined) return url;
  if (!isCampaign(flags)) {
    err("running on this machine; add --queue to use FAULTLINE_QUEUE\n");
    return undefined;
  }
  if (flags.jobs === undefined) return url;
  throw new UsageError("--jobs cannot be combined with FAULTLINE_QUEUE", "Give one of them.");
}

function onWorkers(
  queue: string | undefined,
  progress: (line: string) => void,
  shell: Shell,
): Pick<RunContext, "runElsewhere" | "runQueued"> {
  if (queue === undefined) return {};
  const onProgress = (line: string): void => progress(escapeLines(line));
  return {
    async runElsewhere(tasks, { onResult }, place) {
      const { runOnWorkers } = await needingBullMq(
        import("../../experiments/queue/queued-runs.ts"),
      );
      return runOnWorkers(tasks, { queue, onResult, onProgress }, place);
    },
    async runQueued(campaign, options) {
      const { runQueued } = await needingBullMq(import("../../experiments/queue/coordinator.ts"));
      return runQueued(campaign, { ...options, queue, onProgress }, shell);
    },
  };
}

function ownOutput(
  { only, summary }: RunResults,
  { out, verbose = false }: { readonly out: string; readonly verbose: boolean | undefined },
  { cwd, outScreen }: Shell,
): OwnOutput {
  if (only !== null) {
    const { verdict, record } = only;
    const brief = verbose ? undefined : { folder: shortPath(join(dirname(record), "latest"), cwd) };
    return { document: verdict, text: renderVerdict(verdict, outScreen, brief), folder: record };
  }
  const document = summarizeBatch(summary.runs);
  const folder = join(resolve(cwd, out), "runs");
  return { document, text: renderBatch(document, outScreen), folder };
}

/** A single scenario's JSON has no field for the baseline, so the comparison goes to stderr. */
function singleOutput(own: OwnOutput, results: RunSummary, json: boolean, shell: Shell): string {
  const summary = { project: revisionOf(shell), ...results };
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

/**
 * For `--keep-cluster`: keeps a run's cluster up until Ctrl-C or `faultline down`. `rig` is
 * the harness's handle on that cluster.
 */
async function keepUp(
  rig: Rig | KeptProject,
  left: LeftBehind,
  out: string,
  shell: Shell,
): Promise<void> {
  const { cwd, err, errScreen } = shell;
  if ("guide" in rig) {
    err(`${renderReason(left.verdict, errScreen)}\n${rig.guide.join("\n")}\n`);
    if (!shell.signal.aborted) await once(shell.signal, "abort");
    return;
  }
  const { keepCluster } = await import("../../uses/cluster/service.ts");
  const onError = (message: string): void => err(`${message}\n`);
  await keepCluster(rig, left, { out: resolve(cwd, out), onError }, (kept) => {
    const status = kept.status();
    err(`${renderReason(left.verdict, errScreen)}\n`);
    const place = placeOf({ out }, shell);
    err(renderCluster(status, { runDir: shortPath(status.runDir, cwd), place }, errScreen));
    return kept.run(shell.signal, statusPrinter(err, errScreen, place, shell.startedAt));
  });
}

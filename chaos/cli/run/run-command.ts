/** `faultline run`: prints the results of scenarios. */
import { join, resolve } from "node:path";
import { canonicalJson } from "../../../harness/record/json.ts";
import type { Rig } from "../../../harness/rig/rig.ts";
import { shortPath } from "../../../harness/support/command-line.ts";
import { escapeLines } from "../../../harness/support/input/escape.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import type { RunSummary } from "../../../reports/ci/summary.ts";
import { summarizeBatch } from "../../../reports/model/batch.ts";
import { renderBatch } from "../../../reports/text/batch.ts";
import { renderReason, renderVerdict } from "../../../reports/text/line.ts";
import { renderComparison } from "../../../reports/text/results.ts";
import { reportingFullDisk } from "../../experiments/batch/reporters.ts";
import { type RunFlags, readRequest } from "../../experiments/batch/run-request.ts";
import {
  type RunContext,
  type RunResults,
  runScenarios,
} from "../../experiments/batch/run-scenarios.ts";
import { needingBullMq } from "../../experiments/queue/load.ts";
import type { LeftBehind } from "../../run/run.ts";
import { renderCluster, statusPrinter } from "../cluster/cluster-text.ts";
import { placeOf } from "../cluster/place.ts";
import { progressTo } from "../shared/progress.ts";
import { publish } from "../shared/publish.ts";
import type { Shell } from "../shared/shell.ts";

/** What one named scenario prints in place of the summary table. */
interface OwnOutput {
  readonly document: unknown;
  readonly text: string;
  readonly folder: string;
}

/**
 * @returns the exit status
 * @throws UsageError, HarnessError BAD_SCENARIO before anything is started; HarnessError RUN_FOLDER
 */
export async function runCommand(
  patterns: readonly string[],
  options: RunFlags & { readonly json: boolean },
  shell: Shell,
): Promise<number> {
  const { json, out } = options;
  const request = await readRequest(patterns, options, shell);
  const progress = progressTo(shell, { isQuiet: json });
  const about = { command: "run", commit: request.commit } as const;
  const results = await reportingFullDisk(about, options, shell, async () =>
    runScenarios(request, {
      ...shell,
      progress,
      runElsewhere: await onWorkers(options.queue, progress, shell),
      keep: (rig, left) => keepFailed(rig, left, out, shell),
    }),
  );
  const { summary, files } = results;
  const text = request.isSingle
    ? singleOutput(ownOutput(results, out, shell), summary, json, shell)
    : undefined;
  return publish(summary, { files, json, text }, shell);
}

/** FAULTLINE_QUEUE alone does not move a run to other machines. */
async function onWorkers(
  given: string | true | undefined,
  progress: (line: string) => void,
  { env }: Shell,
): Promise<RunContext["runElsewhere"]> {
  if (given === undefined) return undefined;
  const queue = given === true ? env["FAULTLINE_QUEUE"] : given;
  if (queue === undefined)
    throw new UsageError("--queue needs a URL", "Give redis://host:6379, or set FAULTLINE_QUEUE.");
  const { runOnWorkers } = await needingBullMq(import("../../experiments/queue/queued-runs.ts"));
  const onProgress = (line: string): void => progress(escapeLines(line));
  return (tasks, { onResult }, place) =>
    runOnWorkers(tasks, { queue, onResult, onProgress }, place);
}

function ownOutput(
  { only, summary }: RunResults,
  out: string,
  { cwd, outScreen }: Shell,
): OwnOutput {
  if (only !== null) {
    const { verdict, record } = only;
    return { document: verdict, text: renderVerdict(verdict, outScreen), folder: record };
  }
  const document = summarizeBatch(summary.runs);
  const folder = join(resolve(cwd, out), "runs");
  return { document, text: renderBatch(document, outScreen), folder };
}

/** A single scenario's JSON has no field for the baseline, so the comparison goes to stderr. */
function singleOutput(own: OwnOutput, summary: RunSummary, json: boolean, shell: Shell): string {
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
async function keepFailed(rig: Rig, left: LeftBehind, out: string, shell: Shell): Promise<void> {
  const { cwd, err, errScreen } = shell;
  const { keepCluster } = await import("../../live/keep.ts");
  const onError = (message: string): void => err(`${message}\n`);
  await keepCluster(rig, left, { out: resolve(cwd, out), onError }, (kept) => {
    const status = kept.status();
    err(`${renderReason(left.verdict, errScreen)}\n`);
    const place = placeOf({ out }, shell);
    err(renderCluster(status, { runDir: shortPath(status.runDir, cwd), place }, errScreen));
    return kept.run(shell.signal, statusPrinter(err, errScreen, place));
  });
}

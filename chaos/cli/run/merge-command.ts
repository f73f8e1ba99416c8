/** `faultline merge`: joins the summaries of runs that were split with `--shard` into one. */

import { summarizeResults } from "../../../reports/ci/cases.ts";
import { compareWithBaseline } from "../../uses/ci/baseline.ts";
import { mergeShards } from "../../uses/ci/merge.ts";
import { prepareReports, type ReportOptions } from "../../uses/ci/reporters.ts";
import { readBaseline } from "../../uses/ci/summary-file.ts";
import { publish } from "../shared/publish.ts";
import type { Shell } from "../shared/shell.ts";

interface MergeOptions extends ReportOptions {
  readonly baseline?: string | undefined;
  readonly json: boolean;
}

/** @returns the exit status */
export async function mergeCommand(
  paths: readonly string[],
  options: MergeOptions,
  shell: Shell,
): Promise<number> {
  const merged = mergeShards(paths, shell.cwd);
  let { baseline } = merged;
  if (options.baseline !== undefined) {
    const summary = readBaseline(options.baseline, shell.cwd);
    baseline = await compareWithBaseline(merged.runs, summary);
  }
  const files = prepareReports(options, shell);
  return publish(summarizeResults({ ...merged, baseline }), { files, json: options.json }, shell);
}

/** Finds the results of the last `run`, `sim`, `suite` or `merge` in an `--out` folder. */
import { existsSync, readdirSync, realpathSync } from "node:fs";
import { basename, join } from "node:path";
import { startedAtOf } from "../../../harness/record/run-folder.ts";
import type { RunSummary } from "../../../reports/ci/summary.ts";
import { readIntactSummary, SHARD_FILE, summaryFileName } from "./summary-file.ts";

/**
 * Null if a run has started since, as `replay` and `up` do, which write no summary.
 * @throws UsageError for a damaged summary, whose failures the last run alone would hide
 */
export function latestBatchIn(out: string): RunSummary | null {
  if (!existsSync(out)) return null;
  const link = join(out, "runs", "latest");
  const lastRun = existsSync(link) ? basename(realpathSync(link)) : "";
  const lastStart = startedAtOf(lastRun) ?? "";
  const isCurrent = ({ date, runs }: RunSummary): boolean =>
    (date ?? "") >= lastStart || runs.some(({ record }) => basename(record) === lastRun);
  const newest = readdirSync(out)
    .filter((name) => name === summaryFileName(null) || SHARD_FILE.test(name))
    .map((name) => readIntactSummary(join(out, name)))
    .filter(isCurrent)
    .sort((left, right) => (left.date ?? "").localeCompare(right.date ?? ""))
    .at(-1);
  if (newest === undefined) return null;
  // The folder may have moved since the summary was written.
  const runs = newest.runs.map((run) => {
    const here = join(out, "runs", basename(run.record));
    return run.record !== "" && existsSync(here) ? { ...run, record: realpathSync(here) } : run;
  });
  return { ...newest, runs };
}

/** `faultline report`: writes the HTML report of stored runs and prints its path. */

import { existsSync, readdirSync, realpathSync, writeFileSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { worstVerdict } from "../../../harness/check/verdict.ts";
import { isLiveFolder } from "../../../harness/record/incidents.ts";
import { makeFolder } from "../../../harness/record/make-folder.ts";
import { SUITE_REPLAY } from "../../../harness/record/suite-replay.ts";
import { shortPath } from "../../../harness/support/command-line.ts";
import { HarnessError, messageOf } from "../../../harness/support/errors.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { batchCases, failuresWithoutRun } from "../../../reports/ci/cases.ts";
import type { RunSummary } from "../../../reports/ci/summary.ts";
import { type Trend, trendsOf } from "../../../reports/history/trends.ts";
import { renderHistory } from "../../../reports/html/history.ts";
import { renderLiveReport } from "../../../reports/html/live.ts";
import { renderReport } from "../../../reports/html/report.ts";
import type { ReportedRun } from "../../../reports/model/details.ts";
import { findRunFolders, readRuns } from "../../../reports/model/stored-runs.ts";
import { plainText } from "../../../reports/support/escape.ts";
import { renderChanges } from "../../../reports/text/history.ts";
import { loadScenario, scenarioNames } from "../../plan/catalogue.ts";
import { latestBatchIn } from "../../uses/ci/latest-batch.ts";
import { FOREIGN, isForeignFile } from "../../uses/ci/own-results.ts";
import { renderHtml } from "../../uses/ci/reporters.ts";
import { joinBuilds, readSummaries, type Summaries } from "../../uses/ci/stored-builds.ts";
import { summaryFileName, summaryIn } from "../../uses/ci/summary-file.ts";
import { type Shell, STATUS } from "../shared/shell.ts";
import { OUT_FOLDER } from "../shared/values.ts";

const PATH_HINT = "Name a folder written by faultline run, such as .faultline/runs/latest.";
const TRACE_HINT = "faultline trace <folder> prints the events of an unfinished run.";

interface Report {
  readonly page: string;
  readonly leftOut: readonly string[];
  readonly upgradeHint?: string | undefined;
}

/**
 * @param folders empty for the results of the last command
 * @throws UsageError for a wrong path; HarnessError BAD_RECORD if no run is readable
 */
export async function reportCommand(
  folders: readonly string[],
  output: string,
  shell: Shell,
): Promise<number> {
  // This also keeps a mistyped --output from overwriting a file in a run folder.
  if (!/\.html?$/i.test(output)) {
    throw new UsageError(`--output must end in .html, got ${output}`, "Try --output report.html.");
  }
  const { page, leftOut, upgradeHint } =
    folders.length === 0 ? await reportOfLatest(shell) : reportOfResults(folders, shell);
  for (const why of leftOut) shell.err(`left out: ${plainText(why)}\n`);
  if (upgradeHint !== undefined) shell.err(`${upgradeHint}\n`);
  writeReport(page, output, shell);
  return leftOut.length === 0 ? STATUS.done : STATUS.crashed;
}

/** The last run of a batch may have passed although the batch failed. */
async function reportOfLatest(shell: Shell): Promise<Report> {
  const batch = latestBatchIn(resolve(shell.cwd, OUT_FOLDER));
  if (batch === null) return reportOfResults([`${OUT_FOLDER}/runs/latest`], shell);
  const stored = readRuns(batch.runs.map(({ record }) => record).filter(existsSync));
  const byRecord = new Map(stored.runs.map((run) => [run.record, run]));
  const runs = batch.runs.map((entry) => ({ ...entry, ...byRecord.get(entry.record) }));
  const { unreadable: leftOut, upgradeHint } = stored;
  return { page: await renderHtml({ ...batch, runs }), leftOut, upgradeHint };
}

function reportOfResults(folders: readonly string[], shell: Shell): Report {
  const [only = "", ...others] = folders.map((given) => resolve(shell.cwd, given));
  if (others.length === 0 && isLiveFolder(only))
    return { page: renderLiveReport(only), leftOut: [] };
  const found = folders.map((given) => resultsIn(given, shell));
  const summaries = found.flatMap((each) => each.commands);
  const stored = readRuns(found.flatMap(({ records }) => records));
  const { runs, unreadable } = stored;
  const upgradeHint = [stored, ...found].find((each) => each.upgradeHint)?.upgradeHint;
  const damaged = new Map(found.flatMap((each) => [...each.damaged]));
  const leftOut = [...unreadable, ...damaged.values()];
  const trends = trendsOf(
    joinBuilds(
      found.flatMap(({ builds }) => builds),
      runs,
    ),
  );
  // Scripts read the path from stdout.
  shell.err(renderChanges(trends, shell.errScreen));
  if (runs.length === 0 && summaries.flatMap(failuresWithoutRun).length === 0) {
    if (trends.length > 0) return { page: renderHistory(trends, leftOut), leftOut, upgradeHint };
    const hint = upgradeHint ?? (unreadable.length > 0 ? TRACE_HINT : PATH_HINT);
    throw new HarnessError("BAD_RECORD", leftOut.join("\n"), { hint });
  }
  return { page: pageOfRuns(runs, summaries, trends, leftOut), leftOut, upgradeHint };
}

function pageOfRuns(
  runs: readonly ReportedRun[],
  summaries: readonly RunSummary[],
  trends: readonly Trend[],
  leftOut: readonly string[],
): string {
  const regressions = summaries.flatMap(({ baseline }) => baseline?.regressions ?? []);
  const incomplete = summaries.flatMap(batchCases).filter(({ name }) => name === "incomplete");
  const notes = [...incomplete.flatMap(({ why }) => why), ...leftOut];
  const failedTests = summaries.flatMap(failuresWithoutRun);
  const verdict = worstVerdict([
    ...failedTests.map(({ status }) => status),
    ...runs.map((run) => run.verdict.verdict),
    ...notes.map(() => "unknown"),
    ...regressions.map((regression) => regression.verdict),
  ]);
  const commits = new Set(
    trends.flatMap(({ builds }) => builds.map(({ project }) => project.commit)),
  );
  const hasHistory = commits.size > 1 || trends.some(({ builds }) => builds.length > 1);
  const summary = summaries.length === 1 ? summaries[0] : undefined;
  return renderReport(withTitles(runs, summaries), {
    failedTests,
    verdict,
    notes,
    summary,
    regressions,
    trends: hasHistory ? trends : [],
  });
}

/** A run folder has no title. Its command's summary does, and so does a built-in scenario. */
function withTitles(
  runs: readonly ReportedRun[],
  summaries: readonly RunSummary[],
): readonly ReportedRun[] {
  const entries = summaries.flatMap((summary) => summary.runs);
  const byFolder = new Map(entries.map((entry) => [basename(entry.record), entry]));
  const used = new Set(runs.map(({ verdict }) => verdict.scenario));
  const builtIn = new Map(
    scenarioNames().flatMap((name) => (used.has(name) ? [[name, loadScenario(name).title]] : [])),
  );
  return runs.map((run) => {
    const { scenario, replay } = run.verdict;
    const title = replay === SUITE_REPLAY ? undefined : builtIn.get(scenario);
    return { ...(title && { title }), ...byFolder.get(basename(run.record)), ...run };
  });
}

/**
 * The folder's own summary, and that of each suite with runs below it. A summary without its runs
 * may be a baseline, whose failures are not those of this build. So a suite that started no cluster
 * counts only if it is directly below the folder's own summary, and is of the same commit.
 */
function commandsIn(
  path: string,
  records: readonly string[],
  { damaged }: Summaries,
): readonly RunSummary[] {
  const read = (folder: string): readonly RunSummary[] =>
    damaged.has(join(folder, summaryFileName(null))) ? [] : summaryIn(folder);
  const root = realpathSync(path);
  const parents = new Set(records.map((record) => relative(root, dirname(dirname(record)))));
  const below = [...parents]
    .filter((folder) => folder !== "" && !folder.startsWith(".."))
    .flatMap((folder) => read(join(path, folder)));
  const own = read(path);
  const withoutRuns = own.flatMap((summary) =>
    readdirSync(path, { withFileTypes: true })
      .filter((entry) => entry.isDirectory() && !parents.has(entry.name))
      .flatMap(({ name }) => read(join(path, name)))
      .filter((other) => other.runs.length === 0 && commitIn(other) === commitIn(summary)),
  );
  return [...own, ...[...below, ...withoutRuns].filter(({ command }) => command === "suite")];
}

/** A job that installs tap between its commands changes tracked files. */
function commitIn({ project }: RunSummary): string | undefined {
  return project?.commit?.replace(/-dirty$/, "");
}

function writeReport(page: string, output: string, shell: Shell): void {
  const path = resolve(shell.cwd, output);
  orUsageError(`cannot write the report to ${output}`, "Name another file with --output.", () => {
    if (isForeignFile(path)) throw new Error(FOREIGN);
    makeFolder(dirname(path));
    writeFileSync(path, page);
  });
  shell.out(`${shortPath(path, shell.cwd)}\n`);
}

function resultsIn(
  given: string,
  { cwd }: Shell,
): Summaries & { readonly records: readonly string[]; readonly commands: readonly RunSummary[] } {
  const path = resolve(cwd, given);
  if (!existsSync(path)) throw new UsageError(`${given} does not exist`, PATH_HINT);
  if (isLiveFolder(path))
    throw new UsageError(
      `${given} belongs to a live cluster`,
      "Name it alone: it gets a page of its own.",
    );
  const found = orUsageError(`cannot search ${given}`, PATH_HINT, () => ({
    records: findRunFolders(path),
    ...readSummaries(path),
  }));
  const commands = commandsIn(path, found.records, found);
  const failedTests = commands.flatMap(failuresWithoutRun);
  if (found.records.length + found.builds.length + found.damaged.size + failedTests.length === 0)
    throw new UsageError(`${given} is not a folder with runs, or a summary of runs`, PATH_HINT);
  return { ...found, commands };
}

function orUsageError<Result>(what: string, hint: string, access: () => Result): Result {
  try {
    return access();
  } catch (error: unknown) {
    throw new UsageError(`${what}: ${messageOf(error)}`, hint);
  }
}

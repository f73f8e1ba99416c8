/** `faultline suite`: runs the user's tap files and reports their assertions and run folders. */

import { EXIT_STATUS } from "../../../harness/check/verdict.ts";
import { commitOf } from "../../../harness/record/origin.ts";
import { revisionOf } from "../../../harness/record/project.ts";
import { shortPath } from "../../../harness/support/command-line.ts";
import { isTrouble, summarizeResults } from "../../../reports/ci/cases.ts";
import type { RunEntry, RunSummary } from "../../../reports/ci/summary.ts";
import { plainText } from "../../../reports/support/escape.ts";
import { describeRun, renderSummary } from "../../../reports/text/results.ts";
import { compareWithBaseline, type Rerun } from "../../uses/ci/baseline.ts";
import { isSameTest } from "../../uses/ci/counterparts.ts";
import { prepareReports, type ReportOptions } from "../../uses/ci/reporters.ts";
import { runTap, type TapRun, tapIn, type Waits } from "../../uses/ci/run-tap.ts";
import { recordAssertions } from "../../uses/ci/suite-runs.ts";
import { readBaseline } from "../../uses/ci/summary-file.ts";
import { SILENCE_MAX_MS } from "../shared/heartbeat.ts";
import { progressTo } from "../shared/progress.ts";
import { publish } from "../shared/publish.ts";
import { type Shell, STATUS } from "../shared/shell.ts";

const FILTERS = ["FAULTLINE_TEST_CASES", "TAP_GREP", "TAP_ONLY"];

/**
 * @returns the exit status of the verdict, or tap's own if it ended badly without a test's result
 * @throws UsageError where tap is not installed
 */
export async function suiteCommand(
  files: readonly string[],
  options: ReportOptions,
  shell: Shell,
): Promise<number> {
  const tap = tapIn(shell.cwd);
  const isReported = options.reporter !== undefined;
  const earlier = options.baseline === undefined ? null : readBaseline(options.baseline, shell.cwd);
  const reports = prepareReports(options, shell);
  // Without a colour terminal, tap prints raw TAP anyway.
  const isRaw = isReported || !(shell.outScreen.isTty && shell.outScreen.colour);
  const waits = { everyMs: SILENCE_MAX_MS, show: progressTo(shell, { isQuiet: false }) };
  // tap's display for terminals shows the running file itself.
  const tapOptions = { out: options.out, isRaw, waits: isRaw ? waits : undefined };
  const first = await runTap(tap, files, tapOptions, shell);
  const { exitCode, fresh } = first;
  const { runs, tests } = recordAssertions(first, shell.cwd);
  const rerun = repeater(tap, first, { out: options.out, waits }, shell);
  const isCompared = earlier !== null && !shell.signal.aborted;
  const baseline = isCompared ? await compareWithBaseline(runs, earlier, rerun) : null;
  const isEmpty = exitCode === 0 && tests.every(({ status }) => status === "skipped");
  const ended = isEmpty ? EXIT_STATUS.unknown : (exitCode ?? STATUS.crashed);
  const status = shell.signal.aborted ? STATUS.interrupted : ended;
  const problem = isEmpty ? noCaseRan(shell) : `tap exited with status ${status}`;
  const summary = summarizeResults({
    command: "suite",
    commit: commitOf(shell.packageRoot),
    project: revisionOf(shell),
    runs,
    baseline,
    tests,
    problems: status === 0 || tests.some(isTrouble) ? [] : [problem],
  });
  const text = textOf(summary, fresh, shell);
  const published = await publish(summary, { files: reports, json: false, text }, shell);
  if (isEmpty) shell.err(`${problem}\n`);
  return status === 0 || tests.some(isTrouble) ? published : status;
}

/** Runs a suspect's whole file again, once a round, because its tests may depend on each other. */
function repeater(
  tap: string,
  { started }: TapRun,
  { out, waits }: { readonly out: string; readonly waits: Waits },
  shell: Shell,
): Rerun {
  const repeats = new Map<string, readonly RunEntry[]>();
  return async ([suspect], round) => {
    const file = started.find(({ folder }) => folder === suspect?.record)?.file;
    if (suspect === undefined || file === undefined || shell.signal.aborted) return [];
    const key = `${round} ${file}`;
    if (!repeats.has(key)) {
      waits.show(plainText(`[repeat] running ${shortPath(file, shell.cwd)} again`));
      const again = await runTap(tap, [file], { out, isRaw: true, isQuiet: true, waits }, shell);
      repeats.set(key, recordAssertions(again, shell.cwd).runs);
    }
    const runs = repeats.get(key)?.filter((run) => isSameTest(run, suspect)) ?? [];
    for (const run of runs) waits.show(`[repeat] ${describeRun(run)}`);
    return runs;
  };
}

function textOf(summary: RunSummary, fresh: readonly string[], shell: Shell): string {
  const lines = fresh.map((folder) => {
    const verdict = summary.runs.find(({ record }) => record === folder)?.verdict.verdict;
    return `  ${(verdict ?? "unjudged").toUpperCase().padEnd(9)}${shortPath(folder, shell.cwd)}\n`;
  });
  const records = lines.length === 0 ? "" : `\nRecords:\n${lines.join("")}`;
  const table = `\n${renderSummary(summary, shell.outScreen)}`;
  // A suite that did not pass must not end with the PASS of a record.
  return summary.verdict === "pass" ? table + records : records + table;
}

function noCaseRan({ env }: Shell): string {
  const filters = FILTERS.filter((name) => (env[name] ?? "") !== "");
  const cause = filters.length === 0 ? "all were skipped" : `check ${filters.join(" and ")}`;
  return `no case ran: ${cause}`;
}

/** `faultline suite`: runs the user's tap files and reports their assertions and run folders. */

import { commitOf } from "../../../harness/record/origin.ts";
import { shortPath } from "../../../harness/support/command-line.ts";
import { isTrouble, summarizeResults } from "../../../reports/ci/cases.ts";
import { prepareReports, type ReportOptions } from "../../experiments/batch/reporters.ts";
import { runTap, tapIn } from "../../experiments/batch/run-tap.ts";
import { storedEntry } from "../../experiments/batch/stored-entry.ts";
import { publish } from "../shared/publish.ts";
import { type Shell, STATUS } from "../shared/shell.ts";

/**
 * @returns tap's exit status: 0 when everything passed
 * @throws UsageError where tap is not installed
 */
export async function suiteCommand(
  files: readonly string[],
  options: ReportOptions,
  shell: Shell,
): Promise<number> {
  const tap = tapIn(shell.cwd);
  const isReported = options.reporter !== undefined;
  const reports = isReported ? prepareReports(options, shell) : [];
  const { exitCode, tests, fresh } = await runTap(tap, files, { ...options, isReported }, shell);
  const status = shell.signal.aborted ? STATUS.interrupted : (exitCode ?? STATUS.crashed);
  const summary = summarizeResults({
    command: "suite",
    commit: commitOf(shell.packageRoot),
    runs: fresh.flatMap((folder) => storedEntry(folder) ?? []),
    tests,
    problems: status === 0 || tests.some(isTrouble) ? [] : [`tap exited with status ${status}`],
  });
  const lines = fresh.map((folder) => {
    const verdict = summary.runs.find(({ record }) => record === folder)?.verdict.verdict;
    return `  ${(verdict ?? "unjudged").toUpperCase().padEnd(9)}${shortPath(folder, shell.cwd)}\n`;
  });
  const text = lines.length === 0 ? "" : `\nRecords:\n${lines.join("")}`;
  await publish(summary, { files: reports, json: false, text }, shell);
  return status;
}

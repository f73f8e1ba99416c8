/** `faultline suite`: runs the user's tap files and reports their assertions and run folders. */

import { EXIT_STATUS } from "../../../harness/check/verdict.ts";
import { commitOf } from "../../../harness/record/origin.ts";
import { shortPath } from "../../../harness/support/command-line.ts";
import { isTrouble, summarizeResults } from "../../../reports/ci/cases.ts";
import { prepareReports, type ReportOptions } from "../../experiments/batch/reporters.ts";
import { runTap, tapIn } from "../../experiments/batch/run-tap.ts";
import { storedEntry } from "../../experiments/batch/summary-file.ts";
import { publish } from "../shared/publish.ts";
import { type Shell, STATUS } from "../shared/shell.ts";

const FILTERS = ["FAULTLINE_TEST_CASES", "TAP_GREP", "TAP_ONLY"];

/**
 * @returns tap's exit status: 0 when everything passed; that of `unknown` if no case ran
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
  // Without a colour terminal, tap prints raw TAP anyway.
  const isRaw = isReported || !(shell.outScreen.isTty && shell.outScreen.colour);
  const { exitCode, tests, fresh } = await runTap(tap, files, { ...options, isRaw }, shell);
  const isEmpty = exitCode === 0 && tests.every(({ status }) => status === "skipped");
  const ended = isEmpty ? EXIT_STATUS.unknown : (exitCode ?? STATUS.crashed);
  const status = shell.signal.aborted ? STATUS.interrupted : ended;
  const problem = isEmpty ? noCaseRan(shell) : `tap exited with status ${status}`;
  const summary = summarizeResults({
    command: "suite",
    commit: commitOf(shell.packageRoot),
    runs: fresh.flatMap((folder) => storedEntry(folder) ?? []),
    tests,
    problems: status === 0 || tests.some(isTrouble) ? [] : [problem],
  });
  const lines = fresh.map((folder) => {
    const verdict = summary.runs.find(({ record }) => record === folder)?.verdict.verdict;
    return `  ${(verdict ?? "unjudged").toUpperCase().padEnd(9)}${shortPath(folder, shell.cwd)}\n`;
  });
  const text = lines.length === 0 ? "" : `\nRecords:\n${lines.join("")}`;
  await publish(summary, { files: reports, json: false, text }, shell);
  if (isEmpty) shell.err(`${problem}\n`);
  return status;
}

function noCaseRan({ env }: Shell): string {
  const filters = FILTERS.filter((name) => (env[name] ?? "") !== "");
  const cause = filters.length === 0 ? "all were skipped" : `check ${filters.join(" and ")}`;
  return `no case ran: ${cause}`;
}

/** The last step of `run`, `sim`, `suite` and `merge`: output, report files and exit status. */

import { EXIT_STATUS } from "../../../harness/check/verdict.ts";
import { revisionOf } from "../../../harness/record/project.ts";
import { shortPath } from "../../../harness/support/command-line.ts";
import { renderAnnotations } from "../../../reports/ci/annotations.ts";
import type { RunSummary } from "../../../reports/ci/summary.ts";
import { renderSummary } from "../../../reports/text/results.ts";
import { type ReportFile, writeReports } from "../../uses/ci/reporters.ts";
import { encodeSummary } from "../../uses/ci/summary-file.ts";
import { type Shell, STATUS } from "./shell.ts";

export interface Output {
  readonly files: readonly ReportFile[];
  readonly json: boolean;
  /** Printed instead of the summary table or its JSON. */
  readonly text?: string | undefined;
}

/** @returns the exit status */
export async function publish(results: RunSummary, output: Output, shell: Shell): Promise<number> {
  const summary = { date: new Date().toISOString(), project: revisionOf(shell), ...results };
  const { files, json, text } = output;
  shell.out(text ?? (json ? encodeSummary(summary) : renderSummary(summary, shell.outScreen)));
  await writeReports(summary, files);
  const { commandRunner = shell.err } = shell;
  // GitHub reads commands from both streams, and standard output may be JSON.
  if (files.some(({ name }) => name === "github") && shell.env["GITHUB_ACTIONS"] === "true")
    commandRunner(renderAnnotations(summary, shell.env["GITHUB_WORKSPACE"] ?? shell.cwd));
  // Without --reporter, the last line of a single scenario is its run folder; scripts rely on it.
  // A page that is the only report is for a person, who needs one path.
  const isPageOnly = files.length === 2 && files[1]?.name === "html";
  const listed = text === undefined && !isPageOnly ? files : files.slice(1);
  if (!json) for (const { path } of listed) shell.out(`${shortPath(path, shell.cwd)}\n`);
  if (shell.signal.aborted) return STATUS.interrupted;
  // The mistake is in the user's file, although only a running system could show it.
  const isMisused = summary.runs.some(({ verdict }) => verdict.broken?.code === "BAD_REQUESTS");
  return isMisused && summary.verdict === "broken" ? STATUS.usage : EXIT_STATUS[summary.verdict];
}

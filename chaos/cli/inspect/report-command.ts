/** `faultline report`: writes the HTML report of stored runs and prints its path. */

import { existsSync, writeFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { worstVerdict } from "../../../harness/check/verdict.ts";
import { isLiveFolder } from "../../../harness/record/incidents.ts";
import { makeFolder } from "../../../harness/record/make-folder.ts";
import { shortPath } from "../../../harness/support/command-line.ts";
import { HarnessError, messageOf } from "../../../harness/support/errors.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { renderLiveReport } from "../../../reports/html/live.ts";
import { renderReport } from "../../../reports/html/report.ts";
import { findRunFolders, readRuns } from "../../../reports/model/stored-runs.ts";
import { plainText } from "../../../reports/support/escape.ts";
import { batchFindings } from "../../experiments/batch/summary-file.ts";
import { type Shell, STATUS } from "../shared/shell.ts";

/** @throws UsageError for a wrong path; HarnessError BAD_RECORD if no run is readable */
export function reportCommand(folders: readonly string[], output: string, shell: Shell): number {
  // This also keeps a mistyped --output from overwriting a file in a run folder.
  if (!/\.html?$/i.test(output)) {
    throw new UsageError(`--output must end in .html, got ${output}`, "Try --output report.html.");
  }
  const [only = "", ...others] = folders.map((given) => resolve(shell.cwd, given));
  if (others.length === 0 && isLiveFolder(only)) {
    writeReport(renderLiveReport(only), output, shell);
    return STATUS.done;
  }
  const { runs, unreadable } = readRuns(folders.flatMap((given) => runFoldersIn(given, shell)));
  if (runs.length === 0) {
    throw new HarnessError("BAD_RECORD", unreadable.join("\n"), {
      hint: "faultline trace <folder> prints the events of an unfinished run.",
    });
  }
  const batch = folders.flatMap((given) => batchFindings(resolve(shell.cwd, given)));
  const verdict = worstVerdict([
    ...runs.map((run) => run.verdict.verdict),
    ...unreadable.map(() => "unknown"),
    ...batch.map((finding) => finding.verdict),
  ]);
  const page = renderReport(runs, {
    verdict,
    notes: [...batch.map(({ why }) => why), ...unreadable],
  });
  for (const why of unreadable) shell.err(`left out: ${plainText(why)}\n`);
  writeReport(page, output, shell);
  return unreadable.length === 0 ? STATUS.done : STATUS.crashed;
}

function writeReport(page: string, output: string, shell: Shell): void {
  const path = resolve(shell.cwd, output);
  orUsageError("cannot write the report", "Name a writable file with --output.", () => {
    makeFolder(dirname(path));
    writeFileSync(path, page);
  });
  shell.out(`${shortPath(path, shell.cwd)}\n`);
}

function runFoldersIn(given: string, { cwd }: Shell): readonly string[] {
  const path = resolve(cwd, given);
  const hint = "Name a folder written by faultline run, such as .faultline/runs/latest.";
  if (!existsSync(path)) throw new UsageError(`${given} does not exist`, hint);
  if (isLiveFolder(path))
    throw new UsageError(
      `${given} belongs to a live cluster`,
      "Name it alone: it gets a page of its own.",
    );
  const found = orUsageError(`cannot search ${given}`, hint, () => findRunFolders(path));
  if (found.length === 0) throw new UsageError(`${given} is not a folder with runs`, hint);
  return found;
}

function orUsageError<Result>(what: string, hint: string, access: () => Result): Result {
  try {
    return access();
  } catch (error: unknown) {
    throw new UsageError(`${what}: ${messageOf(error)}`, hint);
  }
}

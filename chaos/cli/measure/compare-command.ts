/**
 * `faultline compare`: runs one fault against several systems, then prints the table of results and
 * the paths of the report files.
 */

import { join } from "node:path";
import { EXIT_STATUS, worstVerdict } from "../../../harness/check/verdict.ts";
import { loadGuest } from "../../../harness/guests/registry.ts";
import { commitOf } from "../../../harness/record/origin.ts";
import { shortPath } from "../../../harness/support/command-line.ts";
import { loadWorkload } from "../../../harness/workload/registry.ts";
import { renderCompareText } from "../../../reports/compare/text.ts";
import {
  COMPARE_FILES,
  type CompareRequest,
  runComparison,
} from "../../experiments/compare/run-comparison.ts";
import { progressTo } from "../shared/progress.ts";
import { type Shell, STATUS } from "../shared/shell.ts";

export async function compareCommand(
  names: readonly string[],
  options: Omit<CompareRequest, "commit" | "onProgress"> & { readonly json: boolean },
  shell: Shell,
): Promise<number> {
  const onProgress = progressTo(shell, { isQuiet: options.json });
  const guest = await loadGuest(options.guest, shell.cwd);
  const workload = await loadWorkload(options.workload, shell.cwd);
  const request = { ...options, guest, workload, onProgress, commit: commitOf(shell.packageRoot) };
  const { comparison, folder } = await runComparison(names, request, shell);
  const files = shell.signal.aborted ? (["table"] as const) : (["table", "chart", "page"] as const);
  const paths = files.map(
    (name) => `${name.padEnd(6)} ${shortPath(join(folder, COMPARE_FILES[name]), shell.cwd)}\n`,
  );
  shell.out(
    options.json
      ? `${JSON.stringify({ ...comparison, folder }, null, 2)}\n`
      : `${renderCompareText(comparison, shell.outScreen)}\n${paths.join("")}`,
  );
  if (shell.signal.aborted) return STATUS.interrupted;
  const samples = comparison.systems.flatMap((system) => system.samples);
  return EXIT_STATUS[worstVerdict(samples.map(({ verdict }) => verdict))];
}

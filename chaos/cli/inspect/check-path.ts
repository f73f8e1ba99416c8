/** Resolves one path argument of `faultline check` and runs the checkers on it. */

import { existsSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import {
  checkHistory,
  type HistoryOptions,
  type HistoryResult,
} from "../../../harness/check/history/check-history.ts";
import { parseHistory } from "../../../harness/check/history/formats.ts";
import { maxHistoryBytes } from "../../../harness/check/history/size-limit.ts";
import { RUN_FILES } from "../../../harness/record/run-folder.ts";
import { readText } from "../../../harness/support/input/text-file.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import type { Recheck } from "../../run/recheck.ts";
import type { Shell } from "../shared/shell.ts";

/** Checks a history file, standard input (`-`) or the folder of a recorded run. */
export async function checkPath(
  given: string,
  options: HistoryOptions,
  shell: Shell,
): Promise<HistoryResult | Recheck> {
  const { cwd, signal } = shell;
  const path = given === "-" ? given : resolve(cwd, given);
  const hint = "Name a history file or a run folder (docs/reference/check.md).";
  if (given !== "-" && !existsSync(path)) throw new UsageError(`${given} does not exist`, hint);
  if (given === "-" || !statSync(path).isDirectory()) {
    const text = await readText(path, { maxBytes: maxHistoryBytes(), signal });
    return checkHistory(parseHistory(text, nameOf(given), options.model), options);
  }
  if (!existsSync(join(path, RUN_FILES.plan))) {
    throw new UsageError(`${given} is a folder without ${RUN_FILES.plan}`, hint);
  }
  if (options.model !== undefined) return checkPath(join(given, RUN_FILES.history), options, shell);
  if (options.initial !== undefined) {
    throw new UsageError(`--initial is for history files, but ${given} is a run`, "Leave it out.");
  }
  const { recheckRun } = await import("../../run/recheck.ts");
  return recheckRun(path, given);
}

export function nameOf(path: string): string {
  return path === "-" ? "standard input" : path;
}

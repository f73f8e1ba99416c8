/** Finds run folders on disk and reads their verdicts. */
import { existsSync, readdirSync, realpathSync, statSync } from "node:fs";
import { join } from "node:path";
import { RUN_FILES } from "../../harness/record/run-folder.ts";
import { upgradeHintOf } from "../../harness/record/schemas.ts";
import { readVerdict } from "../../harness/record/verdict-file.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import type { ReportedRun } from "./details.ts";

/** Deep enough for downloaded CI artifacts: `<shard>/.faultline/runs/<run>`. */
export const DEPTH_MAX = 4;

/** The real paths of the run folders at or below `path`. Links below it are not followed. */
export function findRunFolders(path: string, depth: number = DEPTH_MAX): readonly string[] {
  if (!existsSync(path) || !statSync(path).isDirectory()) return [];
  if (isRunFolder(path)) return [realpathSync(path)];
  if (depth === 0) return [];
  return readdirSync(path, { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && entry.name !== "node_modules")
    .flatMap(({ name }) => findRunFolders(join(path, name), depth - 1))
    .sort();
}

export function isRunFolder(path: string): boolean {
  return [RUN_FILES.verdict, RUN_FILES.environment].some((file) => existsSync(join(path, file)));
}

/** One damaged run does not hide the others: it is described in `unreadable`. */
export function readRuns(folders: readonly string[]): {
  runs: ReportedRun[];
  unreadable: string[];
  /** The remedy, if a newer release wrote one of those. */
  upgradeHint: string | undefined;
} {
  const runs: ReportedRun[] = [];
  const unreadable: string[] = [];
  let upgradeHint: string | undefined;
  for (const record of new Set(folders)) {
    const path = join(record, RUN_FILES.verdict);
    try {
      if (existsSync(path)) runs.push({ record, verdict: readVerdict(path) });
      else unreadable.push(`${record} has no ${RUN_FILES.verdict}: the run did not finish`);
    } catch (error: unknown) {
      if (!(error instanceof HarnessError)) throw error;
      unreadable.push(error.message);
      upgradeHint ??= upgradeHintOf(error);
    }
  }
  return { runs, unreadable, upgradeHint };
}

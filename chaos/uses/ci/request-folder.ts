/**
 * Takes a folder of request files as `--workload`. Each file is a scenario of the batch, named like
 * a cell that varies the workload: `level2/kill-active [workload=order.http]`.
 */
import { readdirSync, statSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { cellOf } from "../../../harness/record/cells.ts";
import { cellName, fileSettingOf, type Variation } from "../../../harness/record/variation.ts";
import { messageOf } from "../../../harness/support/errors.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { findWorkload, loadWorkload } from "../../../harness/workload/registry.ts";
import { isWriteFile, SETUP_FILE } from "../../../harness/workload/requests/syntax/file.ts";
import type { Plan } from "../../plan/plan.ts";

export const NAME_ONE_FILE = "Give one of its files as --workload.";

/**
 * Reads every file, so that a mistake in one ends the command before any run.
 * @returns their paths in order, or undefined if the workload is no folder
 * @throws UsageError, HarnessError BAD_SCENARIO
 */
export async function loadRequestFolder(
  workload: string | undefined,
  cwd: string,
): Promise<readonly string[] | undefined> {
  // A built-in workload keeps its name beside a folder of that name.
  if (workload === undefined || findWorkload(workload) !== undefined) return undefined;
  const folder = resolve(cwd, workload);
  if (!isFolder(folder)) return undefined;
  const paths = requestFilesIn(folder, workload).map((name) => join(folder, name));
  for (const path of paths) await loadWorkload(path, cwd);
  return paths;
}

function isFolder(path: string): boolean {
  try {
    return statSync(path).isDirectory();
  } catch {
    // `loadWorkload` says what is wrong with it.
    return false;
  }
}

function namesIn(folder: string, typed: string): readonly string[] {
  try {
    return readdirSync(folder);
  } catch (error: unknown) {
    throw new UsageError(`cannot read ${typed}: ${messageOf(error)}`, "Check its permissions.");
  }
}

function requestFilesIn(folder: string, typed: string): readonly string[] {
  const names = namesIn(folder, typed).filter(isWriteFile);
  if (names.length === 0) {
    const hint = `Put a .http file for each kind of write into it, beside any ${SETUP_FILE}.`;
    throw new UsageError(`${typed} has no request file with a write`, hint);
  }
  const unprintable = names.find((name) => /\p{Cc}/u.test(name));
  if (unprintable === undefined) return names.toSorted();
  const why = `the name of ${JSON.stringify(unprintable)} in ${typed} has a control character`;
  throw new UsageError(why, "Rename the file: its name is that of its run.");
}

interface Plans {
  readonly name: string;
  readonly scenario?: string;
  readonly title: string;
  planFor(seed: number): Plan;
}

/**
 * Names the plans after their file. They are otherwise those of the file alone.
 * @throws UsageError for a scenario of a compose file's table, whose name is its place there
 */
export function namedAfterFile<Own extends Plans>(plans: Own, path: string): Own & Plans {
  const first = plans.planFor(1);
  if (cellOf(first) !== null)
    throw new UsageError("the table of a compose file takes no folder of requests", NAME_ONE_FILE);
  const variationOf = ({ vary = { scenario: plans.name, settings: [] } }: Plan): Variation => ({
    ...vary,
    settings: [...vary.settings, fileSettingOf(basename(path))],
  });
  const variation = variationOf(first);
  const name = cellName(variation);
  return {
    ...plans,
    name,
    scenario: variation.scenario,
    title: `${plans.title} (${basename(path)})`,
    planFor(seed: number): Plan {
      const plan = plans.planFor(seed);
      return { ...plan, scenario: name, vary: variationOf(plan) };
    },
  };
}

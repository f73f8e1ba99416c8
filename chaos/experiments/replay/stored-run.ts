/**
 * Opens a recorded run for `replay` and `shrink`, from its folder or from a plan file. A plan is
 * the run's exact input: its scenario with every random choice made.
 */

import { existsSync, realpathSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import * as v from "valibot";
import { guestOf, loadGuest, requireGuestLoaded } from "../../../harness/guests/registry.ts";
import { isSimulated } from "../../../harness/record/beds.ts";
import { readVerdictFields } from "../../../harness/record/reader.ts";
import { RUN_FILES } from "../../../harness/record/run-folder.ts";
import { checkSchema } from "../../../harness/record/verdict-file.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { loadWorkload } from "../../../harness/workload/registry.ts";
import { readDataFile } from "../../plan/data-file.ts";
import { requireFittingWorkload } from "../../plan/load.ts";
import { type Plan, parsePlan } from "../../plan/plan.ts";
import { planIn } from "../../run/recheck.ts";
import { reasonOf } from "./reason.ts";

export interface StoredRun {
  /** Symlinks are resolved, since `latest` moves. Null for a plan file without a record. */
  readonly folder: string | null;
  readonly plan: Plan;
  /** Null: the run left no verdict. */
  readonly verdict: StoredVerdict | null;
}

export interface StoredVerdict {
  readonly document: Readonly<Record<string, unknown>>;
  /** `pass`, `fail`, `unknown`, `broken`, or any other stored value. */
  readonly word: string;
  readonly commit: string;
  /** Why it failed; empty: it did not. */
  readonly reason: readonly string[];
}

/** @throws UsageError if the path does not exist; HarnessError BAD_RECORD or BAD_SCENARIO */
export function openStoredRun(given: string, cwd: string): StoredRun {
  const path = resolve(cwd, given);
  const stat = statSync(path, { throwIfNoEntry: false });
  const hint = "Pass a run folder, such as .faultline/runs/latest, or a plan file.";
  if (stat === undefined) throw new UsageError(`${given} does not exist`, hint);
  if (!stat.isDirectory()) {
    const plan = parsePlan(readDataFile(path), given);
    const beside = dirname(realpathSync(path));
    const isOfRun = path.endsWith(RUN_FILES.plan) && existsSync(join(beside, RUN_FILES.events));
    return isOfRun ? { ...recordIn(beside), plan } : { folder: null, plan, verdict: null };
  }
  if (!existsSync(join(path, RUN_FILES.plan))) {
    throw new UsageError(`${given} is a folder without ${RUN_FILES.plan}`, hint);
  }
  const folder = realpathSync(path);
  return { ...recordIn(folder), plan: planIn(join(folder, RUN_FILES.plan), given) };
}

/**
 * Loads the guest's and the workload's file of a stored run, which the user must name again.
 *
 * @throws UsageError if it is another one; HarnessError BAD_SCENARIO if none is named
 */
export async function loadStoredFiles(
  plan: Plan,
  typed: { readonly guest?: string | undefined; readonly workload?: string | undefined },
  cwd: string,
): Promise<void> {
  const { topology } = plan;
  const guest = await loadGuest(typed.guest, cwd);
  if (guest !== undefined && guestOf({ guest }) !== guestOf(topology)) {
    throw new UsageError(
      `the run had the guest ${topology.guest ?? guestOf({}).name}`,
      "Name that guest, or use faultline run for another one.",
    );
  }
  requireGuestLoaded(topology);
  const { name } = plan.workload;
  if (((await loadWorkload(typed.workload, cwd)) ?? name) !== name) {
    throw new UsageError(`the run had the workload ${name}`, "Name that workload, or none.");
  }
  if (isSimulated(plan.bed)) requireFittingWorkload(plan);
}

function recordIn(folder: string): Pick<StoredRun, "folder" | "verdict"> {
  const path = join(folder, RUN_FILES.verdict);
  if (!existsSync(path)) return { folder, verdict: null };
  const document = readVerdictFields(path);
  const { verdict, commit, checks } = document;
  const list: readonly unknown[] = Array.isArray(checks) ? checks : [];
  const reason = reasonOf(list.filter((check) => v.is(checkSchema, check)));
  return { folder, verdict: { document, word: String(verdict), commit: String(commit), reason } };
}

/**
 * `faultline shrink`: reduces a failed run's plan (its exact steps, cluster and load) to a smaller
 * one that still fails, and prints that plan and how to run it.
 */

import { counted } from "../../../harness/check/shared/wording.ts";
import { canonicalJson } from "../../../harness/record/json.ts";
import { commitOf } from "../../../harness/record/origin.ts";
import { RECORD_SCHEMA } from "../../../harness/record/types.ts";
import { painter } from "../../../reports/support/screen.ts";
import {
  type ShrinkFlags,
  type ShrunkRun,
  shrinkRun,
} from "../../experiments/shrink/shrink-run.ts";
import { isFaultStep, nameOfStep, type PlanStep } from "../../plan/steps.ts";
import { progressTo } from "../shared/progress.ts";
import { row } from "../shared/rows.ts";
import { type Shell, STATUS } from "../shared/shell.ts";

/** @returns the exit status */
export async function shrinkCommand(
  given: string,
  { json, ...flags }: ShrinkFlags & { readonly json: boolean },
  shell: Shell,
): Promise<number> {
  const commit = commitOf(shell.packageRoot);
  const progress = progressTo(shell, { isQuiet: json });
  const shrunk = await shrinkRun(given, { ...flags, commit, progress }, shell);
  if (shrunk === null) return STATUS.interrupted;
  shell.out(json ? renderJson(shrunk) : render(shrunk, shell));
  return shell.signal.aborted ? STATUS.interrupted : STATUS.done;
}

function renderJson({ plan: _plan, written, ...figures }: ShrunkRun): string {
  const { unsaid: _unsaid, ...files } = written;
  const document = { schema: RECORD_SCHEMA, ...figures, ...files };
  return `${canonicalJson(document, 2)}\n`;
}

function render(shrunk: ShrunkRun, { outScreen }: Shell): string {
  const { plan, isDone, steps, tries, seconds, reason, written, reproduced } = shrunk;
  const paint = painter(outScreen);
  const rows = (label: string, text: string): readonly string[] => row(label, text, outScreen);
  const head = `${plan.scenario}, seed ${plan.seed}: ${counted(steps.before, "step")} to ${steps.after} in ${counted(tries, "try", "tries")}, ${seconds} s`;
  const { scenario, unsaid } = written;
  const lines = [
    `${paint("bold", "SHRUNK")}  ${head}`,
    "",
    ...rows("fails", reason.join(", ")),
    ...(reproduced === undefined || reproduced.of === 0
      ? []
      : rows("reproduces", `in ${reproduced.failed} of ${counted(reproduced.of, "run")}`)),
    ...plan.steps.flatMap((step, index) => rows(`step ${index + 1}`, describeStep(step))),
    ...(isDone
      ? []
      : rows("incomplete", "time limit reached; raise --time-limit to shrink further")),
    ...unsaid.flatMap((field) => rows("omitted", `from the scenario: ${field}`)),
    ...rows("scenario", scenario ?? "does not reproduce the failure; replay the plan instead"),
    ...rows("plan", written.plan),
    ...(written.record === undefined ? [] : rows("record", written.record)),
    // On one line, so that it can be copied.
    `  ${"replay".padEnd(14)}${written.replay}`,
  ];
  return `${lines.join("\n")}\n`;
}

function describeStep(step: PlanStep): string {
  const { atMs, when, ...rest } = step;
  const name = nameOfStep(step);
  const instant = when === null ? `at ${atMs ?? 0} ms` : `after ${when.after} + ${when.plusMs} ms`;
  const isSet = ([field, value]: readonly [string, unknown]): boolean =>
    value !== null && value !== undefined && field !== (isFaultStep(step) ? "fault" : "operator");
  const fields = Object.entries(rest)
    .filter(isSet)
    .map(([field, value]) => `${field} ${Array.isArray(value) ? value.join("+") : String(value)}`);
  return [`${name} ${instant}`, ...fields].join(", ");
}

/** `faultline check`: prints the verdict of each history or stored run. */

import type {
  HistoryOptions,
  HistoryResult,
} from "../../../harness/check/history/check-history.ts";
import { parseNumber } from "../../../harness/check/shared/values.ts";
import { counted, grouped } from "../../../harness/check/shared/wording.ts";
import { EXIT_STATUS, WORST_FIRST } from "../../../harness/check/verdict.ts";
import { canonicalJson } from "../../../harness/record/json.ts";
import { RECORD_SCHEMA } from "../../../harness/record/types.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import type { Screen } from "../../../reports/support/screen.ts";
import { renderVerdict } from "../../../reports/text/line.ts";
import type { Recheck } from "../../run/recheck.ts";
import { headline, type Row, renderRows } from "../shared/rows.ts";
import type { Shell } from "../shared/shell.ts";
import { checkPath, nameOf } from "./check-path.ts";

export interface CheckCommandOptions extends HistoryOptions {
  readonly json: boolean;
}

type Summary = Pick<Recheck, "verdict" | "checks"> &
  Partial<Pick<Recheck, "broken">> &
  Pick<HistoryResult, "skipped">;

/**
 * @returns the exit status of the worst verdict
 * @throws UsageError or HarnessError BAD_RECORD if the only path cannot be checked
 */
export async function checkCommand(
  paths: readonly string[],
  options: CheckCommandOptions,
  shell: Shell,
): Promise<number> {
  refuseMismatch(options);
  const [only] = paths;
  if (only === undefined || paths.length > 1) return checkSeveral(paths, options, shell);
  const result = await checkPath(only, options, shell);
  if (options.json) shell.out(`${canonicalJson({ schema: RECORD_SCHEMA, ...result }, 2)}\n`);
  else if ("format" in result) shell.out(renderHistory(only, result, shell.outScreen));
  else shell.out(renderRun(result, shell.outScreen));
  return EXIT_STATUS[result.verdict];
}

function refuseMismatch({ model, isolation, initial }: CheckCommandOptions): void {
  if (isolation !== undefined && model !== "list-append") {
    throw new UsageError("--isolation is for transactions", "Add --model list-append.");
  }
  if (initial === undefined || model === undefined) return;
  if (model !== "bank")
    throw new UsageError(`the model ${model} has no --initial`, "Leave it out.");
  if (parseNumber(initial) === null) {
    throw new UsageError("a bank's --initial is its total", "For example: --initial 100");
  }
}

async function checkSeveral(
  paths: readonly string[],
  options: CheckCommandOptions,
  shell: Shell,
): Promise<number> {
  if (paths.indexOf("-") !== paths.lastIndexOf("-")) {
    throw new UsageError("standard input can be read only once", "Name - once.");
  }
  const counts = { pass: 0, fail: 0, unknown: 0, broken: 0 };
  for (const path of paths) {
    const result = await checkPath(path, options, shell).catch(asBroken);
    counts[result.verdict] += 1;
    if (options.json) shell.out(`${canonicalJson({ schema: RECORD_SCHEMA, path, ...result })}\n`);
    else shell.out(renderSummary(path, result, shell.outScreen));
  }
  const { pass, fail, unknown, broken } = counts;
  const totals = `${pass} passed, ${fail} failed, ${unknown} unknown, ${broken} broken`;
  if (!options.json) shell.out(`\n${paths.length} checked: ${totals}\n`);
  return EXIT_STATUS[WORST_FIRST.find((verdict) => counts[verdict] > 0) ?? "unknown"];
}

function asBroken(error: unknown): Summary {
  if (!(error instanceof HarnessError || error instanceof UsageError)) throw error;
  const code = error instanceof HarnessError ? error.code : "USAGE";
  return {
    verdict: "broken",
    checks: [],
    broken: { code, message: error.message, hint: error.hint },
  };
}

function checkRows(checks: Summary["checks"]): Row[] {
  return checks.map(({ verdict, name, why }) => [verdict, `${name}: ${why}`]);
}

function skippedRows({ skipped }: Pick<HistoryResult, "skipped">): Row[] {
  if (skipped === undefined) return [];
  const count = counted(skipped.count, "operation");
  return [["not checked", `${count} outside the model: ${skipped.functions.join(", ")}`]];
}

function renderSummary(
  path: string,
  { verdict, checks, broken = null, ...rest }: Summary,
  screen: Screen,
): string {
  const rows = checkRows(checks.filter((check) => check.verdict !== "pass"));
  rows.push(...skippedRows(rest));
  if (broken !== null) rows.push([broken.code, broken.message], ["hint", broken.hint]);
  return (
    headline(verdict, nameOf(path), screen) + (rows.length > 0 ? renderRows(rows, screen) : "")
  );
}

function renderHistory(path: string, result: HistoryResult, screen: Screen): string {
  const { ok, fail, info } = result.operations;
  const rows: readonly Row[] = [
    ...checkRows(result.checks),
    ...result.notJudged.map(
      (name): Row => ["not checked", `${name}: no read has the role "readback"`],
    ),
    ...skippedRows(result),
    ["operations", `${grouped(ok)} ok, ${grouped(fail)} failed, ${grouped(info)} indeterminate`],
  ];
  return `${headline(result.verdict, nameOf(path), screen)}\n${renderRows(rows, screen)}`;
}

function renderRun(run: Recheck, screen: Screen): string {
  const rows: readonly Row[] = [
    ["rechecked", describeComparison(run.stored)],
    ...(run.stored?.differences ?? []).map((difference): Row => ["differs", difference]),
  ];
  return `${renderVerdict(run, screen)}\n${renderRows(rows, screen)}`;
}

function describeComparison(stored: Recheck["stored"]): string {
  if (stored === null) return "the run left no verdict to compare with";
  return stored.isSame
    ? "the same verdict and figures as stored"
    : `${counted(stored.differences.length, "difference")} from the stored verdict`;
}

/**
 * Checks a history on its own, such as one from Jepsen, without the plan or the events of a run. By
 * default it checks linearizability, and also durability if the history reads its writes back. The
 * option `model` selects another checker.
 */
import type { Truncation } from "../../record/reader.ts";
import type { CheckResult } from "../../record/types.ts";
import { uncheckable } from "../../record/upgrade/stored-findings.ts";
import { UsageError } from "../../support/usage-error.ts";
import { runChecker } from "../checker.ts";
import { checkDurability } from "../durability/durability.ts";
import { checkRequestFile } from "../durability/request-file.ts";
import { judgeLinearizability } from "../linearizability/linearizability.ts";
import { allowedLossMsOf } from "../requests/allowances.ts";
import { type AnyOperation, countOperations, isKeyValue } from "../shared/operations.ts";
import { counted } from "../shared/wording.ts";
import type { IsolationLevel } from "../transactions/anomalies.ts";
import { composeVerdict } from "../verdict.ts";
import { readsOf } from "../writes/writes.ts";
import type { History } from "./formats.ts";
import { hintFor, initialOf, isObservation } from "./hints.ts";
import { MODELS, type ModelName } from "./models.ts";

export interface HistoryResult {
  readonly verdict: CheckResult["verdict"];
  readonly format: History["format"];
  readonly checks: readonly CheckResult[];
  readonly operations: ReturnType<typeof countOperations>;
  /** Checks that do not apply to this history. */
  readonly notJudged: readonly string[];
  /** The operations that are not part of the chosen model, if there are any. */
  readonly skipped?: { readonly count: number; readonly functions: readonly string[] };
  readonly truncated: string | null;
}

export interface HistoryOptions {
  readonly budgetMs: number;
  /** The value of every register before the history begins, or the total of a bank. */
  readonly initial?: string | undefined;
  /** Default: registers, lists and strings. */
  readonly model?: ModelName | undefined;
  readonly isolation?: IsolationLevel | undefined;
}

/** @throws HarnessError BAD_RECORD in place of a failure that may be due to the history's shape */
export function checkHistory(history: History, options: HistoryOptions): HistoryResult {
  const { format, truncated } = history;
  const { budgetMs, initial: total, model, isolation } = options;
  const isChecked = ({ f, workload }: AnyOperation): boolean =>
    model === undefined
      ? workload === undefined
      : workload !== undefined && MODELS[model].functions.includes(f);
  const operations = history.operations.filter(isChecked);
  const others = history.operations.filter((operation) => !isChecked(operation));
  const functions = [...new Set(others.map(({ f }) => f))];
  const input = { operations, events: [], options: { budgetMs, total, isolation } };
  const isDurabilityChecked = operations.some(({ role }) => role === "readback");
  const cut = truncationCheck("the history", truncated);
  const checks = [
    ...(model === undefined
      ? checkKeys(history, options, isDurabilityChecked)
      : [runChecker(MODELS[model].checker, input)]),
    ...(cut === null ? [] : [cut]),
  ];
  return {
    verdict: composeVerdict(checks),
    format,
    checks,
    operations: countOperations(operations),
    notJudged: isDurabilityChecked || model !== undefined ? [] : ["durability"],
    ...(others.length === 0 ? {} : { skipped: { count: others.length, functions } }),
    truncated: cut?.why ?? null,
  };
}

function checkKeys(
  history: History,
  options: HistoryOptions,
  hasReadBack: boolean,
): readonly CheckResult[] {
  if (history.hasDroppedReadBack) return [uncheckable("durability", "check the run's folder")];
  const other = history.operations.find((operation) => !isKeyValue(operation))?.workload;
  const why = `the operations of the workload ${other} were not checked: use --model, or check the run's folder`;
  const operations = history.operations.filter(isKeyValue);
  if (allowedLossMsOf(readsOf(operations)) !== undefined)
    throw new UsageError("@allow loss needs the times of the faults", "Check the run's folder.");
  const isOfRequestFile = readsOf(operations).length > 0;
  return [
    // A request file reads only at the end, and its replies decide.
    ...(isOfRequestFile ? [] : [checkOrder(history, options)]),
    ...(hasReadBack ? [checkDurability(operations, []).check] : []),
    ...(isOfRequestFile ? checkRequestFile(operations, []).filter((it) => !it.isSkipped) : []),
    ...(other === undefined ? [] : [{ name: "completeness", verdict: "unknown", why } as const]),
  ];
}

function checkOrder(history: History, { budgetMs, initial }: HistoryOptions): CheckResult {
  const { format, doubt } = history;
  const operations = history.operations.filter(isKeyValue);
  if (initial !== undefined && operations.some(({ f }) => f === "list")) {
    throw new UsageError("--initial is for registers, but the history has lists", "Leave it out.");
  }
  const isJepsen = format.startsWith("jepsen");
  const first = initial === undefined ? undefined : initialOf(initial, operations);
  const options = { budgetMs, appendsToStrings: isJepsen, initial: first };
  const { check, violations } = judgeLinearizability(operations, options);
  if (check.verdict === "pass" && !operations.some(isObservation)) {
    const why = `${counted(operations.length, "operation")}, and no read succeeded`;
    return { name: check.name, verdict: "unknown", why };
  }
  const [violation] = violations;
  if (violation === undefined) return check;
  if (doubt !== undefined) throw doubt;
  const hint = hintFor(violation, operations, { ...options, info: isJepsen ? ":info" : '"info"' });
  return { ...check, why: check.why + hint };
}

/** A truncated file cannot pass, because the missing part may hold a violation. */
export function truncationCheck(file: string, truncated: Truncation | null): CheckResult | null {
  if (truncated === null) return null;
  const why = `${file} is cut off at line ${truncated.line} (no closing bracket or line break), and was checked only up to there`;
  return { name: "completeness", verdict: "unknown", why };
}

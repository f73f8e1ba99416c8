/** Checks a history on its own, without the plan or the events of a run. */
import type { Truncation } from "../../record/reader.ts";
import type { CheckResult } from "../../record/types.ts";
import { quoted } from "../../support/command-line.ts";
import { UsageError } from "../../support/usage-error.ts";
import { runChecker } from "../checker.ts";
import { checkDurability } from "../durability/durability.ts";
import {
  judgeLinearizability,
  type LinearizabilityOptions,
  type Violation,
} from "../linearizability/linearizability.ts";
import { listValue } from "../linearizability/models.ts";
import { failedWriterOf, seenValue, subject } from "../linearizability/reasons.ts";
import { type AnyOperation, countOperations, isKeyValue, type Operation } from "../operations.ts";
import type { IsolationLevel } from "../transactions/anomalies.ts";
import { changedType, idOf, isStringId, textOfId } from "../values.ts";
import { composeVerdict } from "../verdict.ts";
import { counted } from "../wording.ts";
import { parseEdn } from "./edn.ts";
import type { History } from "./formats.ts";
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
  const other = history.operations.find((operation) => !isKeyValue(operation))?.workload;
  const why = `the operations of the workload ${other} were not checked: use --model, or check the run's folder`;
  return [
    checkOrder(history, options),
    ...(hasReadBack ? [checkDurability(history.operations.filter(isKeyValue), []).check] : []),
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

/** A successful read, or a compare-and-set that found its expected value. */
export function isObservation({ f, end }: Operation): boolean {
  return end.kind === "ok" && (f === "read" || f === "list" || f === "cas");
}

/**
 * Reads `--initial`. A shell strips quotes, so among strings alone it is a string, as is a word.
 */
function initialOf(text: string, operations: readonly Operation[]): string | undefined {
  const hasOnlyStrings = operations.every((operation) =>
    [operation.value, seenValue(operation)].every((id) => id === null || isStringId(id)),
  );
  const value = hasOnlyStrings ? undefined : parseEdn(text);
  if (value === null) return undefined;
  const isWord = typeof value === "object" && /^[a-z]/i.test(text);
  return idOf(value === undefined || isWord ? text : value);
}

/**
 * A clause to append to the finding, or "". An initial value or an indeterminate write is suggested
 * only if it makes the key linearizable.
 */
function hintFor(
  violation: Violation,
  all: readonly Operation[],
  options: LinearizabilityOptions & { readonly info: string },
): string {
  const operations = all.filter(({ key }) => key === violation.key);
  const entry = (key: string, id: string | null): readonly string[] =>
    id === null ? [] : [`${textOfId(key)} ${textOfId(id)}`];
  const seen = operations.filter(isObservation).flatMap((it) => [seenValue(it), ...listValue(it)]);
  const retyped = changedType(
    all.flatMap(({ key, value }) => entry(key, value)),
    [...new Set(seen)].flatMap((id) => entry(violation.key, id)),
  );
  if (retyped !== "") return retyped;
  const passes = (changed: readonly Operation[], more: LinearizabilityOptions = {}): boolean =>
    judgeLinearizability(changed, { ...options, ...more }).check.verdict === "pass";
  // A compare-and-set fails whenever it finds another value, so that suggests no timeout.
  const writes = operations.filter(({ f }) => f !== "cas");
  const [impossible] = violation.operations;
  const failed = impossible === undefined ? undefined : failedWriterOf(impossible, writes);
  if (failed !== undefined && passes(operations.map(asIndeterminate))) {
    return `; if ${subject(failed)} timed out, record it as ${options.info}: a failed write never takes effect`;
  }
  const first = operations.find(isObservation);
  const initial = first === undefined ? null : seenValue(first);
  if (initial === null || options.initial !== undefined) return "";
  if (!passes(operations, { initial })) return "";
  const text =
    isStringId(initial) && initialOf(initial, all) === initial ? initial : textOfId(initial);
  return `; if the register starts at ${text}, pass --initial ${quoted(text)}`;
}

function asIndeterminate(operation: Operation): Operation {
  const { f, end } = operation;
  const isFailedWrite = end.kind === "fail" && (f === "write" || f === "append");
  return isFailedWrite ? { ...operation, end: { kind: "info" } } : operation;
}

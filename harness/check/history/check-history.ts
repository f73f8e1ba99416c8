/** Checks a history on its own, without the plan or the events of a run. */
import type { Truncation } from "../../record/reader.ts";
import type { CheckResult } from "../../record/types.ts";
import { UsageError } from "../../support/usage-error.ts";
import { checkDurability } from "../durability/durability.ts";
import { judgeLinearizability } from "../linearizability/linearizability.ts";
import { countOperations } from "../operations.ts";
import { composeVerdict } from "../verdict.ts";
import { counted } from "../wording.ts";
import type { History } from "./formats.ts";
import { hintFor } from "./hints.ts";

export interface HistoryResult {
  readonly verdict: CheckResult["verdict"];
  readonly format: History["format"];
  readonly checks: readonly CheckResult[];
  readonly operations: ReturnType<typeof countOperations>;
  /** Checks that do not apply to this history. */
  readonly notJudged: readonly string[];
  readonly truncated: string | null;
}

/**
 * @param initial the value of every register before the history begins
 * @throws HarnessError BAD_RECORD in place of a failure that may be due to the history's shape
 */
export function checkHistory(history: History, budgetMs: number, initial?: string): HistoryResult {
  const { format, operations, truncated } = history;
  const hasReadBack = operations.some(({ role }) => role === "readback");
  const cut = truncationCheck("the history", truncated);
  const checks = [
    checkOrder(history, budgetMs, initial),
    ...(hasReadBack ? [checkDurability(operations, []).check] : []),
    ...(cut === null ? [] : [cut]),
  ];
  return {
    verdict: composeVerdict(checks),
    format,
    checks,
    operations: countOperations(operations),
    notJudged: hasReadBack ? [] : ["durability"],
    truncated: cut?.why ?? null,
  };
}

function checkOrder(history: History, budgetMs: number, initial?: string): CheckResult {
  const { format, operations, doubt } = history;
  if (initial !== undefined && operations.some(({ f }) => f === "list")) {
    throw new UsageError("--initial is for registers, but the history has lists", "Leave it out.");
  }
  const isJepsen = format === "jepsen-edn" || format === "jepsen-log";
  const options = { budgetMs, appendsToStrings: isJepsen, initial };
  const { check, violations } = judgeLinearizability(operations, options);
  const hasSuccess = operations.some(({ f, end }) => f !== "ping" && end.kind === "ok");
  if (check.verdict === "pass" && !hasSuccess) {
    const why = `${counted(operations.length, "operation")}, and none succeeded`;
    return { name: check.name, verdict: "unknown", why };
  }
  const [violation] = violations;
  if (violation === undefined) return check;
  if (doubt !== undefined) throw doubt;
  const hint = hintFor(violation, operations, { ...options, info: isJepsen ? ":info" : '"info"' });
  return hint === null ? check : { ...check, why: `${check.why}; ${hint}` };
}

/** A truncated file cannot pass, because the missing part may hold a violation. */
export function truncationCheck(file: string, truncated: Truncation | null): CheckResult | null {
  if (truncated === null) return null;
  const why = `${file} is cut off at line ${truncated.line} (no closing bracket or line break), and was checked only up to there`;
  return { name: "completeness", verdict: "unknown", why };
}

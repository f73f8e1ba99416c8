/** Checks a history on its own, without the plan or the events of a run. */
import type { Truncation } from "../../record/reader.ts";
import type { CheckResult } from "../../record/types.ts";
import { checkDurability } from "../durability/durability.ts";
import { judgeLinearizability } from "../linearizability/linearizability.ts";
import { countOperations } from "../operations.ts";
import { composeVerdict } from "../verdict.ts";
import type { History } from "./formats.ts";

export interface HistoryResult {
  readonly verdict: CheckResult["verdict"];
  readonly format: History["format"];
  readonly checks: readonly CheckResult[];
  readonly operations: ReturnType<typeof countOperations>;
  /** Checks that do not apply to this history. */
  readonly notJudged: readonly string[];
  readonly truncated: string | null;
}

export function checkHistory(
  { format, operations, truncated }: History,
  budgetMs: number,
): HistoryResult {
  const appendsToStrings = format === "jepsen-edn" || format === "jepsen-log";
  const hasReadBack = operations.some(({ role }) => role === "readback");
  const cut = truncationCheck("the history", truncated);
  const checks = [
    judgeLinearizability(operations, { budgetMs, appendsToStrings }).check,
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

/** A truncated file cannot pass, because the missing part may hold a violation. */
export function truncationCheck(file: string, truncated: Truncation | null): CheckResult | null {
  if (truncated === null) return null;
  const why = `${file} is cut off at line ${truncated.line} (no closing bracket or line break), and was checked only up to there`;
  return { name: "completeness", verdict: "unknown", why };
}

/** Identifies a failure without times or figures, so that two runs can be compared. */
import { codeOf, ruleOf } from "../../../harness/check/codes.ts";
import type { CheckResult } from "../../../harness/record/types.ts";

/** The distinct names of the failed checks, in order, with the rule for `invariants`. */
export function reasonOf(checks: readonly CheckResult[]): readonly string[] {
  const failed = checks.filter(({ verdict }) => verdict === "fail");
  return [...new Set(failed.map(wordOf))].sort();
}

export function isSameReason(left: readonly string[], right: readonly string[]): boolean {
  return left.length === right.length && left.every((word, index) => word === right[index]);
}

function wordOf(check: CheckResult): string {
  const rule = codeOf(check) === "process-aborted" ? "a process aborted" : ruleOf(check);
  return rule === undefined ? check.name : `${check.name}: ${rule}`;
}

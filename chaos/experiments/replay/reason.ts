/**
 * A failure's reason is the list of its failed checks, without times or figures. `replay` and
 * `shrink` compare reasons to decide whether two runs failed in the same way.
 */
import type { CheckResult } from "../../../harness/record/types.ts";

/** The sorted names of the failed checks. The check `invariants` also names the violated rule. */
export function reasonOf(checks: readonly CheckResult[]): readonly string[] {
  const failed = checks.filter(({ verdict }) => verdict === "fail");
  return [...new Set(failed.map(wordOf))].sort();
}

export function isSameReason(left: readonly string[], right: readonly string[]): boolean {
  return left.length === right.length && left.every((word, index) => word === right[index]);
}

function wordOf(check: CheckResult): string {
  const rule = check.code === "process-aborted" ? "a process aborted" : check.rule;
  return rule === undefined ? check.name : `${check.name}: ${rule}`;
}

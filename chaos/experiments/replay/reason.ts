/** Identifies a failure without times or figures, so that two runs can be compared. */
import type { CheckResult } from "../../../harness/record/types.ts";

const BROKEN_RULE = /^(.+?) at \d+\.\d{3} ms: /;
/** Records of version 0.1.0 use the second wording. */
const ABORTED = /^\S+ (?:aborted|ended itself) at /;

/** The distinct names of the failed checks, in order, with the rule for `invariants`. */
export function reasonOf(
  checks: readonly Pick<CheckResult, "name" | "verdict" | "why">[],
): readonly string[] {
  const failed = checks.filter(({ verdict }) => verdict === "fail");
  return [...new Set(failed.map(wordOf))].sort();
}

export function isSameReason(left: readonly string[], right: readonly string[]): boolean {
  return left.length === right.length && left.every((word, index) => word === right[index]);
}

function wordOf({ name, why }: Pick<CheckResult, "name" | "why">): string {
  if (name !== "invariants") return name;
  const rule = BROKEN_RULE.exec(why)?.[1] ?? (ABORTED.test(why) ? "a process aborted" : "");
  return rule === "" ? name : `${name}: ${rule}`;
}

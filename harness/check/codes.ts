/**
 * The codes of check results. A code tells apart results that have the same name and verdict, such
 * as a late recovery and none at all. Code that acts on a result calls `codeOf`, and never reads
 * `why`, whose wording may change. docs/reference/record.md lists the codes.
 */

import type { CheckCode } from "../record/check-codes.ts";
import type { CheckResult } from "../record/types.ts";

type Coded = Pick<CheckResult, "name" | "why" | "code" | "rule">;

/**
 * How releases that stored no codes worded these results. Their records do not change, so neither
 * do these patterns. A new code needs no entry.
 */
const RELEASED_WORDING: readonly { code: CheckCode; name?: string; pattern: RegExp }[] = [
  { code: "violated-as-expected", pattern: /^violated as expected: / },
  { code: "recovered-late", name: "convergence", pattern: /^recovered .*, but the deadline is / },
  { code: "process-aborted", name: "invariants", pattern: /^\S+ (?:aborted|ended itself) at / },
  { code: "rule-broken", name: "invariants", pattern: /^(.+?) at \d+\.\d{3} ms: / },
];

/** Undefined if the name and the verdict say everything. */
export function codeOf(check: Coded): CheckCode | undefined {
  return check.code ?? releasedEntryOf(check)?.code;
}

/** The invariant behind the code `rule-broken`. */
export function ruleOf(check: Coded): string | undefined {
  if (check.code !== undefined) return check.rule;
  return releasedEntryOf(check)?.pattern.exec(check.why)?.[1];
}

function releasedEntryOf(check: Coded): (typeof RELEASED_WORDING)[number] | undefined {
  return RELEASED_WORDING.find(
    ({ name = check.name, pattern }) => name === check.name && pattern.test(check.why),
  );
}

/** `expect.violations`: checks that a scenario must fail, because it shows a known weakness. */
import { EXPECTED_VIOLATION } from "../../../harness/check/verdict.ts";
import type { CheckResult } from "../../../harness/record/types.ts";

/** An `unknown` check stays so: it has shown nothing. */
export function expectingViolation(
  check: CheckResult,
  expected: readonly string[] = [],
): CheckResult {
  const { name, verdict, why } = check;
  if (!expected.includes(name) || verdict === "unknown") return check;
  return verdict === "fail"
    ? { name, verdict: "pass", why: EXPECTED_VIOLATION + why }
    : { name, verdict: "fail", why: `a violation was expected, but the check held: ${why}` };
}

/**
 * Combines the results of checks into a run's verdict, and turns a checker's exception into
 * `unknown`. A verdict is `pass`, `fail`, `unknown` (too little evidence) or `broken` (the harness
 * itself failed).
 */

import type { CheckResult, Verdict, VerdictDocument } from "../record/types.ts";
import { messageOf } from "../support/errors.ts";

/** Exit status of a run, by its verdict. */
export const EXIT_STATUS = {
  pass: 0,
  fail: 1,
  unknown: 2,
  broken: 3,
} as const satisfies Record<Verdict, number>;

/** A shorter stall is part of an ordinary failover, and is not reported as an outage by design. */
export const OUTAGE_MIN_US = 250_000;

export const WORST_FIRST = ["fail", "broken", "unknown", "pass"] as const satisfies Verdict[];

/** `unknown` if there is no verdict at all: nothing ran, so nothing is proven. */
export function worstVerdict<Given extends string>(
  verdicts: readonly Given[],
): (Given & Verdict) | "unknown" {
  const isGiven = (verdict: string): verdict is Given & Verdict =>
    verdicts.some((given) => given === verdict);
  return WORST_FIRST.find(isGiven) ?? "unknown";
}

export function composeVerdict(checks: readonly CheckResult[]): CheckResult["verdict"] {
  return worstVerdict(checks.map(({ verdict }) => verdict));
}

/**
 * The result of a check that does not apply to this run, such as a restart bound without a restart.
 * A check that applies but lacks evidence is `unknown` instead.
 */
export function notJudged(name: string, why: string): CheckResult {
  return { name, verdict: "pass", why, isSkipped: true };
}

/** Keeps checks that judged nothing out of the list of passed ones. */
export function splitSkipped(
  all: readonly CheckResult[],
): Pick<VerdictDocument, "checks" | "notJudged"> {
  const checks = all.filter(({ isSkipped }) => isSkipped !== true);
  const skipped = all.flatMap(({ name, why, isSkipped }) => (isSkipped ? { name, why } : []));
  const distinct = new Map(skipped.map((it) => [`${it.name} ${it.why}`, it]));
  return skipped.length === 0 ? { checks } : { checks, notJudged: [...distinct.values()] };
}

/** A checker's figures. If it threw, they are null and the check is `unknown` with the error. */
export type Guarded<Figures> =
  | { readonly figures: Figures; readonly check: CheckResult }
  | { readonly figures: null; readonly check: CheckResult };

export function guardChecker<Figures extends { readonly check: CheckResult }>(
  name: string,
  run: () => Figures,
): Guarded<Figures> {
  try {
    const figures = run();
    return { figures, check: figures.check };
  } catch (error: unknown) {
    return { figures: null, check: thrownBy(name, error) };
  }
}

/** The results of a checker without figures, or `unknown` if it threw. */
export function runGuarded(
  name: string,
  run: () => CheckResult | readonly CheckResult[],
): readonly CheckResult[] {
  try {
    return [run()].flat();
  } catch (error: unknown) {
    return [thrownBy(name, error)];
  }
}

function thrownBy(name: string, error: unknown): CheckResult {
  return { name, verdict: "unknown", why: `the checker threw: ${messageOf(error)}` };
}

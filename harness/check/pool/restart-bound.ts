/** Checks that a pool restarts a VM in time after a failure that Level 1 covers. */
import type { CheckResult } from "../../record/types.ts";
import { notJudged } from "../verdict.ts";
import { longestGapMs, type PoolPeriod } from "./periods.ts";

export function checkRestartBound(
  periods: readonly PoolPeriod[] | null,
  boundMs: number,
): CheckResult {
  const name = "restart-bound";
  if (periods === null) return { name, verdict: "unknown", why: "the fault phase did not end" };
  const covered = periods.filter(({ excuse }) => excuse === null);
  const late = covered.find((period) => longestGapMs(period) > boundMs);
  if (late !== undefined) {
    const why = `no write for ${longestGapMs(late)} ms after the fault or heal at ${Math.round(late.from / 1_000)} ms; the bound is ${boundMs} ms`;
    return { name, verdict: "fail", why };
  }
  const restarts = covered.filter(({ hasFailure }) => hasFailure);
  if (restarts.length === 0) return notJudged(name, "no failure that Level 1 covers took place");
  const longest = Math.max(...restarts.map(longestGapMs));
  return { name, verdict: "pass", why: `longest restart ${longest} ms, bound ${boundMs} ms` };
}

/**
 * The checks `liveness` and `restart-bound` of a pool (Level 1), whose hosts restart VMs from
 * shared storage. Every outage must end within a limit, or have a cause that Level 1 does not
 * cover. periods.ts supplies the periods, with such a cause as their `excuse`.
 */
import type { CheckResult, Outage } from "../../record/types.ts";
import type { Gap } from "../recovery/gaps.ts";
import { notJudged, OUTAGE_MIN_US } from "../verdict.ts";
import { longestGapMs, type PoolPeriod } from "./periods.ts";

export function checkPoolLiveness(periods: readonly PoolPeriod[], limitMs: number): CheckResult {
  const name = "liveness";
  const covered = periods.filter(({ excuse }) => excuse === null);
  if (covered.length === 0) return notJudged(name, periods[0]?.excuse ?? "no fault was injected");
  const worst = covered.reduce((a, b) => (longestGapMs(b) > longestGapMs(a) ? b : a));
  const gapMs = longestGapMs(worst);
  if (gapMs > limitMs) {
    const outage = `no service from ${worst.vm} for ${gapMs} ms after ${Math.round(worst.from / 1_000)} ms`;
    const why = `${outage}, although the pool was able to serve (limit ${limitMs} ms)`;
    return { name, verdict: "fail", why };
  }
  const why = `longest outage while the pool was able to serve: ${gapMs} ms (limit ${limitMs} ms)`;
  return { name, verdict: "pass", why };
}

/** One entry for each run of periods with the same cause. Its duration is the sum of the stalls. */
export function poolOutages(periods: readonly PoolPeriod[]): readonly Outage[] {
  const hasSeveralVms = periods.some(({ vm }) => vm !== periods[0]?.vm);
  return joinCauses(periods).flatMap(({ vm, excuse, gaps }) => {
    const stalls = gaps.filter(({ from, to }) => to - from >= OUTAGE_MIN_US);
    const [first] = stalls;
    if (excuse === null || first === undefined) return [];
    const repeats = `; ${stalls.length} stalls of up to ${longestGapMs({ gaps })} ms`;
    return {
      fromMs: first.from / 1_000,
      durationMs: stalls.reduce((sum, { from, to }) => sum + to - from, 0) / 1_000,
      why: `${hasSeveralVms ? `${vm}: ` : ""}${excuse}${stalls.length > 1 ? repeats : ""}`,
    };
  });
}

function joinCauses(periods: readonly PoolPeriod[]): readonly PoolPeriod[] {
  const joined: PoolPeriod[] = [];
  for (const period of periods) {
    const last = joined.at(-1);
    if (last?.vm !== period.vm || last.excuse !== period.excuse) joined.push(period);
    else joined[joined.length - 1] = { ...last, gaps: joinGaps(last.gaps, period.gaps) };
  }
  return joined;
}

/** The boundary between two periods is not an acknowledgement. */
function joinGaps(before: readonly Gap[], [first, ...rest]: readonly Gap[]): readonly Gap[] {
  const last = before.at(-1);
  if (last === undefined || first === undefined) return before;
  return [...before.slice(0, -1), { from: last.from, to: first.to }, ...rest];
}

/** Checks that a VM restarts in time after a failure that Level 1 covers. */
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

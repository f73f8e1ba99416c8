/** Finds the scenarios that became slower than a baseline by more than run-to-run noise. */
import { median, medianAbsoluteDeviation } from "simple-statistics";
import { downtimeMs, formatMs, groupBy, redundancyMs, writeMs } from "../../reports/ci/figures.ts";
import type { Comparison, Results, RunEntry, ScenarioNote } from "../../reports/ci/summary.ts";

export type Baseline = Pick<Results, "commit" | "runs">;

/** One run gives no estimate of noise, so an increase must also exceed a floor and a share. */
const METRICS = [
  { name: "downtime", read: downtimeMs, floorMs: 100, share: 0.15 },
  { name: "time to redundancy", read: redundancyMs, floorMs: 500, share: 0.5 },
  { name: "write latency", read: writeMs, floorMs: 5, share: 1 },
] as const;
type Metric = (typeof METRICS)[number];

const STANDARD_ERRORS = 3;
/** Converts a median absolute deviation to a standard deviation, assuming normal noise. */
const MAD_TO_SIGMA = 1.4826;
/** How often a regression in real time must repeat before it is reported. */
const CONFIRMATIONS = 2;

/** Runs the same plans again. */
export type Rerun = (runs: readonly RunEntry[]) => Promise<readonly RunEntry[]>;

/** Compares passing runs only: the others already decide the verdict, and their times mislead. */
export async function compareWithBaseline(
  runs: readonly RunEntry[],
  baseline: Baseline,
  rerun?: Rerun,
): Promise<Comparison> {
  const earlier = groupBy(baseline.runs.filter(hasPassed), conditionsOf);
  const compared: string[] = [];
  const unmatched: string[] = [];
  const regressions: ScenarioNote[] = [];
  for (const [scenario, all] of groupBy(runs, ({ verdict }) => verdict.scenario)) {
    const passed = all.filter((run) => hasPassed(run) && earlier.has(conditionsOf(run)));
    (passed.length > 0 ? compared : unmatched).push(scenario);
    const reasons: string[] = [];
    for (const [conditions, now] of groupBy(passed, conditionsOf)) {
      reasons.push(...(await confirmedIncreases(earlier.get(conditions) ?? [], now, rerun)));
    }
    if (reasons.length > 0) regressions.push({ scenario, why: reasons.join("; ") });
  }
  return { commit: baseline.commit, compared, unmatched, regressions };
}

function hasPassed({ verdict }: RunEntry): boolean {
  return verdict.verdict === "pass";
}

function conditionsOf({ verdict, activeSite }: RunEntry): string {
  return [verdict.scenario, verdict.bed, verdict.level, activeSite].join(" ");
}

async function confirmedIncreases(
  before: readonly RunEntry[],
  now: readonly RunEntry[],
  rerun: Rerun | undefined,
): Promise<readonly string[]> {
  let suspects = METRICS.filter((metric) => increase(metric, before, now) !== null);
  const reasons = (): string[] => suspects.flatMap((metric) => increase(metric, before, now) ?? []);
  if (rerun === undefined || now[0]?.verdict.bed === "sim") return reasons();
  for (let round = 0; round < CONFIRMATIONS && suspects.length > 0; round += 1) {
    const again = await rerun(now);
    const failed = again.find((run) => !hasPassed(run));
    if (failed !== undefined) return [...reasons(), `a repeat did not pass: ${failed.record}`];
    if (again.length < now.length) break;
    suspects = suspects.filter((metric) => increase(metric, before, again) !== null);
  }
  return reasons();
}

/** Describes the increase of the median; null if it is within the noise. */
function increase(
  { name, read, floorMs, share }: Metric,
  before: readonly RunEntry[],
  now: readonly RunEntry[],
): string | null {
  const old = before.flatMap(({ verdict }) => read(verdict) ?? []);
  const fresh = now.flatMap(({ verdict }) => read(verdict) ?? []);
  const finite = old.filter(Number.isFinite);
  if (finite.length === 0) return null;
  const from = middle(old);
  if (fresh.length === 0) {
    return old.length < before.length ? null : `${name} was ${formatMs(from)}, now not measured`;
  }
  const to = middle(fresh);
  const sigma = MAD_TO_SIGMA * medianAbsoluteDeviation(finite);
  const noise = STANDARD_ERRORS * sigma * Math.sqrt(1 / old.length + 1 / fresh.length);
  const limit = from + Math.max(floorMs, share * from, noise);
  if (to <= limit) return null;
  return `${name} rose from ${formatMs(from)} to ${formatMs(to)} (limit ${formatMs(limit)})`;
}

/** The median. Interpolating between infinite downtimes gives NaN, which counts as infinite. */
function middle(values: number[]): number {
  const value = median(values);
  return Number.isNaN(value) ? Number.POSITIVE_INFINITY : value;
}

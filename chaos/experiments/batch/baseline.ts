/**
 * Implements `--baseline`: finds the scenarios that became slower than in an earlier summary.json
 * by more than run-to-run noise.
 */
import { median, medianAbsoluteDeviation } from "simple-statistics";
import { isSimulated, usesServices } from "../../../harness/record/beds.ts";
import { cellOf, usesDisks } from "../../../harness/record/cells.ts";
import type { Comparison, Regression, Results, RunEntry } from "../../../reports/ci/summary.ts";
import { figuresOf } from "../../../reports/model/figures.ts";
import { formatMs } from "../../../reports/model/format.ts";
import { groupBy } from "../../../reports/model/lists.ts";

export type Baseline = Pick<Results, "commit" | "runs">;

/** One run gives no estimate of noise, so an increase must also exceed a floor and a share. */
const METRICS = [
  { name: "downtime", figure: "downtimeMs", floorMs: 100, share: 0.15 },
  { name: "time to redundancy", figure: "redundancyMs", floorMs: 1_500, share: 0.5 },
  { name: "write latency", figure: "writeP50Ms", floorMs: 5, share: 1 },
  { name: "write latency during the fault", figure: "faultWriteP99Ms", floorMs: 300, share: 1 },
] as const;
type Metric = (typeof METRICS)[number];

/** An increase of more than this many standard errors is not put down to noise. */
const STANDARD_ERRORS = 3;
/** Converts a median absolute deviation to a standard deviation, assuming normal noise. */
const MAD_TO_SIGMA = 1.4826;
/** How often a regression in real time must repeat before it is reported. */
const CONFIRMATIONS = 2;

/** The passing runs of the baseline, by `conditionsOf`. */
type Earlier = ReadonlyMap<string, RunEntry>;

/** Runs the same plans again. */
export type Rerun = (runs: readonly RunEntry[]) => Promise<readonly RunEntry[]>;

/** Compares passing runs only: the others already decide the verdict, and their times mislead. */
export async function compareWithBaseline(
  runs: readonly RunEntry[],
  baseline: Baseline,
  rerun?: Rerun,
): Promise<Comparison> {
  const earlier = new Map(baseline.runs.filter(hasPassed).map((run) => [conditionsOf(run), run]));
  const compared: string[] = [];
  const unmatched: string[] = [];
  const regressions: Regression[] = [];
  for (const [scenario, all] of groupBy(runs, ({ verdict }) => verdict.scenario)) {
    const passed = all.filter((run) => hasPassed(run) && earlier.has(conditionsOf(run)));
    (passed.length > 0 ? compared : unmatched).push(scenario);
    const { reasons, isUnconfirmed = false } = await confirmedIncreases(earlier, passed, rerun);
    if (reasons.length === 0) continue;
    // The median is unaffected while fewer than half of the runs are overloaded.
    const overloaded = passed.filter(({ verdict }) => verdict.overload !== undefined);
    const isCalm = overloaded.length < passed.length / 2;
    const why = [...reasons, ...(isCalm ? [] : ["the machine was overloaded"])].join("; ");
    const isCertain = isCalm && !isUnconfirmed;
    regressions.push({ scenario, why, verdict: isCertain ? "fail" : "unknown" });
  }
  return { commit: baseline.commit, compared, unmatched, regressions };
}

/**
 * The rate of requests of the baseline's passing runs, the lowest if they differ. Cells (one fault
 * on one Compose service) on simulated disks do not count, because they choose their own.
 */
export function rateOfBaseline(baseline: Baseline | null): number | undefined {
  const rates = (baseline?.runs ?? [])
    .filter((run) => hasPassed(run) && !usesDisks(cellOf(run.verdict)?.fault))
    .flatMap(({ verdict }) => verdict.rate ?? []);
  return rates.length === 0 ? undefined : Math.min(...rates);
}

function hasPassed({ verdict }: RunEntry): boolean {
  return verdict.verdict === "pass";
}

/** The seed picks the active site and the length of each fault, so only equal seeds compare. */
function conditionsOf({ verdict }: RunEntry): string {
  // Earlier releases recorded the runs of a compose file as `local`.
  const bed = usesServices(verdict.bed) ? "local" : verdict.bed;
  return [verdict.scenario, bed, verdict.level, verdict.seed].join(" ");
}

async function confirmedIncreases(
  before: Earlier,
  now: readonly RunEntry[],
  rerun: Rerun | undefined,
): Promise<{ readonly reasons: readonly string[]; readonly isUnconfirmed?: boolean }> {
  let suspects = METRICS.filter((metric) => increase(metric, before, now) !== null);
  const reasons = (): string[] => suspects.flatMap((metric) => increase(metric, before, now) ?? []);
  if (rerun === undefined || isSimulated(now[0]?.verdict.bed)) return { reasons: reasons() };
  for (let round = 0; round < CONFIRMATIONS && suspects.length > 0; round += 1) {
    const again = await rerun(now);
    const failed = again.find((run) => !hasPassed(run));
    if (failed !== undefined) {
      // An `unknown` or `broken` repeat says nothing about the system.
      const isUnconfirmed = !again.some(({ verdict }) => verdict.verdict === "fail");
      return { reasons: [...reasons(), `a repeat did not pass: ${failed.record}`], isUnconfirmed };
    }
    if (again.length < now.length) {
      const unfinished = "the repeats that confirm it did not finish";
      return { reasons: [...reasons(), unfinished], isUnconfirmed: true };
    }
    suspects = suspects.filter((metric) => increase(metric, before, again) !== null);
  }
  return { reasons: reasons() };
}

/** Describes the median increase over pairs of runs; null if it is within the noise. */
function increase(
  { name, figure, floorMs, share }: Metric,
  before: Earlier,
  now: readonly RunEntry[],
): string | null {
  const pairs = now.flatMap((run) => {
    const old = before.get(conditionsOf(run));
    const from = old === undefined ? null : figuresOf(old.verdict)[figure];
    return from !== null && Number.isFinite(from)
      ? { from, to: figuresOf(run.verdict)[figure] }
      : [];
  });
  if (pairs.length === 0) return null;
  const base = median(pairs.map(({ from }) => from));
  const rises = pairs.flatMap(({ from, to }) =>
    to !== null && Number.isFinite(to) ? to - from : [],
  );
  if (rises.length <= pairs.length / 2) {
    return `${name} was ${formatMs(base)} and now has no measured end`;
  }
  const error = (MAD_TO_SIGMA * medianAbsoluteDeviation(rises)) / Math.sqrt(rises.length);
  // At a low rate, each end of an outage is only known to within the time between two requests.
  const rates = now.flatMap(({ verdict }) => (figure === "downtimeMs" ? (verdict.rate ?? []) : []));
  const spacingMs = 1_000 / Math.min(...rates);
  const allowed = Math.max(floorMs, share * base, 2 * spacingMs);
  const rise = median(rises);
  // If every run exceeds the limit, that is a regression however much the runs vary.
  const isClear = rise > STANDARD_ERRORS * error || rises.every((each) => each > allowed);
  if (rise <= allowed || !isClear) return null;
  const change = `from ${formatMs(base)} to ${formatMs(base + rise)}`;
  return `${name} rose ${change} (limit ${formatMs(base + allowed)})`;
}

/**
 * Implements `--baseline`: finds the scenarios that became slower than in an earlier summary.json
 * by more than run-to-run noise.
 */
import { median, medianAbsoluteDeviation } from "simple-statistics";
import { isSimulated, usesServices } from "../../../harness/record/beds.ts";
import { cellOf, usesDisks } from "../../../harness/record/cells.ts";
import type {
  Change,
  Comparison,
  Regression,
  Results,
  RunEntry,
} from "../../../reports/ci/summary.ts";
import { figuresOf } from "../../../reports/model/figures.ts";
import { formatMs } from "../../../reports/model/format.ts";
import { groupBy } from "../../../reports/model/lists.ts";
import { allowedRise, METRICS, type Metric } from "../../../reports/model/regression.ts";
import { differencesBetween, seriesOf } from "../../../reports/model/series.ts";

export type Baseline = Pick<Results, "commit" | "project" | "runs"> & Pick<Comparison, "missing">;

/** An increase of more than this many standard errors is not put down to noise. */
const STANDARD_ERRORS = 3;
/** Converts a median absolute deviation to a standard deviation, assuming normal noise. */
const MAD_TO_SIGMA = 1.4826;
/** How often a regression in real time must repeat before it is reported. */
const CONFIRMATIONS = 2;

/** The runs of the baseline, by `pairKey`. */
type Earlier = ReadonlyMap<string, RunEntry>;

/** Runs the same plans again. */
export type Rerun = (runs: readonly RunEntry[]) => Promise<readonly RunEntry[]>;

/** Compares passing runs only: the others already decide the verdict, and their times mislead. */
export async function compareWithBaseline(
  runs: readonly RunEntry[],
  baseline: Baseline,
  rerun?: Rerun,
): Promise<Comparison> {
  // Of several runs with one key, a passing one comes last and so counts.
  const candidates = [...baseline.runs, ...baseline.runs.filter(hasPassed)];
  const earlier = new Map(candidates.map((run) => [pairKey(run), run]));
  const changes: Change[] = [];
  const compared: string[] = [];
  const unmatched: string[] = [];
  const repaired: string[] = [];
  const regressions: Regression[] = [];
  for (const [scenario, all] of groupBy(runs, ({ verdict }) => verdict.scenario)) {
    const pairs = all.map((now) => ({ now, old: earlier.get(pairKey(now)) }));
    const alike = pairs.filter((pair) => whyUnlike(pair) === null);
    const passed = alike.map(({ now }) => now);
    changes.push(changeOf(scenario, alike.length > 0 ? alike : pairs));
    (passed.length > 0 ? compared : unmatched).push(scenario);
    const hadTrouble = pairs.some(({ old }) => old !== undefined && !hasPassed(old));
    if (hadTrouble && all.every(hasPassed)) repaired.push(scenario);
    const { reasons, isUnconfirmed = false } = await confirmedIncreases(earlier, passed, rerun);
    if (reasons.length === 0) continue;
    // The median is unaffected while fewer than half of the runs are overloaded.
    const overloaded = passed.filter(({ verdict }) => verdict.overload !== undefined);
    const isCalm = overloaded.length < passed.length / 2;
    const why = [...reasons, ...(isCalm ? [] : ["the machine was overloaded"])].join("; ");
    const isCertain = isCalm && !isUnconfirmed;
    regressions.push({ scenario, why, verdict: isCertain ? "fail" : "unknown" });
  }
  const { commit, project, missing } = baseline;
  const found = { compared, unmatched, regressions, ...(repaired.length > 0 && { repaired }) };
  if (missing !== undefined) return { commit, missing, ...found };
  return { commit, ...(project && { project }), ...found, changes };
}

interface Pair {
  readonly now: RunEntry;
  readonly old: RunEntry | undefined;
}

/** Null if the two runs may be compared. */
function whyUnlike({ now, old }: Pair): string | null {
  if (old === undefined) return "the baseline has no run with this scenario and seed";
  // A stack is named after its folder, which differs between checkouts.
  const { bed, system } = now.verdict;
  const before = usesServices(bed) && system ? { ...old.verdict, system } : old.verdict;
  const differences = differencesBetween(seriesOf(before), seriesOf(now.verdict));
  if (differences.length > 0) return `the conditions changed (${differences.join(", ")})`;
  if (!hasPassed(old)) return "it did not pass in the baseline";
  return hasPassed(now) ? null : "it did not pass";
}

function changeOf(scenario: string, pairs: readonly Pair[]): Change {
  const [notCompared] = pairs.flatMap((pair) => whyUnlike(pair) ?? []);
  const shown = ({ verdict }: RunEntry): Change["after"][number] => {
    const { downtimeMs, redundancyMs, peakBlocks } = figuresOf(verdict);
    // JSON has no infinity.
    return {
      downtimeMs: Number.isFinite(downtimeMs) ? downtimeMs : null,
      redundancyMs,
      peakBlocks,
    };
  };
  const before = pairs.flatMap(({ old }) => (old === undefined ? [] : shown(old)));
  const after = pairs.map(({ now }) => shown(now));
  return { scenario, before, after, ...(notCompared !== undefined && { notCompared }) };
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
function pairKey({ verdict }: RunEntry): string {
  return `${verdict.scenario} ${verdict.seed}`;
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
function increase(metric: Metric, before: Earlier, now: readonly RunEntry[]): string | null {
  const { name, figure } = metric;
  const pairs = now.flatMap((run) => {
    const old = before.get(pairKey(run));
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
  const allowed = Math.max(allowedRise(metric, base), 2 * spacingMs);
  const rise = median(rises);
  // If every run exceeds the limit, that is a regression however much the runs vary.
  const isClear = rise > STANDARD_ERRORS * error || rises.every((each) => each > allowed);
  if (rise <= allowed || !isClear) return null;
  const change = `from ${formatMs(base)} to ${formatMs(base + rise)}`;
  return `${name} rose ${change} (limit ${formatMs(base + allowed)})`;
}

/**
 * Implements `--baseline`: finds the scenarios that became slower than in an earlier summary.json
 * by more than run-to-run noise.
 */

import { isDeepStrictEqual } from "node:util";
import { isSimulated, usesServices } from "../../../harness/record/beds.ts";
import { cellOf, usesDisks } from "../../../harness/record/cells.ts";
import { SUITE_REPLAY } from "../../../harness/record/suite-replay.ts";
import { isTrouble } from "../../../reports/ci/cases.ts";
import type {
  Change,
  Comparison,
  Regression,
  Results,
  RunEntry,
} from "../../../reports/ci/summary.ts";
import { figuresOf } from "../../../reports/model/figures.ts";
import { groupBy } from "../../../reports/model/lists.ts";
import { METRICS } from "../../../reports/model/regression.ts";
import { differencesBetween, labelOf, seriesOf } from "../../../reports/model/series.ts";
import { type TrackedFigures, trackedOf } from "../../../reports/model/tracked.ts";
import { doubtAbout, increaseOf, isRetrySchedule, type Pair } from "./increase.ts";

export type Baseline = Pick<Results, "commit" | "project" | "runs"> &
  Partial<Pick<Results, "tests">> &
  Pick<Comparison, "missing">;

/** How often a regression in real time must repeat before it is reported. */
const CONFIRMATIONS = 2;

/** Runs the same plans again, and returns their runs in any order. `round` counts from 0. */
export type Rerun = (runs: readonly RunEntry[], round: number) => Promise<readonly RunEntry[]>;

/** Compares passing runs only: the others already decide the verdict, and their times mislead. */
export async function compareWithBaseline(
  runs: readonly RunEntry[],
  baseline: Baseline,
  rerun?: Rerun,
): Promise<Comparison> {
  // Of several runs with one key, a passing one comes last and so counts.
  const candidates = [...baseline.runs, ...baseline.runs.filter(hasPassed)];
  const earlier = new Map(candidates.map((run) => [pairKey(run), run]));
  const pairOf = (now: RunEntry): Candidate => ({
    now,
    old: baseline.runs.find((old) => isSameTest(now, old)) ?? earlier.get(pairKey(now)),
  });
  // A suite that threw before it started a cluster has left no run.
  const failedFiles = new Set(baseline.tests?.filter(isTrouble).map(({ group }) => group));
  const changes: Change[] = [];
  const compared: string[] = [];
  const unmatched: string[] = [];
  const repaired: string[] = [];
  const regressions: Regression[] = [];
  for (const [scenario, all] of groupBy(runs, labelOf)) {
    const pairs = all.map(pairOf);
    const alike = pairs.filter((pair): pair is Pair => whyUnlike(pair) === null);
    (alike.length > 0 ? compared : unmatched).push(scenario);
    const hadTrouble = pairs.some(({ now, old }) =>
      old === undefined ? failedFiles.has(now.test?.file ?? "") : !hasPassed(old),
    );
    if (hadTrouble && all.every(hasPassed)) repaired.push(scenario);
    const { regression, repeats } = await confirmedIncreases(alike, rerun);
    changes.push(changeOf(scenario, alike.length > 0 ? alike : pairs, repeats));
    if (regression !== null) regressions.push({ scenario, ...regression });
  }
  const { commit, project, missing } = baseline;
  const found = { compared, unmatched, regressions, ...(repaired.length > 0 && { repaired }) };
  if (missing !== undefined) return { commit, missing, ...found };
  return { commit, ...(project && { project }), ...found, changes };
}

interface Candidate {
  readonly now: RunEntry;
  readonly old: RunEntry | undefined;
}

/** Null if the two runs may be compared. */
function whyUnlike({ now, old }: Candidate): string | null {
  if (old === undefined) return "the baseline has no run with this scenario and seed";
  // A stack is named after its folder, which differs between checkouts.
  const { bed, system } = now.verdict;
  const before = usesServices(bed) && system ? { ...old.verdict, system } : old.verdict;
  const differences = differencesBetween(seriesOf(before), seriesOf(now.verdict));
  if (differences.length > 0) return `the conditions changed (${differences.join(", ")})`;
  if (!hasPassed(old)) return "it did not pass in the baseline";
  return hasPassed(now) ? null : "it did not pass";
}

function changeOf(
  scenario: string,
  pairs: readonly Candidate[],
  rounds: Confirmed["repeats"],
): Change {
  const [notCompared] = pairs.flatMap((pair) => whyUnlike(pair) ?? []);
  const shown = ({ verdict }: RunEntry): TrackedFigures => trackedOf(figuresOf(verdict));
  const repeats = rounds.map((round) => round.map(({ now }) => shown(now)));
  const before = pairs.flatMap(({ old }) => (old === undefined ? [] : shown(old)));
  const after = pairs.map(({ now }) => shown(now));
  const wasOverloaded = pairs.some(({ old }) => old?.verdict.overload !== undefined);
  return {
    scenario,
    before,
    after,
    ...(repeats.length > 0 && { repeats }),
    ...(notCompared !== undefined && { notCompared }),
    ...(wasOverloaded && { wasOverloaded }),
  };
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

/**
 * A scenario's seed picks the active site and the length of each fault, so only equal seeds
 * compare. A suite's code decides those, and its seed is random by default.
 */
function pairKey(run: RunEntry): string {
  const { replay, seed } = run.verdict;
  return replay === SUITE_REPLAY ? labelOf(run) : `${labelOf(run)} ${seed}`;
}

/** Whether both are the same cluster of the same test in a suite. */
export function isSameTest(one: RunEntry, other: RunEntry): boolean {
  if (one.test === undefined || one.verdict.scenario !== other.verdict.scenario) return false;
  return isDeepStrictEqual(one.test, other.test);
}

interface Confirmed {
  readonly regression: Omit<Regression, "scenario"> | null;
  readonly repeats: readonly (readonly Pair[])[];
}

async function confirmedIncreases(
  pairs: readonly Pair[],
  rerun: Rerun | undefined,
): Promise<Confirmed> {
  let suspects = METRICS.flatMap((metric) => increaseOf(metric, pairs) ?? []);
  const repeats: (readonly Pair[])[] = [];
  const found = (verdict: Regression["verdict"], ...remarks: readonly string[]): Confirmed => {
    const why = [...suspects.map((suspect) => suspect.why), ...remarks].join("; ");
    return { regression: suspects.length === 0 ? null : { verdict, why }, repeats };
  };
  const isExact = ({ now, old }: Pair): boolean =>
    isSimulated(now.verdict.bed) && now.verdict.seed === old.verdict.seed;
  if (pairs.every(isExact)) return found("fail");
  while (rerun !== undefined && repeats.length < CONFIRMATIONS && suspects.length > 0) {
    const runs = await rerun(
      pairs.map(({ now }) => now),
      repeats.length,
    );
    const again = pairsOfRepeat(pairs, runs);
    if (again.length > 0) repeats.push(again);
    const failed = runs.find((run) => !hasPassed(run));
    if (failed !== undefined) {
      // An `unknown` or `broken` repeat says nothing about the system.
      const hasFailed = runs.some(({ verdict }) => verdict.verdict === "fail");
      return found(hasFailed ? "fail" : "unknown", `a repeat did not pass: ${failed.record}`);
    }
    if (again.length < pairs.length)
      return found("unknown", "the repeats that confirm it did not finish");
    suspects = suspects.filter(({ metric }) => increaseOf(metric, again) !== null);
  }
  const remarks = repeats.length === 0 ? [] : ["both repeats were slower too"];
  const all = [pairs, ...repeats].flat();
  suspects = suspects.filter((suspect) => !isRetrySchedule(suspect, all));
  const doubts = suspects.flatMap((suspect) => doubtAbout(suspect, all) ?? []);
  if (doubts.length < suspects.length) return found("fail", ...remarks);
  return found("unknown", ...remarks, ...new Set(doubts));
}

function pairsOfRepeat(pairs: readonly Pair[], runs: readonly RunEntry[]): readonly Pair[] {
  return pairs.flatMap(({ now: first, old }) => {
    const now = runs.find((run) => isSameTest(run, first) || pairKey(run) === pairKey(first));
    return now === undefined ? [] : { now, old };
  });
}

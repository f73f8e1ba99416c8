/**
 * Implements `--baseline`: finds the scenarios that became slower than in an earlier summary.json
 * by more than run-to-run noise.
 */

import { isSimulated } from "../../../harness/record/beds.ts";
import { cellOf, usesDisks } from "../../../harness/record/cells.ts";
import { ASSERTIONS_CHECK } from "../../../harness/record/suite-replay.ts";
import { requestFileOf } from "../../../harness/record/variation.ts";
import { isTrouble } from "../../../reports/ci/cases.ts";
import { processorsIn } from "../../../reports/ci/processors.ts";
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
import { labelOf } from "../../../reports/model/series.ts";
import { type TrackedFigures, trackedOf } from "../../../reports/model/tracked.ts";
import {
  type Candidate,
  hasPassed,
  isSameSubject,
  isSameTest,
  pairerOf,
  pairKey,
  whyUnlike,
} from "./counterparts.ts";
import { doubtAbout, type Increase, increaseOf, isHarmless, type Pair } from "./increase.ts";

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
  const pairOf = pairerOf(runs, baseline.runs);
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
      old === undefined
        ? failedFiles.has(now.test?.file ?? "")
        : !hasPassed(old) && isSameSubject(old, now),
    );
    if (hadTrouble && all.every(hasPassed)) repaired.push(scenario);
    const { regression, repeats } = await confirmedIncreases(alike, rerun);
    const change = changeOf(scenario, alike.length > 0 ? alike : pairs, repeats);
    const isEdited = alike.length === 0 && pairs.every((pair) => wasEdited(pair, baseline));
    changes.push({ ...change, ...(isEdited && { isEdited }) });
    if (regression !== null) regressions.push({ scenario, ...regression });
  }
  const { commit, project, missing } = baseline;
  const found = { compared, unmatched, regressions, ...(repaired.length > 0 && { repaired }) };
  if (missing !== undefined) return { commit, missing, ...found };
  const processors = processorsIn(baseline.runs);
  return {
    commit,
    ...(project && { project }),
    ...(processors.length > 0 && { processors }),
    ...found,
    changes,
  };
}

/**
 * Whether a run lacks a pair because its scenario or test was edited or renamed. Another bed, guest,
 * system, accelerator or seed means instead that the baseline is the wrong one, or that it needs to
 * be run again.
 */
function wasEdited({ now, old }: Candidate, { runs, tests = [] }: Baseline): boolean {
  const hasSameSubject = (run: RunEntry): boolean => isSameSubject(run, now);
  if (old !== undefined) return hasSameSubject(old);
  if (now.test !== undefined) {
    const isRelated = runs.length === 0 || runs.some(hasSameSubject);
    return isRelated && tests.some(({ status }) => status === "pass");
  }
  const hasOtherSeed = runs.some((run) => labelOf(run) === labelOf(now));
  const steps = now.verdict.conditions?.["steps"];
  const hasSameSteps = ({ verdict }: RunEntry): boolean =>
    steps !== undefined && verdict.conditions?.["steps"] === steps;
  return (
    !hasOtherSeed && runs.some((run) => hasPassed(run) && hasSameSubject(run) && hasSameSteps(run))
  );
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
  const hasOtherSubject = pairs.some(
    ({ now, old }) => old !== undefined && !isSameSubject(old, now),
  );
  const wasOverloaded = pairs.some(({ old }) => old?.verdict.overload !== undefined);
  return {
    scenario,
    before,
    after,
    ...(repeats.length > 0 && { repeats }),
    ...(notCompared !== undefined && { notCompared }),
    ...(hasOtherSubject && { hasOtherSubject }),
    ...(wasOverloaded && { wasOverloaded }),
  };
}

/**
 * The rate of requests of the baseline's passing runs, the lowest if they differ. Cells (one fault
 * on one Compose service) on simulated disks do not count, because they choose their own.
 * @param file of a folder of requests, in which each file has its own rate
 */
export function rateOfBaseline(baseline: Baseline | null, file?: string): number | undefined {
  const rates = (baseline?.runs ?? [])
    .filter(({ verdict }) => file === undefined || requestFileOf(verdict) === file)
    .filter((run) => hasPassed(run) && !usesDisks(cellOf(run.verdict)?.fault))
    .flatMap(({ verdict }) => verdict.rate ?? []);
  return rates.length === 0 ? undefined : Math.min(...rates);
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
    const finding = runs.find(hasFailedCheck);
    if (finding !== undefined) return found("fail", didNotPass(finding));
    const confirmed = suspects.filter(({ metric }) => increaseOf(metric, again) !== null);
    const unmeasured = suspects.filter((suspect) => !runs.every((run) => measures(run, suspect)));
    // A failure of a repeat is never dropped in silence, although it confirms nothing.
    const failed = runs.find((run) => !hasPassed(run));
    if (failed !== undefined && (confirmed.length === 0 || unmeasured.length > 0))
      return found("unknown", didNotPass(failed));
    if (again.length < pairs.length || unmeasured.length > 0)
      return found("unknown", "the repeats that confirm it did not finish");
    suspects = confirmed;
  }
  const remarks = repeats.length === 0 ? [] : ["both repeats were slower too"];
  const rounds = [pairs, ...repeats];
  suspects = suspects.filter((suspect) => !isHarmless(suspect, rounds));
  const doubts = suspects.flatMap((suspect) => doubtAbout(suspect, rounds.flat()) ?? []);
  if (doubts.length < suspects.length) return found("fail", ...remarks);
  return found("unknown", ...remarks, ...new Set(doubts));
}

/** An `unknown` or `broken` run says nothing about the system, whatever its figures. */
function measures({ verdict }: RunEntry, { metric }: Increase): boolean {
  const isDecided = verdict.verdict === "pass" || verdict.verdict === "fail";
  return isDecided && figuresOf(verdict)[metric.figure] !== null;
}

/** A suite's own assertion does not count, since a timeout before any fault fails it too. */
function hasFailedCheck({ verdict }: RunEntry): boolean {
  return verdict.checks.some(
    (check) => check.verdict === "fail" && check.name !== ASSERTIONS_CHECK,
  );
}

function didNotPass({ record, verdict }: RunEntry): string {
  const reasons = figuresOf(verdict).reasons.map((reason) => reason.split("\n", 1).join());
  return [`a repeat did not pass: ${record}`, ...reasons].join("; ");
}

function pairsOfRepeat(pairs: readonly Pair[], runs: readonly RunEntry[]): readonly Pair[] {
  return pairs.flatMap(({ now: first, old }) => {
    const now = runs.find((run) => isSameTest(run, first) || pairKey(run) === pairKey(first));
    return now === undefined ? [] : { now, old };
  });
}

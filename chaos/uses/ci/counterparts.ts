/** Finds each run's counterpart in a baseline, and says whether the two may be compared. */
import { isDeepStrictEqual } from "node:util";
import { usesServices } from "../../../harness/record/beds.ts";
import { SUITE_REPLAY } from "../../../harness/record/suite-replay.ts";
import { areOfOtherSystems } from "../../../harness/record/upgrade/verdict.ts";
import type { RunEntry } from "../../../reports/ci/summary.ts";
import { figuresOf } from "../../../reports/model/figures.ts";
import {
  differencesBetween,
  labelOf,
  type SeriesId,
  seriesOf,
} from "../../../reports/model/series.ts";

export interface Candidate {
  readonly now: RunEntry;
  readonly old: RunEntry | undefined;
}

export function hasPassed({ verdict }: RunEntry): boolean {
  return verdict.verdict === "pass";
}

/**
 * A scenario's seed picks the active site and the length of each fault, so only equal seeds
 * compare. A suite's code decides those, and its seed is random by default.
 */
export function pairKey(run: RunEntry): string {
  const { replay, seed } = run.verdict;
  return replay === SUITE_REPLAY ? labelOf(run) : `${labelOf(run)} ${seed}`;
}

/** Whether both are the same cluster of the same test, in two runs of one suite file. */
export function isSameTest(one: RunEntry, other: RunEntry): boolean {
  const placeOf = ({ test }: RunEntry): unknown => [test?.title, test?.nth];
  return isNamesake(one, other) && isDeepStrictEqual(placeOf(one), placeOf(other));
}

function isNamesake(one: RunEntry, other: RunEntry): boolean {
  if (one.test === undefined || one.verdict.scenario !== other.verdict.scenario) return false;
  return one.test.file === other.test?.file && one.test.name === other.test.name;
}

export function pairerOf(
  runs: readonly RunEntry[],
  baseline: readonly RunEntry[],
): (now: RunEntry) => Candidate {
  // Of several runs with one key, a passing one comes last and so counts.
  const candidates = [...baseline, ...baseline.filter(hasPassed)];
  const earlier = new Map(candidates.map((run) => [pairKey(run), run]));
  return (now) => {
    const namesakes = baseline.filter((old) => isNamesake(now, old));
    const old = namesakes.length > 0 ? among(namesakes, now, runs) : earlier.get(pairKey(now));
    return { now, old };
  };
}

/**
 * Tests with one name can change their order, so they are told apart by their steps and conditions.
 * Those that are alike in these too are paired from the fastest to the slowest.
 */
function among(
  namesakes: readonly RunEntry[],
  now: RunEntry,
  runs: readonly RunEntry[],
): RunEntry | undefined {
  const alike = namesakes.filter((old) => differencesOf(old, now).length === 0);
  const [first] = alike;
  if (first === undefined) return namesakes.find((old) => isSameTest(now, old)) ?? namesakes[0];
  const twins = runs.filter(
    (run) => isNamesake(run, first) && differencesOf(first, run).length === 0,
  );
  if (twins.length !== alike.length) return undefined;
  return fastestFirst(alike)[fastestFirst(twins).indexOf(now)];
}

function fastestFirst(runs: readonly RunEntry[]): readonly RunEntry[] {
  const timeOf = ({ verdict }: RunEntry): number => {
    const { downtimeMs, ownGapMs } = figuresOf(verdict);
    return Math.min(Math.max(downtimeMs ?? 0, ownGapMs ?? 0), Number.MAX_SAFE_INTEGER);
  };
  return runs.toSorted((left, right) => timeOf(left) - timeOf(right));
}

function differencesOf(old: RunEntry, now: RunEntry): readonly string[] {
  // A stack is named after its folder, which differs between checkouts.
  const { bed, system } = now.verdict;
  const before = usesServices(bed) && system ? { ...old.verdict, system } : old.verdict;
  const differences = differencesBetween(seriesOf(before), seriesOf(now.verdict));
  const from = old.test?.steps?.digest;
  const to = now.test?.steps?.digest;
  const hasOtherSteps = from !== undefined && to !== undefined && from !== to;
  return hasOtherSteps ? [...differences, `steps #${from} → #${to}`] : differences;
}

/** These conditions say what was tested. The others say how, which an edit of a scenario changes. */
const SUBJECT = ["system", "guest", "accelerator"];

/** Whether both runs tested the same thing, on the same bed. */
export function isSameSubject(old: RunEntry, now: RunEntry): boolean {
  const subjectOf = ({ verdict }: RunEntry): SeriesId => {
    const { scenario, bed, conditions } = verdict;
    const own = Object.entries(conditions ?? {}).filter(([name]) => SUBJECT.includes(name));
    return { scenario, setting: `bed ${bed}`, conditions: conditions && Object.fromEntries(own) };
  };
  if (areOfOtherSystems(old.verdict, now.verdict)) return false;
  return differencesBetween(subjectOf(old), subjectOf(now)).length === 0;
}

/** Null if the two runs may be compared. */
export function whyUnlike({ now, old }: Candidate): string | null {
  if (old === undefined) return "the baseline has no run with this scenario and seed";
  const differences = differencesOf(old, now);
  if (differences.length > 0) return `the conditions changed (${differences.join(", ")})`;
  if (!hasPassed(old)) return "it did not pass in the baseline";
  return hasPassed(now) ? null : "it did not pass";
}

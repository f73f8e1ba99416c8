/**
 * Flattens results into test cases, so that all reporters and the exit status agree.
 *
 * The batch is all runs of one command, a shard is one CI job's share of it, and a campaign runs
 * random fault plans over many seeds. The baseline is an earlier batch that timings are compared
 * with.
 */

import { worstVerdict } from "../../harness/check/verdict.ts";
import type { CampaignState } from "../../harness/record/campaign-file.ts";
import { cellOf } from "../../harness/record/cells.ts";
import { SUMMARY_SCHEMA } from "../../harness/record/schemas.ts";
import { scenarioOf } from "../model/campaign.ts";
import { figuresOf, isIdle } from "../model/figures.ts";
import { quoteTexts } from "../model/quotes.ts";
import type { Results, RunEntry, RunSummary, TestCase } from "./summary.ts";

const NOTHING_COMPARED =
  "no scenario passed both here and in the baseline, with the same conditions and seed";

/** Adds the totals and the overall verdict. */
export function summarizeResults(
  given: Pick<Results, "command" | "commit"> & Partial<Results>,
): RunSummary {
  const results: Results = {
    runs: [],
    tests: [],
    skipped: [],
    problems: [],
    campaign: null,
    baseline: null,
    shard: null,
    ...given,
  };
  const counts = { pass: 0, fail: 0, unknown: 0, broken: 0, skipped: 0 };
  for (const { status } of plannedCases(results)) counts[status] += 1;
  const verdict = worstVerdict(casesOf(results).map(({ status }) => status));
  return { ...results, schema: SUMMARY_SCHEMA, verdict, counts };
}

export function casesOf(results: Results): readonly TestCase[] {
  return [...plannedCases(results), ...batchCases(results)];
}

/** Findings about the batch as a whole. They decide the verdict but are not counted as runs. */
export function batchCases({ baseline, problems, shard }: Results): readonly TestCase[] {
  // A shard may hold only new scenarios, but a whole batch must have something to compare. A
  // repair or an edit is a result of the comparison too, and a suite need not start a cluster.
  const { changes = [], repaired } = baseline ?? {};
  const isExplained =
    (repaired !== undefined || changes.some(({ isEdited }) => isEdited)) &&
    !changes.some(({ hasOtherSubject }) => hasOtherSubject);
  const isEmptyComparison =
    shard === null &&
    baseline?.compared.length === 0 &&
    baseline.missing === undefined &&
    baseline.unmatched.length > 0 &&
    !isExplained;
  return [
    ...(baseline?.regressions ?? []).map(({ scenario, why, verdict }): TestCase => {
      return { group: scenario, name: "regression", status: verdict, why: [why] };
    }),
    ...[...problems, ...(isEmptyComparison ? [NOTHING_COMPARED] : [])].map((why): TestCase => {
      return { group: "results", name: "incomplete", status: "unknown", why: [why] };
    }),
  ];
}

/** Whether a suite's case is part of the test that started this run. */
export function isAssertionOf(
  { group, name }: TestCase,
  { test }: Pick<RunEntry, "test">,
): boolean {
  if (test?.file !== group) return false;
  // tap trims the names of subtests in its output, and escapes `#` in them.
  const pathOf = (text: string): string =>
    `${text.replaceAll("\\", "")} > `.replaceAll(/\s+/g, " ").trimStart();
  return test.name === "" || pathOf(name).startsWith(pathOf(test.title ?? test.name));
}

/** The failed tests that no run's verdict shows, such as a file that throws at import. */
export function failuresWithoutRun({ tests, runs }: Results): readonly TestCase[] {
  return tests.filter((test) => isTrouble(test) && !runs.some((run) => isAssertionOf(test, run)));
}

export function isTrouble({ status }: TestCase): boolean {
  return status !== "pass" && status !== "skipped";
}

/**
 * The runs that decide the verdict. In a compose file's table of services against faults, a run (a
 * cell) is "not exercised" if no request depended on the service that it broke. Such runs are left
 * out, unless no other run remains.
 */
export function decisive<Run extends Pick<RunEntry, "verdict">>(
  runs: readonly Run[],
): readonly Run[] {
  const kept = runs.filter(({ verdict }) => cellOf(verdict) === null || !isIdle(verdict));
  return kept.length > 0 ? kept : runs;
}

function plannedCases({ command, runs, tests, campaign, skipped }: Results): readonly TestCase[] {
  // A suite may expect a run to fail, so only its assertions count.
  if (command === "suite") return tests;
  if (campaign !== null) return campaign.parts.flatMap((part) => seedCases(part, runs));
  const counted = new Set(decisive(runs));
  return [
    ...tests,
    ...runs.map(
      (run): TestCase => ({ ...runCase(run), ...(counted.has(run) ? {} : { status: "skipped" }) }),
    ),
    ...skipped.map(({ scenario, why }): TestCase => {
      return { group: scenario, name: "all seeds", status: "skipped", why: [why] };
    }),
  ];
}

function runCase(run: RunEntry): TestCase {
  const { scenario: group, seed, verdict: status, replay } = run.verdict;
  const why = [...figuresOf(run.verdict).reasons, ...quoteTexts(run.verdict)];
  return { group, name: `seed ${seed}`, status, why, replay, run };
}

function seedCases(state: CampaignState, runs: readonly RunEntry[]): readonly TestCase[] {
  const { first, next, early } = state;
  const failures = new Map(state.failures.map((failure) => [failure.seed, failure]));
  const recorded = new Map(runs.map((run) => [run.verdict.seed, run]));
  const seeds = Array.from({ length: next - first }, (_, offset) => first + offset);
  return [...seeds, ...early].map((seed): TestCase => {
    const label = { group: scenarioOf(state), name: `seed ${seed}` };
    const failure = failures.get(seed);
    if (failure === undefined) return { ...label, status: "pass", why: [] };
    const { verdict: status, why, replay } = failure;
    const run = recorded.get(seed);
    return { ...label, status, why, replay, ...(run === undefined ? {} : { run }) };
  });
}

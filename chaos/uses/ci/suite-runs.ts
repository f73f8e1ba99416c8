/** Joins the run folders of `faultline suite` with the tap tests that made them. */
import { join } from "node:path";
import { canonicalJson } from "../../../harness/record/json.ts";
import { RUN_FILES } from "../../../harness/record/run-folder.ts";
import { ASSERTIONS_CHECK, SUITE_REPLAY } from "../../../harness/record/suite-replay.ts";
import type { CheckResult } from "../../../harness/record/types.ts";
import { writeDocument } from "../../../harness/record/writer.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { isAssertionOf, isTrouble } from "../../../reports/ci/cases.ts";
import type { RunEntry, Steps, TestCase } from "../../../reports/ci/summary.ts";
import { figuresOf } from "../../../reports/model/figures.ts";
import { counted } from "../../../reports/model/format.ts";
import { nameOfStep } from "../../plan/steps.ts";
import { planIn, recheckRun, withAssertions } from "../../run/recheck.ts";
import { groupOf, type TapRun } from "./run-tap.ts";
import { hashOf, storedEntry } from "./summary-file.ts";
import type { TapCase } from "./tap-cases.ts";

/** A test that asserts in a loop can fail thousands of times. */
const FAILURES_MAX = 10;

export interface SuiteResults {
  readonly runs: readonly RunEntry[];
  readonly tests: readonly TestCase[];
}

/** Stores each test's result in its runs' verdicts, so that a later report agrees with tap. */
export function recordAssertions(tap: TapRun, cwd: string): SuiteResults {
  // A cluster with an `out` of its own is only in the log.
  const folders = new Set([...tap.fresh, ...tap.started.map(({ folder }) => folder)]);
  const found = [...folders]
    .flatMap((folder) => storedEntry(folder) ?? abandonedEntry(folder, tap) ?? [])
    .map((run) => withTest(run, tap, cwd));
  const tests = tap.tests.map((test) => withRunVerdict(test, found));
  return { runs: withLabels(found.map((run) => withResult(run, tests))), tests };
}

/** Judges the record of a cluster whose process was killed, as tap does after a timeout. */
function abandonedEntry(folder: string, { started }: TapRun): RunEntry | null {
  if (!started.some((cluster) => cluster.folder === folder)) return null;
  try {
    const { stored: _stored, truncated: _truncated, ...verdict } = recheckRun(folder, folder);
    writeDocument(join(folder, RUN_FILES.verdict), { ...verdict, replay: SUITE_REPLAY });
  } catch (error: unknown) {
    if (!(error instanceof HarnessError)) throw error;
  }
  return storedEntry(folder);
}

function withTest(run: RunEntry, { started, tests }: TapRun, cwd: string): RunEntry {
  const own = started.find(({ folder }) => folder === run.record);
  if (own === undefined) return run;
  const name = own.names.join(" > ");
  const title = own.titles.join(" > ");
  const siblings = started.filter(
    ({ file, titles }) => file === own.file && titles.join(" > ") === title,
  );
  const test = {
    file: groupOf(own.file, tests, cwd),
    name,
    nth: siblings.indexOf(own) + 1,
    ...(title !== name && { title }),
    steps: stepsIn(run.record),
  };
  return { ...run, title: name.replace(`${run.verdict.scenario}: `, "") || run.title, test };
}

/** What the test did. The code decides when and how often, so that may vary between its runs. */
function stepsIn(folder: string): Steps {
  const { steps } = planIn(join(folder, RUN_FILES.plan), folder);
  const actions = new Set(steps.map((step) => canonicalJson({ ...step, atMs: undefined })));
  const names = new Set(steps.map((step) => `${nameOfStep(step)} on ${String(step.on)}`));
  return { digest: hashOf([...actions].sort()).slice(0, 6), text: [...names].join(", ") };
}

/**
 * `t.equal(result.verdict, "pass")` cannot say that it proved nothing, as `assertGates` does. The
 * verdict of the test's own run shows it.
 */
function withRunVerdict(
  { foundUnknown, isTimeout: _isTimeout, ...test }: TapCase,
  runs: readonly RunEntry[],
): TestCase {
  const undecided = runs.find(
    (run) => foundUnknown && run.verdict.verdict === "unknown" && isAssertionOf(test, run),
  );
  if (undecided === undefined) return test;
  const { reasons } = figuresOf(undecided.verdict);
  return { ...test, status: "unknown", why: [...test.why, ...reasons] };
}

function withResult(run: RunEntry, tests: readonly TestCase[]): RunEntry {
  if (run.test === undefined) return run;
  const check = checkOf(tests.filter((test) => isAssertionOf(test, run)));
  const verdict = withAssertions(run.verdict, check);
  writeDocument(join(run.record, RUN_FILES.verdict), verdict);
  return { ...run, verdict };
}

function checkOf(assertions: readonly TestCase[]): CheckResult | undefined {
  const name = ASSERTIONS_CHECK;
  const failed = assertions.filter(isTrouble);
  const lines = failed.slice(0, FAILURES_MAX).flatMap(({ why }) => why);
  if (failed.length > FAILURES_MAX) lines.push(`and ${failed.length - FAILURES_MAX} more`);
  const verdict = failed.some(({ status }) => status === "fail") ? "fail" : "unknown";
  if (failed.length > 0) return { name, verdict, why: lines.join("\n") };
  const { length } = assertions.filter(({ status }) => status === "pass");
  if (length === 0) return undefined;
  return { name, verdict: "pass", why: `${counted(length, "assertion")} held` };
}

/** Different tests must not share a row, where a median would hide the one that became slower. */
function withLabels(runs: readonly RunEntry[]): readonly RunEntry[] {
  return runs.map((run) => {
    const { scenario } = run.verdict;
    const namesakes = runs.filter(({ verdict }) => verdict.scenario === scenario);
    if (namesakes.length === 1) return run;
    const twins = namesakes.filter(({ title }) => title === run.title);
    const title = run.title === scenario ? "" : `: ${run.title}`;
    // Unlike its position, a test's steps stay the same when the tests are reordered.
    const steps = run.test?.steps?.text ?? "";
    const isTelling =
      steps !== "" && twins.filter(({ test }) => test?.steps?.text === steps).length === 1;
    const place = twins.length === 1 ? "" : ` (${isTelling ? steps : twins.indexOf(run) + 1})`;
    return { ...run, label: scenario + title + place };
  });
}

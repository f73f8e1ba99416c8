/** Joins the run folders of `faultline suite` with the tap tests that made them. */
import { join, relative, resolve, sep } from "node:path";
import { RUN_FILES } from "../../../harness/record/run-folder.ts";
import { ASSERTIONS_CHECK } from "../../../harness/record/suite-replay.ts";
import type { CheckResult } from "../../../harness/record/types.ts";
import { writeDocument } from "../../../harness/record/writer.ts";
import { isAssertionOf, isTrouble } from "../../../reports/ci/cases.ts";
import type { RunEntry, TestCase } from "../../../reports/ci/summary.ts";
import { counted } from "../../../reports/model/format.ts";
import type { StartedCluster } from "../../run/suite/test-log.ts";
import { withAssertions } from "../../run/verdict/recheck.ts";
import type { TapRun } from "./run-tap.ts";
import { storedEntry } from "./summary-file.ts";

/** A test that asserts in a loop can fail thousands of times. */
const FAILURES_MAX = 10;

/** Stores each test's result in its runs' verdicts, so that a later report agrees with tap. */
export function recordAssertions(tap: TapRun, cwd: string): readonly RunEntry[] {
  // A cluster with an `out` of its own is only in the log.
  const folders = new Set([...tap.fresh, ...tap.started.map(({ folder }) => folder)]);
  const runs = [...folders].flatMap((folder) => storedEntry(folder) ?? []);
  return withLabels(runs.map((run) => withTest(run, tap, cwd)));
}

function withTest(run: RunEntry, { started, tests }: TapRun, cwd: string): RunEntry {
  const own = started.find(({ folder }) => folder === run.record);
  if (own === undefined) return run;
  const name = own.names.join(" > ");
  const siblings = started.filter(
    ({ file, names }) => file === own.file && names.join(" > ") === name,
  );
  const test = { file: groupOf(own, tests, cwd), name, nth: siblings.indexOf(own) + 1 };
  const check = checkOf(tests.filter((each) => isAssertionOf(each, { test })));
  const verdict = withAssertions(run.verdict, check);
  writeDocument(join(run.record, RUN_FILES.verdict), verdict);
  const title = name.replace(`${verdict.scenario}: `, "") || run.title;
  return { ...run, title, test, verdict };
}

/** tap names a file from the project's root, which may be above the working directory. */
function groupOf({ file }: StartedCluster, tests: readonly TestCase[], cwd: string): string {
  const groups = [...new Set(tests.map(({ group }) => group))];
  const [longest] = groups
    .filter((group) => file === resolve(cwd, group) || file.endsWith(sep + join(group)))
    .sort((left, right) => right.length - left.length);
  return longest ?? relative(cwd, file);
}

function checkOf(assertions: readonly TestCase[]): CheckResult | undefined {
  const name = ASSERTIONS_CHECK;
  const failed = assertions.filter(isTrouble);
  const lines = failed.slice(0, FAILURES_MAX).flatMap(({ why }) => why);
  if (failed.length > FAILURES_MAX) lines.push(`and ${failed.length - FAILURES_MAX} more`);
  if (failed.length > 0) return { name, verdict: "fail", why: lines.join("\n") };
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
    const place = twins.length === 1 ? "" : ` (${twins.indexOf(run) + 1})`;
    return { ...run, label: scenario + title + place };
  });
}

/** Passes a checker's results through the judge's pipeline, for a record that a test has made up. */
import { evidenceOfRun } from "../../../../chaos/run/judge-run.ts";
import { planOf } from "../../../../chaos/run/suite/options.ts";
import { settle } from "../../../../chaos/run/verdict/pipeline.ts";
import type { RawResult } from "../../../../harness/check/checker.ts";
import type { TimedRecord } from "../../../../harness/check/timeline/record.ts";
import { timelineOf } from "../../../../harness/check/timeline/timeline.ts";
import type { CheckResult } from "../../../../harness/record/types.ts";

export const PLAN = planOf({ seed: 1 });

/** @param given replaces what the timeline would read from the lines and events */
export function recordWith(given: Partial<TimedRecord>) {
  const evidence = evidenceOfRun(PLAN, { lines: given.lines ?? [], events: given.events ?? [] });
  return { ...evidence, timeline: timelineOf({ ...evidence, ...given }) };
}

export function settled(results: readonly RawResult[], given: Partial<TimedRecord>): CheckResult[] {
  const findings = results.map((result) => ({ checker: "system", result }));
  return settle(findings, recordWith(given)).map(({ result }) => result);
}

/** Summaries of generated builds, one a day, for the tests and the benchmark of the history. */
import { hashOf } from "../../chaos/uses/ci/summary-file.ts";
import { forkRandom } from "../../harness/workload/random/forked-random.ts";
import { summarizeResults } from "../../reports/ci/cases.ts";
import type { RunEntry, RunSummary } from "../../reports/ci/summary.ts";
import { RELEASED } from "./sample-runs.ts";

export function commitOfBuild(index: number): string {
  return hashOf(index).slice(0, 40);
}

/** Every figure has seeded noise. `extraMs` is added to the downtime of the first scenario. */
export function sampleBuild(index: number, scenarios: number, extraMs = 0): RunSummary {
  const random = forkRandom(index, "build");
  const runs = Array.from({ length: scenarios }, (_, place): RunEntry => {
    const downMs = 180 + random.below(20) + random.below(20) + (place === 0 ? extraMs : 0);
    const times = {
      interruptionMs: downMs,
      measuredMs: downMs,
      redundantMs: 900 + random.below(200),
    };
    const verdict = {
      ...RELEASED.verdict,
      scenario: `mine/case-${place}`,
      recovery: RELEASED.verdict.recovery.map((entry) => ({ ...entry, ...times })),
      divergence: { ...RELEASED.verdict.divergence, peakBlocks: 20 + random.below(6) },
    };
    return { title: verdict.scenario, record: `runs/${index}-${place}`, tookMs: 1_000, verdict };
  });
  const date = new Date(Date.UTC(2026, 0, 1 + index)).toISOString();
  const project = { commit: commitOfBuild(index), branch: "main" };
  return summarizeResults({ command: "run", commit: "abc", date, project, runs });
}

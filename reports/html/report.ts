/** The HTML report of any number of runs. Import it lazily: the chart library is slow to load. */

import { worstVerdict } from "../../harness/check/verdict.ts";
import { decisive } from "../ci/cases.ts";
import type { ReportedRun } from "../model/details.ts";
import { counted } from "../model/format.ts";
import { comparisonSection } from "./comparison.ts";
import { type Batch, EVENTS_MAX, manyRunsPage } from "./many-runs.ts";
import { page } from "./page.ts";
import { note } from "./parts.ts";
import { runPage } from "./run.ts";

export function renderReport(runs: readonly ReportedRun[], batch: Partial<Batch> = {}): string {
  const given = { skipped: [], notes: [], regressions: [], trends: [], failedTests: [], ...batch };
  const { skipped, notes, summary, regressions, trends, failedTests } = given;
  const verdict = batch.verdict ?? worstVerdict(decisive(runs).map((run) => run.verdict.verdict));
  const word = verdict.toUpperCase();
  const [first] = runs;
  // A run that passed in a batch that did not gets the overview, so that the page does not open with PASS.
  if (
    runs.length === 1 &&
    first?.verdict.verdict === verdict &&
    skipped.length + regressions.length + trends.length + failedTests.length === 0
  ) {
    const body = runPage(first, {
      hasCharts: true,
      eventsMax: EVENTS_MAX,
      remarks: [notes.map(note), comparisonSection(summary)],
    });
    return page(`${word} ${first.verdict.scenario}`, body);
  }
  return page(`${word} ${counted(runs.length, "run")}`, manyRunsPage(runs, { ...given, verdict }));
}

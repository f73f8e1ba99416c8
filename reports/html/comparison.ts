/** The section that compares each scenario with the baseline. */
import { WORST_FIRST } from "../../harness/check/verdict.ts";
import { baselineNotes, comparisonTable } from "../ci/comparison.ts";
import type { RunSummary } from "../ci/summary.ts";
import { badge, note, section, table } from "./parts.ts";
import { type Content, html } from "./template.ts";

const HEAD = ["Result", "Scenario", "Downtime", "Time to redundancy", "Lost writes", "Diverged"];

export function comparisonSection(summary: RunSummary | undefined): Content {
  if (!summary?.baseline) return false;
  const rows = comparisonTable(summary)
    .slice(1)
    .map(([result, scenario, ...figures]) => {
      const verdict = WORST_FIRST.find((word) => word === result);
      return [
        verdict === undefined
          ? result !== "" && html`<span class="badge muted">NOT COMPARED</span>`
          : badge(verdict),
        scenario,
        ...figures.map((text) => html`<span class="nowrap">${text}</span>`),
      ];
    });
  return section(
    "Before and after",
    rows.length > 0 && table(HEAD, rows),
    baselineNotes(summary).map(note),
  );
}

/** Checks the coverage of a `sim` campaign over all its shards. */
import { coveragePointsAt } from "../../../harness/systems/registry.ts";
import type { Results } from "../../../reports/ci/summary.ts";
import { needsFullCoverage } from "../../../reports/model/campaign.ts";

export function coverageProblems(campaign: Results["campaign"]): readonly string[] {
  const first = campaign?.parts[0];
  if (campaign === null || first === undefined) return [];
  const { parts, requireMarks } = campaign;
  const done = parts.reduce((sum, part) => sum + part.done, 0);
  if (!needsFullCoverage({ profile: first.profile, done }, requireMarks)) return [];
  const missed = coveragePointsAt(first.level).filter((mark) =>
    parts.every(({ marks }) => (marks[mark] ?? 0) === 0),
  );
  return missed.length === 0 ? [] : [`coverage points not reached: ${missed.join(", ")}`];
}

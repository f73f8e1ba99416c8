/**
 * Checks a run with a disaster recovery (DR) site, which keeps an asynchronous copy. It runs the
 * checks `consistent-prefix` and `lag-bound`, and adds the lag and the RPO to the verdict.
 */

import { checkConsistentPrefix } from "../../../check/dr/consistent-prefix.ts";
import { lagsBetween } from "../../../check/dr/epochs.ts";
import { checkLagBound } from "../../../check/dr/lag-bound.ts";
import { withGivenUp } from "../../../check/durability/loss.ts";
import { searchBudgetOf } from "../../../check/registry.ts";
import {
  type AnyOperation,
  allOperationsOf,
  phaseStart,
} from "../../../check/shared/operations.ts";
import { summarize } from "../../../check/shared/stats.ts";
import { guardChecker, notJudged } from "../../../check/verdict.ts";
import { lagSamples, staleAt } from "../../../record/dr-lag.ts";
import type { CheckResult, VerdictDocument } from "../../../record/types.ts";
import type { VmRecord } from "../../../rig/definition.ts";

export interface DrFindings {
  readonly checks: readonly CheckResult[];
  /** The history without the writes that a forced promotion gave up. Nothing else may be lost. */
  readonly surviving?: readonly AnyOperation[];
  /** Adds the RPO to what the durability checker found. */
  figures(lost: VerdictDocument["lost"]): Pick<VerdictDocument, "lost" | "dr">;
}

/** Without a recovery site, it returns no checks and no history. */
export function checkDr(record: VmRecord): DrFindings {
  const { spec, lines, events, watchedTo } = record;
  const none: DrFindings = { checks: [], figures: (lost) => ({ lost }) };
  if (spec.dr === undefined) return none;
  const from = phaseStart(lines, "calm") ?? 0;
  const to = watchedTo ?? from;
  const budget = searchBudgetOf(record);
  const { check, figures } = guardChecker("consistent-prefix", () => {
    const { n, p50, p95 } = summarize(lagsBetween(events, from, phaseStart(lines, "fault") ?? 0));
    const samples = lagSamples(events, to).filter(({ at }) => at > from);
    const { max } = summarize(samples.map(({ worstMs }) => worstMs));
    const operations = allOperationsOf(lines);
    return {
      ...checkConsistentPrefix(operations, events, budget),
      lagChecks: record.isSimulated === true ? [checkLagBound(operations, events)] : [],
      lagMs: { n, p50, p95, max },
    };
  });
  if (figures === null) return { ...none, checks: [check] };
  const { surviving, promotions, lagMs, lagChecks } = figures;
  const rpoMs = Math.max(0, ...promotions.map((promotion) => promotion.rpoMs));
  const stale = staleAt(events, from, to);
  const isUnexamined = check.verdict === "pass" && promotions.length === 0;
  return {
    checks: [isUnexamined ? notJudged(check.name, check.why) : check, ...lagChecks],
    surviving,
    figures: (lost) => ({
      dr: { promotions, lagMs, ...(stale === null ? {} : { staleAtMs: stale / 1_000 }) },
      lost: withGivenUp(lost, figures.lost, rpoMs),
    }),
  };
}

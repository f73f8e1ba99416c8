/**
 * Checks a run with a disaster recovery (DR) site, which keeps an asynchronous copy. It runs the
 * check `consistent-prefix`, and adds the replication lag and the RPO to the verdict.
 */

import { checkConsistentPrefix } from "../../../check/dr/consistent-prefix.ts";
import { lagsBetween } from "../../../check/dr/epochs.ts";
import { withGivenUp } from "../../../check/loss.ts";
import { type AnyOperation, allOperationsOf, phaseStart } from "../../../check/operations.ts";
import { searchBudgetOf } from "../../../check/registry.ts";
import { summarize } from "../../../check/stats.ts";
import { guardChecker, notJudged } from "../../../check/verdict.ts";
import { eventsNamed } from "../../../record/events.ts";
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
  const budget = searchBudgetOf(record);
  const { check, figures } = guardChecker("consistent-prefix", () => {
    const from = phaseStart(lines, "calm") ?? 0;
    const { n, p50, p95 } = summarize(lagsBetween(events, from, phaseStart(lines, "fault") ?? 0));
    // After a disaster the lag of the reverse direction only says how long the run went on.
    const firstEpoch = eventsNamed(events, "dr-lag").filter((event) => event.epoch === 1);
    const { max } = summarize(lagsBetween(firstEpoch, from, watchedTo ?? from));
    return {
      ...checkConsistentPrefix(allOperationsOf(lines), events, budget),
      lagMs: { n, p50, p95, max },
    };
  });
  if (figures === null) return { ...none, checks: [check] };
  const { surviving, promotions, lagMs } = figures;
  const rpoMs = Math.max(0, ...promotions.map((promotion) => promotion.rpoMs));
  const stale = events.find((event) => event.what === "alert" && event.code === "dr-copy-stale");
  const isUnexamined = check.verdict === "pass" && promotions.length === 0;
  return {
    checks: [isUnexamined ? notJudged(check.name, check.why) : check],
    surviving,
    figures: (lost) => ({
      dr: { promotions, lagMs, ...(stale === undefined ? {} : { staleAtMs: stale.at / 1_000 }) },
      lost: withGivenUp(lost, figures.lost, rpoMs),
    }),
  };
}

/** The summary's figures for a run with a recovery site. */
import type { VerdictDocument } from "../../harness/record/types.ts";
import type { Fact } from "./fact.ts";
import { counted, formatMs, instant } from "./format.ts";

export function drWarnings({ dr }: VerdictDocument): readonly Fact[] {
  if (dr?.staleAtMs === undefined) return [];
  const value = `dr-copy-stale at ${instant(dr.staleAtMs)}: the other site's copy fell behind`;
  return [{ label: "alert", value, tone: "unknown" }];
}

/** The promotions and the lag of a run with a recovery site. */
export function drFacts({ dr, checks }: VerdictDocument): readonly Fact[] {
  if (dr === undefined) return [];
  // The RPO is defined only for a consistent prefix.
  const isPrefix = checks.some(
    ({ name, verdict }) => name === "consistent-prefix" && verdict === "pass",
  );
  const promotions = dr.promotions.map(({ site, isForced, rpoWrites, rpoMs, firstAnswerMs }) => {
    const answer = firstAnswerMs === null ? "" : `, first reply after ${formatMs(firstAnswerMs)}`;
    return {
      label: site === "recovery" ? "DR failover" : "DR failback",
      value: isPrefix ? `RPO ${counted(rpoWrites, "write")}, ${formatMs(rpoMs)}` : "RPO unknown",
      detail: `${isForced ? "forced" : "planned"}${answer}`,
    };
  });
  const { p95, max } = dr.lagMs;
  if (p95 === null || max === null) return promotions;
  const value = `p95 ${formatMs(p95)} before the first fault, max ${formatMs(max)}`;
  return [...promotions, { label: "DR lag", value }];
}

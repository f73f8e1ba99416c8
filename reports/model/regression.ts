/** The figures that can regress, and how a regression shows in the run that has it. */
import type { VerdictDocument } from "../../harness/record/types.ts";

export interface Regression {
  readonly scenario: string;
  readonly why: string;
  /** `unknown` if the machine was overloaded, which can slow an unchanged build. */
  readonly verdict: "fail" | "unknown";
}

/** One run gives no estimate of noise, so an increase must also exceed a floor and a share. */
export const METRICS = [
  { name: "downtime", figure: "downtimeMs", floorMs: 100, share: 0.15 },
  { name: "time to redundancy", figure: "redundancyMs", floorMs: 1_500, share: 0.5 },
  { name: "write latency", figure: "writeP50Ms", floorMs: 5, share: 1 },
  { name: "write latency during the fault", figure: "faultWriteP99Ms", floorMs: 300, share: 1 },
] as const;
export type Metric = (typeof METRICS)[number];

export function allowedRise({ floorMs, share }: Metric, fromMs: number): number {
  return Math.max(floorMs, share * fromMs);
}

/** A run as reports show it: one that passed its own checks takes the regression's result. */
export function withRegression<Run extends { readonly verdict: VerdictDocument }>(
  run: Run,
  regressions: readonly Regression[] = [],
): Run {
  const { tested: _tested, ...own } = run.verdict;
  const found = regressions.find(({ scenario }) => scenario === own.scenario);
  if (found === undefined || own.verdict !== "pass") return run;
  const { verdict, why } = found;
  const checks = [{ name: "regression", verdict, why }, ...own.checks];
  return { ...run, verdict: { ...own, verdict, checks } };
}

/** The one count of a run's lost writes, which its verdict, its gates and its reports share. */
import type { Loss } from "../../record/loss.ts";
import type { CheckResult, VerdictDocument } from "../../record/types.ts";

type Counted = Pick<VerdictDocument, "lost" | "checks">;

/** Adds writes that a resolved split brain or a forced promotion gave up. */
export function withGivenUp(lost: Loss, writes: number, oldestMs: number): Loss {
  if (writes === 0) return lost;
  return {
    acknowledged: lost.acknowledged + writes,
    oldestMs: Math.max(lost.oldestMs ?? 0, oldestMs),
    givenUp: (lost.givenUp ?? 0) + writes,
  };
}

/** Adds the side that the resolution of a split brain discarded. It is as old as the split. */
export function withDiscarded(lost: Loss, split: VerdictDocument["splitBrain"]): Loss {
  const side = split?.sides.find(({ host }) => host === split.discarded);
  return withGivenUp(lost, side?.acknowledged ?? 0, split?.durationMs ?? 0);
}

/** The count, marked if no check confirmed it. */
export function lossOf({ lost, checks }: Counted): Loss {
  const isCopySound = (verdictOf("consistent-prefix", checks) ?? "pass") === "pass";
  return isCopySound && isDecided("durability", checks) ? lost : { ...lost, isUnchecked: true };
}

/** Null in place of a zero that no check has confirmed. */
export function lostWritesOf(run: Counted): number | null {
  const { acknowledged, isUnchecked } = lossOf(run);
  return acknowledged === 0 && isUnchecked === true ? null : acknowledged;
}

/** Marks the counts whose check did not run, or reached no result. */
export function markUnchecked<Run extends Counted & Pick<VerdictDocument, "divergence">>(
  run: Run,
): Run {
  const mark = isDecided("divergence", run.checks) ? {} : { isUnchecked: true };
  return { ...run, lost: lossOf(run), divergence: { ...run.divergence, ...mark } };
}

function isDecided(name: string, checks: readonly CheckResult[]): boolean {
  return (verdictOf(name, checks) ?? "unknown") !== "unknown";
}

function verdictOf(wanted: string, checks: readonly CheckResult[]): string | undefined {
  return checks.find(({ name, isSkipped }) => name === wanted && isSkipped !== true)?.verdict;
}

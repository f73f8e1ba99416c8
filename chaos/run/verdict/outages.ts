/** Finds the periods in which the service was unavailable by design: no host was able to serve. */
import type { Operation } from "../../../harness/check/operations.ts";
import { OUTAGE_MIN_US } from "../../../harness/check/verdict.ts";
import type { Outage } from "../../../harness/record/types.ts";
import { DOWN, HALTED, type Period, wasServed } from "./able-hosts.ts";

export function outagesByDesign(
  periods: readonly Period[],
  operations: readonly Operation[],
): readonly Outage[] {
  const causes = periods
    .map((period) => ({ from: period.from, why: causeOf(period) }))
    .filter(({ why }, index, all) => why !== all[index - 1]?.why);
  return causes.flatMap(({ from, why }, index) => {
    const to = causes[index + 1]?.from ?? periods.at(-1)?.to ?? from;
    if (why === null) return [];
    // The active host serves on until its lease ends.
    const stoppedAt = operations.reduce(
      (last, { end }) =>
        end.kind === "ok" && end.at < (from + to) / 2 ? Math.max(last, end.at) : last,
      from,
    );
    if (to - stoppedAt < OUTAGE_MIN_US || wasServed(operations, stoppedAt, to)) return [];
    return { fromMs: stoppedAt / 1_000, durationMs: (to - stoppedAt) / 1_000, why };
  });
}

/** Null unless every host has a reason not to serve. */
function causeOf({ obstacles, faults }: Period): string | null {
  const reasons = [...obstacles.values()];
  if (reasons.every((reason) => reason === DOWN)) return "both hosts were down";
  if (reasons.every((reason) => reason === DOWN || reason === HALTED)) {
    return "the lockstep machines differed, and the pair waited for an operator to choose one";
  }
  if (reasons.includes(null) || faults.length === 0) return null;
  const each = [...obstacles].map(([host, reason]) => `host ${host} ${reason}`);
  return `${each.join(" and ")}; serving would risk split brain or data loss`;
}

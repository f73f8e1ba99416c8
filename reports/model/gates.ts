/**
 * Summarizes gates over many runs. A gate is a limit on a figure, such as downtime, that a flag or
 * a scenario sets. `gatesOverRuns` gives how often each held, and the run that came closest to it
 * or exceeded it most.
 */
import { WORST_FIRST } from "../../harness/check/verdict.ts";
import type { GateResult, VerdictDocument } from "../../harness/record/types.ts";
import { groupBy } from "./lists.ts";

type GateOfRun = GateResult & { readonly run: VerdictDocument };

export interface GateOverRuns {
  readonly verdict: GateResult["verdict"];
  readonly held: number;
  /** The runs that were not exempt. */
  readonly judged: number;
  readonly worst: GateOfRun;
}

const ORDER: readonly string[] = [...WORST_FIRST, "exempt"];

/** One entry for each flag, and one for each kind of gate that the scenarios set themselves. */
export function gatesOverRuns(runs: readonly VerdictDocument[]): readonly GateOverRuns[] {
  const all = runs.flatMap((run) => (run.gates ?? []).map((gate) => ({ ...gate, run })));
  const groups = groupBy(all, ({ gate, source }) => `${source} ${gate}`);
  return [...groups.values()].flatMap((group) => {
    const [worst] = group.toSorted(
      (left, right) =>
        ORDER.indexOf(left.verdict) - ORDER.indexOf(right.verdict) ||
        strainOf(right) - strainOf(left),
    );
    if (worst === undefined) return [];
    const held = group.filter(({ verdict }) => verdict === "pass").length;
    const judged = group.filter(({ verdict }) => verdict !== "exempt").length;
    return { verdict: worst.verdict, held, judged, worst };
  });
}

/** Grows as the value nears its limit and passes it. */
function strainOf({ gate, value, limit }: GateResult): number {
  if (value === null) return Number.MAX_VALUE;
  return gate === "minAvailability" ? limit - value : value / Math.max(limit, 1);
}

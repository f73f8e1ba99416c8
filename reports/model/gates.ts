/**
 * Summarizes gates over many runs. A gate is a limit on a figure, such as downtime, that a flag or
 * a scenario sets. `gatesOverRuns` gives how often each held, and the run that came closest to it
 * or exceeded it most.
 */
import { WORST_FIRST } from "../../harness/check/verdict.ts";
import type { GateName, GateResult, VerdictDocument } from "../../harness/record/types.ts";
import { groupBy } from "./lists.ts";

type GateOfRun = GateResult & { readonly run: VerdictDocument };

export interface GateOverRuns {
  readonly verdict: GateResult["verdict"];
  /** The figure that it limits. */
  readonly name: string;
  readonly held: number;
  /** The runs that were not exempt. */
  readonly judged: number;
  readonly worst: GateOfRun;
}

const ORDER: readonly string[] = [...WORST_FIRST, "exempt"];

const NAMES: Readonly<Record<GateName, string>> = {
  maxDowntimeMs: "Downtime",
  maxRedundancyMs: "Time to redundancy",
  minAvailability: "Availability",
  maxWriteLatencyMs: "Write latency",
  maxDivergenceBlocks: "Peak divergence",
  maxLostWrites: "Lost writes",
  maxRpoMs: "RPO",
};

/** One entry for each figure. A run with several limits on it must hold them all. */
export function gatesOverRuns(runs: readonly VerdictDocument[]): readonly GateOverRuns[] {
  const all = runs.flatMap((run) => (run.gates ?? []).map((gate) => ({ ...gate, run })));
  const groups = groupBy(all, ({ gate }) => gate);
  return [...groups.values()].flatMap((group) => {
    const [worst] = group.toSorted(
      (left, right) =>
        ORDER.indexOf(left.verdict) - ORDER.indexOf(right.verdict) ||
        strainOf(right) - strainOf(left),
    );
    if (worst === undefined) return [];
    const applied = group.filter(({ verdict }) => verdict !== "exempt");
    const judged = runsIn(applied);
    const held = judged - runsIn(applied.filter(({ verdict }) => verdict !== "pass"));
    return { verdict: worst.verdict, name: NAMES[worst.gate], held, judged, worst };
  });
}

function runsIn(gates: readonly GateOfRun[]): number {
  return new Set(gates.map(({ run }) => run)).size;
}

/** Grows as the value nears its limit and passes it. */
function strainOf({ gate, value, limit }: GateResult): number {
  if (value === null) return Number.MAX_VALUE;
  return gate === "minAvailability" ? limit - value : value / Math.max(limit, 1);
}

/** The headline figures of the HTML overview of many runs, and the order in which it shows them. */

import { lossOf } from "../../harness/check/loss.ts";
import { WORST_FIRST } from "../../harness/check/verdict.ts";
import type { VerdictDocument } from "../../harness/record/types.ts";
import type { ReportedRun } from "./details.ts";
import { type Fact, unknown } from "./fact.ts";
import { figuresOf } from "./figures.ts";
import { counted, formatMs, whole } from "./format.ts";
import { groupBy, known, largest, sum } from "./lists.ts";

/** By verdict, then by downtime. */
export function worstFirst(runs: readonly ReportedRun[]): readonly ReportedRun[] {
  return runs
    .map((run) => ({
      run,
      rank: WORST_FIRST.indexOf(run.verdict.verdict),
      downtime: figuresOf(run.verdict).downtimeMs ?? 0,
    }))
    .sort((left, right) => left.rank - right.rank || right.downtime - left.downtime)
    .map(({ run }) => run);
}

/** @param slower how many scenarios regressed */
export function totalsOf(runs: readonly VerdictDocument[], slower = 0): readonly Fact[] {
  const total = (label: string, figure: "lostWrites" | "silentBlocks", givenUp = 0): Fact => {
    const checked = known(runs.map((run) => figuresOf(run)[figure]));
    if (checked.length === 0) return unknown(label, "not checked");
    const found = sum(checked);
    const detail = `checked in ${whole(checked.length)} of ${counted(runs.length, "run")}`;
    const tone = found > givenUp ? "fail" : undefined;
    const fact = { label, value: whole(found), detail, tone } as const;
    if (givenUp === 0) return fact;
    return { ...fact, detail: `${whole(givenUp)} given up; ${detail}`, tone: tone ?? "unknown" };
  };
  return [
    passed(runs, slower),
    longestDowntime(runs),
    ...highestDivergence(runs),
    total("lost writes", "lostWrites", sum(runs.map((run) => lossOf(run).givenUp ?? 0))),
    total("undetected mismatches", "silentBlocks"),
  ];
}

/** Short reasons why the downtimes of these runs should not be taken at face value. */
export function caveatsOf(runs: readonly VerdictDocument[]): readonly string[] {
  return [...new Set(runs.flatMap((run) => figuresOf(run).caveats.map(({ kind }) => kind)))];
}

function passed(runs: readonly VerdictDocument[], slower: number): Fact {
  const others = runs.filter(({ verdict }) => verdict !== "pass");
  const groups = groupBy(others, ({ verdict }) => (verdict === "fail" ? "failed" : verdict));
  const counts = [...groups].map(([word, { length }]) => `${whole(length)} ${word}`);
  return {
    label: "passed",
    value: `${whole(runs.length - others.length)} of ${whole(runs.length)}`,
    detail: [...counts, ...(slower > 0 ? [`${whole(slower)} slower`] : [])].join(", "),
  };
}

function longestDowntime(runs: readonly VerdictDocument[]): Fact {
  const label = "longest downtime";
  const downtimes = runs.map((run) => figuresOf(run).downtimeMs);
  const longest = largest(downtimes);
  const run = runs[downtimes.indexOf(longest)];
  if (longest === null || run === undefined) return unknown(label, "not measured");
  return {
    label,
    value: formatMs(longest),
    detail: [run.scenario, `seed ${run.seed}`, ...caveatsOf([run])].join(", "),
  };
}

function highestDivergence(runs: readonly VerdictDocument[]): readonly Fact[] {
  const peaks = runs.map((run) => figuresOf(run).peakBlocks);
  const peak = largest(peaks);
  const run = runs[peaks.indexOf(peak)];
  if (peak === null || run === undefined) return [];
  return [
    {
      label: "peak divergence",
      value: counted(peak, "block"),
      detail: `${run.scenario}, seed ${run.seed}`,
    },
  ];
}

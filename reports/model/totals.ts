/** The headline figures of many runs, and the order in which to show the runs. */
import type { Verdict, VerdictDocument } from "../../harness/record/types.ts";
import { isJudged } from "./batch.ts";
import type { ReportedRun } from "./details.ts";
import { type Fact, unknown } from "./fact.ts";
import { downtimeMs, formatMs, groupBy, largest } from "./figures.ts";
import { counted, whole } from "./format.ts";

const RANK: Readonly<Record<Verdict, number>> = { fail: 0, broken: 1, unknown: 2, pass: 3 };

/** By verdict, then by downtime. */
export function worstFirst(runs: readonly ReportedRun[]): readonly ReportedRun[] {
  return runs.toSorted(
    ({ verdict: left }, { verdict: right }) =>
      RANK[left.verdict] - RANK[right.verdict] ||
      (downtimeMs(right) ?? 0) - (downtimeMs(left) ?? 0),
  );
}

export function totalsOf(runs: readonly VerdictDocument[]): readonly Fact[] {
  const total = (label: string, check: string, count: (run: VerdictDocument) => number): Fact => {
    const checked = runs.filter((run) => isJudged(run, check));
    if (checked.length === 0) return unknown(label, "not checked");
    const sum = checked.reduce((sofar, run) => sofar + count(run), 0);
    const detail = `checked in ${whole(checked.length)} of ${counted(runs.length, "run")}`;
    return { label, value: whole(sum), detail, tone: sum > 0 ? "fail" : undefined };
  };
  return [
    passed(runs),
    longestDowntime(runs),
    total("lost writes", "durability", ({ lost }) => lost.acknowledged),
    total("undetected mismatches", "divergence", ({ divergence }) => divergence.silentBlocks),
  ];
}

/** Short reasons why the downtimes of these runs should not be taken at face value. */
export function caveatsOf(runs: readonly VerdictDocument[]): readonly string[] {
  const caveats = [
    ["intendedOutage", "intended outage"],
    ["unavailableByDesign", "unavailable by design"],
    ["overload", "overloaded machine"],
  ] as const;
  return caveats.filter(([field]) => runs.some((run) => field in run)).map(([, text]) => text);
}

function passed(runs: readonly VerdictDocument[]): Fact {
  const others = runs.filter(({ verdict }) => verdict !== "pass");
  const groups = groupBy(others, ({ verdict }) => (verdict === "fail" ? "failed" : verdict));
  return {
    label: "passed",
    value: `${whole(runs.length - others.length)} of ${whole(runs.length)}`,
    detail: [...groups].map(([word, { length }]) => `${whole(length)} ${word}`).join(", "),
  };
}

function longestDowntime(runs: readonly VerdictDocument[]): Fact {
  const label = "longest downtime";
  const longest = largest(runs.map(downtimeMs));
  const run = runs.find((candidate) => downtimeMs(candidate) === longest);
  if (longest === null || run === undefined) return unknown(label, "not measured");
  return {
    label,
    value: formatMs(longest),
    detail: [run.scenario, `seed ${run.seed}`, ...caveatsOf([run])].join(", "),
  };
}

/** Measures what a guest's own files and network cost: one counter, with and without `data`. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { summarize } from "../../../harness/check/stats.ts";
import type { VerdictDocument } from "../../../harness/record/types.ts";
import { longestOf } from "../../../reports/model/figures.ts";
import { isolatedCounter, sharedCounter, writeCounter } from "../../support/counter-guest.ts";
import type { Bench } from "./bench.ts";
import { fact, type Row } from "./row.ts";
import { resultOf, withRecords } from "./scenario-batch.ts";

type Runs = Record<"shared" | "isolated", VerdictDocument[]>;

const RATIO_MAX = 1.1;

export function isolation(bench: Bench): Promise<readonly Row[]> {
  return withRecords(async (folder) => {
    writeCounter(folder);
    writeFileSync(join(folder, "shared.mjs"), sharedCounter(folder));
    writeFileSync(join(folder, "isolated.mjs"), isolatedCounter());
    const runs: Runs = { shared: [], isolated: [] };
    for (let seed = 1; seed <= bench.count(5, 25); seed += 1) {
      for (const [kind, verdicts] of Object.entries(runs)) {
        bench.say(`isolation: ${kind}, seed ${seed}`);
        const files = `--guest ${folder}/${kind}.mjs --workload ${folder}/hits.http`;
        const run = await resultOf(`run level2/kill-active --seed ${seed} ${files}`);
        verdicts.push(run as VerdictDocument);
      }
    }
    const all = [...runs.shared, ...runs.isolated];
    const passed = all.filter(({ verdict }) => verdict === "pass").length;
    const goal = { target: "all", isMet: passed === all.length };
    return [
      ratioRow("Downtime after a crash", runs, ({ recovery }) => longestOf(recovery)?.measuredMs),
      ratioRow("Write p50", runs, ({ calmWriteMs }) => calmWriteMs?.p50),
      fact("Runs that passed", `${passed} of ${all.length}`, goal),
    ];
  });
}

function ratioRow(
  what: string,
  runs: Runs,
  msOf: (run: VerdictDocument) => number | null | undefined,
): Row {
  const median = (verdicts: readonly VerdictDocument[]): number =>
    summarize(verdicts.flatMap((run) => msOf(run) ?? [])).p50 ?? Number.NaN;
  const isolated = median(runs.isolated);
  const shared = median(runs.shared);
  const ratio = isolated / shared;
  const found = `${ratio.toFixed(2)} × (${isolated.toFixed(2)} and ${shared.toFixed(2)} ms)`;
  const goal = { target: `≤ ${RATIO_MAX} ×`, isMet: ratio <= RATIO_MAX };
  return fact(`${what}, with \`data\` against without`, found, goal);
}

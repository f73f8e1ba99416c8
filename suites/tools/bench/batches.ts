/** The time of the whole catalogue in `sim`, and the error rates of `--baseline`. */
import { join } from "node:path";
import { execa } from "execa";
import { readSummary } from "../../../chaos/experiments/batch/summary-file.ts";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import type { RunSummary } from "../../../reports/ci/summary.ts";
import type { Bench } from "./bench.ts";
import { fact, type Row } from "./row.ts";
import { withRecords } from "./scenario-batch.ts";

const COMPARISONS = 20;
const CATALOGUE_SECONDS_MAX = 60;

export function batches(): Promise<readonly Row[]> {
  return withRecords(async (out) => {
    const began = performance.now();
    const { verdict, runs } = await run(["--all", "--bed", "sim", "--jobs", "2"], out);
    const seconds = (performance.now() - began) / 1_000;
    return [
      fact(
        "`run --all --bed sim --jobs 2`",
        `${runs.length} scenarios in ${seconds.toFixed(1)} s: ${verdict}`,
        {
          target: `pass in ≤ ${CATALOGUE_SECONDS_MAX} s`,
          isMet: verdict === "pass" && seconds <= CATALOGUE_SECONDS_MAX,
        },
      ),
    ];
  });
}

/** Only real time is measured: an unchanged build repeats a simulated seed exactly. */
export function localBaseline(bench: Bench): Promise<readonly Row[]> {
  return withRecords((out) => baselineRows(out, bench));
}

async function baselineRows(out: string, bench: Bench): Promise<readonly Row[]> {
  const args = ["level2/kill-active", "--bed", "local", "--seed", "1", "--workload", "short"];
  await run(args, join(out, "baseline"));
  args.push("--baseline", join(out, "baseline", "summary.json"));
  const compare = async (count: number, extra: readonly string[]): Promise<RunSummary[]> => {
    const summaries: RunSummary[] = [];
    for (let round = 1; round <= count; round += 1) {
      bench.say(`baseline in local: ${round} of ${count} ${extra.join(" ")}`);
      summaries.push(await run([...args, ...extra], join(out, `${extra.length}-${round}`)));
    }
    return summaries;
  };
  const alarms = (await compare(COMPARISONS, [])).filter(({ verdict }) => verdict !== "pass");
  const slower = await compare(bench.count(3, COMPARISONS), ["--boot-ms", "200"]);
  const flagged = slower.filter(({ baseline }) => baseline?.regressions.length === 1);
  return [
    fact(
      `\`level2/kill-active\` against its own baseline, \`local\``,
      `${alarms.length} alarms in ${COMPARISONS}`,
      {
        target: "≤ 1",
        isMet: alarms.length <= 1,
      },
    ),
    fact("the same with `--boot-ms 200`", `${flagged.length} of ${slower.length} flagged`, {
      target: "all",
      isMet: flagged.length === slower.length,
    }),
  ];
}

async function run(args: readonly string[], out: string): Promise<RunSummary> {
  const bin = join(packageRoot(), "harness/cli/bin.js");
  await execa(process.execPath, [bin, "run", ...args, "--out", out], {
    reject: false,
    timeout: 600_000,
  });
  return readSummary(join(out, "summary.json")).summary;
}

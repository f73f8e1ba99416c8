/** The time of the whole catalogue in `sim`, and the error rates of `--baseline`. */
import { join } from "node:path";
import { execa } from "execa";
import { readSummary } from "../../chaos/batch/summary-file.ts";
import { packageRoot } from "../../harness/package-paths.ts";
import type { RunSummary } from "../../reports/ci/summary.ts";
import type { Bench } from "./bench.ts";
import { fact, type Row } from "./row.ts";
import { withRecords } from "./scenario-batch.ts";

const COMPARISONS = 20;
const CATALOGUE_SECONDS_MAX = 60;

export function batches(bench: Bench): Promise<readonly Row[]> {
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
      ...(await baselineRows("sim", out, bench)),
    ];
  });
}

export function localBaseline(bench: Bench): Promise<readonly Row[]> {
  return withRecords((out) => baselineRows("local", out, bench));
}

async function baselineRows(bed: string, out: string, bench: Bench): Promise<readonly Row[]> {
  const args = ["level2/kill-active", "--bed", bed, "--workload", "short"];
  await run([...args, "--seed", "0"], join(out, "baseline"));
  args.push("--baseline", join(out, "baseline", "summary.json"));
  // Each comparison has its own seed; with the baseline's, `sim` would have no noise at all.
  const compare = async (count: number, extra: readonly string[]): Promise<RunSummary[]> => {
    const summaries: RunSummary[] = [];
    for (let seed = 1; seed <= count; seed += 1) {
      bench.say(`baseline in ${bed}: ${seed} of ${count} ${extra.join(" ")}`);
      summaries.push(
        await run(
          [...args, ...extra, "--seed", String(seed)],
          join(out, `${extra.length}-${seed}`),
        ),
      );
    }
    return summaries;
  };
  const alarms = (await compare(COMPARISONS, [])).filter(({ verdict }) => verdict !== "pass");
  const slower = await compare(bench.count(3, COMPARISONS), ["--boot-ms", "200"]);
  const flagged = slower.filter(({ baseline }) => baseline?.regressions.length === 1);
  return [
    fact(
      `\`level2/kill-active\` against its own baseline, \`${bed}\``,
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

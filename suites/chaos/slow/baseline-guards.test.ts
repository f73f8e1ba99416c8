/**
 * `run --baseline` compares with an earlier summary. A regression must not turn into a pass through
 * a later report, an overwritten or damaged baseline, or a shard that ran without the baseline.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { encodeSummary, readIntactSummary } from "../../../chaos/uses/ci/summary-file.ts";
import { commandHere } from "../cli/here.ts";

const scenario = (slowMs: number) => `name: slow
beds: [sim]
workload: short
topology: { policy: { slowDiskMs: 1s } }
steps: [{ atMs: 0, fault: break-disk, on: standby, how: slow, slowMs: ${slowMs}, forMs: 3s }]`;
const dir = t.testdir({ "quick.yaml": scenario(1), "slow.yaml": scenario(90) });
const faultline = (line: string) => commandHere(dir, ...line.split(" "));
const BASELINE = "--baseline base/summary.json";
await faultline("run quick.yaml --seed 1 --out base");

await t.test("slow writes during a fault regress, also in a later report", async (t) => {
  const unlike = await faultline(`run slow.yaml ${BASELINE} --out unlike`);
  t.match(unlike, { status: 0, out: /conditions changed \(steps/ }, "other steps are no pair");
  // The baseline of a build that was quick under the same steps.
  const { conditions = {} } =
    readIntactSummary(join(dir, "unlike/summary.json")).runs[0]?.verdict ?? {};
  const quick = readIntactSummary(join(dir, "base/summary.json"));
  const runs = quick.runs.map((run) => ({ ...run, verdict: { ...run.verdict, conditions } }));
  writeFileSync(join(dir, "alike.json"), encodeSummary({ ...quick, runs }));
  t.match(await faultline("run slow.yaml --baseline alike.json --out now"), { status: 1 });
  await faultline("report now --output now.html");
  t.ok(readFileSync(join(dir, "now.html"), "utf8").includes("latency during the fault rose"));
});

await t.test("inputs are not overwritten, and a damaged baseline is refused", async (t) => {
  const text = readFileSync(join(dir, "base/summary.json"), "utf8");
  writeFileSync(join(dir, "damaged.json"), text.replace('"seed": 1', '"seed": 2'));
  for (const [flags, err] of [
    [`${BASELINE} --out base`, /overwrite its baseline/],
    ["--reporter junit:slow.yaml", /scenario/],
    ["--baseline damaged.json", /checksum/],
  ] as const) {
    t.match(await faultline(`run slow.yaml ${flags}`), { status: 4, err });
  }
});

await t.test("a shard that ran without the baseline is named", async (t) => {
  await faultline(`run quick.yaml --seeds 1..2 --shard 1/2 --out shards ${BASELINE}`);
  await faultline("run quick.yaml --seeds 1..2 --shard 2/2 --out shards");
  t.match(await faultline("merge shards"), { status: 2, out: /summary-2-of-2.json ran without/ });
});

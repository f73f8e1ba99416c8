/** Real clusters run at the same time, and every process of each stays on that cluster's CPUs. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { runBatch } from "../../../chaos/uses/ci/run-batch.ts";
import { prepareRuns } from "../../../chaos/uses/ci/scenario-runs.ts";
import { thisMachine } from "../../../harness/support/core-sets.ts";

const cpus = thisMachine().cpus.slice(0, 2);
const skip = cpus.length < 2 && "needs two CPUs and taskset";
/** One CPU is less than a cluster gets, so the load is light and the timeouts are long. */
const SCENARIO = `beds: [local]
topology: { failureTimeout: 2s }
clients: { count: 1 }
workload: short
load: { timeoutMs: 10s }
steps: [{ atMs: 0, fault: kill-host, on: standby }]
converge: service
checks: [durability]
`;

t.setTimeout(300_000);

await t.test("two clusters overlap in time, on one CPU each", { skip }, async (t) => {
  const cwd = t.testdir({ "mine.yaml": SCENARIO });
  const seen = join(cwd, "seen");
  const host = join(cwd, "host.sh");
  const program = `"${process.execPath}" "${process.cwd()}/dist/bin/host.js"`;
  writeFileSync(host, `grep Cpus_allowed_list /proc/self/status >>"${seen}"\nexec ${program} "$@"`);
  const place = { cwd, env: process.env, signal: new AbortController().signal };
  const asked = { name: "mine.yaml", bootMs: 0, out: "out", commit: "test" };
  const scenario = prepareRuns({ ...asked, hostCommand: ["sh", host] }, place);
  const hostsCpus = (): string[] => readFileSync(seen, "utf8").match(/\S+$/gm) ?? [];
  const startedByEachEnd: number[] = [];
  const runs = await runBatch(
    [1, 2].map((seed) => ({ scenario, seed })),
    {
      clusters: cpus.map((cpu) => [cpu]),
      onResult: () => startedByEachEnd.push(hostsCpus().length),
    },
    place,
  );
  t.same(startedByEachEnd, [4, 4], "all hosts had started before the first run ended");
  t.same(hostsCpus().sort(), [...cpus, ...cpus].map(String).sort());
  for (const { verdict } of runs) {
    t.match(verdict, { broken: null, lost: { acknowledged: 0 } });
    t.ok(verdict.operations.ok > 0);
  }
});

/** Level 1: safety and restart time in random plans, and the start and downtime of real pools. */
import { startCluster } from "../../../chaos/index.ts";
import { restartBoundMs } from "../../../harness/systems/pool/definition.ts";
import { verdictOf } from "../../chaos/passes.ts";
import { planOf } from "../mutants/one-plan.ts";
import type { Bench } from "./bench.ts";
import { fact, figure, type Row } from "./row.ts";
import { passesRow } from "./runs.ts";
import { recoveriesOf, runBatch, withRecords } from "./scenario-batch.ts";

export function pool(bench: Bench): Promise<readonly Row[]> {
  return withRecords(async (out) => [
    await startTime(bench, out),
    ...kills(bench, out),
    ...(await randomPlans(bench)),
  ]);
}

async function startTime(bench: Bench, out: string): Promise<Row> {
  const times: number[] = [];
  while (times.length < bench.count(3, 10)) {
    bench.say("pool: starting 8 hosts");
    const began = performance.now();
    const cluster = await startCluster({ level: 1, options: { hosts: 8 }, out });
    times.push(performance.now() - began);
    await cluster.close();
  }
  const what = "Start of 8 hosts in `local`, until all are members and the VM runs";
  return figure(what, times, { unit: "ms", bounds: [{ of: "max", atMost: 5_000 }] });
}

function kills(bench: Bench, out: string): readonly Row[] {
  const batch = runBatch("level1/kill-host", { bed: "local", count: bench.count(3, 20), out });
  const atMost = restartBoundMs(planOf({ name: batch.scenario, seed: 1 }, 1).topology);
  const downtimes = recoveriesOf(batch).map(({ measuredMs }) => measuredMs ?? Infinity);
  return [
    passesRow("`level1/kill-host` in `local`", batch),
    figure("Downtime in those runs", downtimes, { unit: "ms", bounds: [{ of: "max", atMost }] }),
  ];
}

async function randomPlans(bench: Bench): Promise<readonly Row[]> {
  const seeds = bench.count(100, 1_000);
  const failed: number[] = [];
  const shares: number[] = [];
  bench.say(`pool: ${seeds} random plans`);
  for (let seed = 1; seed <= seeds; seed += 1) {
    const plan = planOf({ name: "swarm/pool", seed }, 1);
    const { verdict, checks } = await verdictOf(plan);
    if (verdict !== "pass") failed.push(seed);
    const why = checks.find(({ name }) => name === "restart-bound")?.why ?? "0";
    shares.push(Number(/\d+/.exec(why)?.[0]) / restartBoundMs(plan.topology));
  }
  const aim = { target: "all", isMet: failed.length === 0, by: `seeds ${failed.join(", ")}` };
  return [
    fact(
      "Random plans in `sim` with one instance of each VM, no lost write and no late restart",
      `${seeds - failed.length} of ${seeds}`,
      aim,
    ),
    figure("Each plan's longest restart, as a share of its bound", shares, {
      unit: "",
      decimals: 2,
      bounds: [{ of: "max", atMost: 1 }],
    }),
  ];
}

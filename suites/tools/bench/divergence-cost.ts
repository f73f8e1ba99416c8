/**
 * What recording the divergence curve costs: the CPU time that both hosts and the harness spend on
 * a write, on this build and on the last release without the curve, in alternating windows.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { execa } from "execa";
import type { Cluster, startCluster } from "../../../chaos/index.ts";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { sum } from "../../../reports/model/lists.ts";
import type { Bench } from "./bench.ts";
import { pidOf } from "./memory.ts";
import { releasedRoot } from "./released-build.ts";
import { figure, type Row } from "./row.ts";
import { withRecords } from "./scenario-batch.ts";

const RELEASE_WITHOUT_CURVE = "cffc5150";
const RATIO_MAX = 1.03;
const WRITES = { warmUp: 20_000, window: 2_000 };
const WINDOWS = 10;

interface Round {
  readonly currentUs: number;
  readonly releasedUs: number;
}

export async function divergenceCost(bench: Bench): Promise<readonly Row[]> {
  const released = await releasedRoot(bench.say, RELEASE_WITHOUT_CURVE);
  const rounds: Round[] = [];
  // Two processes of one build differ by a few percent, so the clusters are started several times.
  for (let start = 0; start < bench.count(4, 12); start += 1)
    rounds.push(
      ...(await withCluster(packageRoot(), (now) =>
        withCluster(released, (old) => compare(now, old)),
      )),
    );
  const ratios = rounds.map(({ currentUs, releasedUs }) => currentUs / releasedUs);
  return [
    figure(
      "CPU time of a write, 8 clients",
      rounds.map(({ currentUs }) => currentUs),
      { unit: "µs" },
    ),
    figure("… against a build without the curve", ratios, {
      unit: "×",
      decimals: 3,
      bounds: [{ of: "p50", atMost: RATIO_MAX }],
    }),
  ];
}

async function withCluster<Result>(
  root: string,
  use: (cluster: Cluster) => Promise<Result>,
): Promise<Result> {
  const path = pathToFileURL(join(root, "dist/bin/harness/api.js")).href;
  const api = (await import(path)) as { startCluster: typeof startCluster };
  return withRecords(async (out) => {
    const cluster = await api.startCluster({ seed: 1, failureTimeout: "1s", out });
    try {
      await cpuPerWriteUs(cluster, WRITES.warmUp);
      return await use(cluster);
    } finally {
      await cluster.close();
    }
  });
}

async function compare(current: Cluster, released: Cluster): Promise<readonly Round[]> {
  const rounds: Round[] = [];
  while (rounds.length < WINDOWS) {
    const currentUs = await cpuPerWriteUs(current, WRITES.window);
    const releasedUs = await cpuPerWriteUs(released, WRITES.window);
    rounds.push({ currentUs, releasedUs });
  }
  return rounds;
}

async function cpuPerWriteUs(cluster: Cluster, writes: number): Promise<number> {
  const [vm] = cluster.clients;
  if (vm === undefined) throw new Error("the VM has no address");
  const pids = [process.pid, ...cluster.hosts().map(({ host }) => pidOf(host, cluster.events()))];
  const flags = `-h ${vm.address} -p ${vm.port} -t set -c 8 -n ${writes} -r 1000 -d 100 -q`;
  const before = sum(pids.map(cpuUsOf));
  await execa("redis-benchmark", flags.split(" "), { timeout: 120_000 });
  return (sum(pids.map(cpuUsOf)) - before) / writes;
}

/** `schedstat` counts nanoseconds, where `stat` has only ticks of 10 ms. */
function cpuUsOf(pid: number | null): number {
  if (pid === null) throw new Error("a host has not reported its process");
  const times = readdirSync(`/proc/${pid}/task`).map((thread) =>
    Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8"), 10),
  );
  return sum(times) / 1_000;
}

/**
 * The cost of the path from a client to a native guest: pgbench on this build and on the last
 * release that relayed clients through the host's core, in alternating windows.
 */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { type Cluster, startCluster } from "../../../chaos/index.ts";
import type { Endpoint } from "../../../node/ports/process-file.ts";
import { clientTool } from "../../support/plain-postgres.ts";
import type { Bench } from "./bench.ts";
import { releasedRoot } from "./released-build.ts";
import { figure, type Row } from "./row.ts";
import { withRecords } from "./scenario-batch.ts";

const RELAYING_RELEASE = "86958241";
const SPEED_UP_MIN = 1.6;
const SCALE = 4;

export async function clientPath(bench: Bench): Promise<readonly Row[]> {
  const root = await releasedRoot(bench.say, RELAYING_RELEASE);
  const api = pathToFileURL(join(root, "dist/bin/harness/api.js")).href;
  const released = (await import(api)) as { startCluster: typeof startCluster };
  return withRecords(async (out) => {
    const clusters: Cluster[] = [];
    const startFilled = async (start: typeof startCluster, name: string): Promise<Endpoint> => {
      const cluster = await start({ guest: "postgres", seed: 1, out: join(out, name) });
      clusters.push(cluster);
      const [vm] = cluster.clients;
      if (vm === undefined) throw new Error("the VM has no address");
      await clientTool("pgbench", vm, ["-i", "-s", String(SCALE)]);
      // The first transactions run on cold caches and uncompiled code.
      await transactionsPerSecond(vm, 8);
      return vm;
    };
    try {
      const current = await startFilled(startCluster, "current");
      return await compare(bench, current, await startFilled(released.startCluster, "released"));
    } finally {
      for (const cluster of clusters) await cluster.close();
    }
  });
}

async function compare(bench: Bench, current: Endpoint, released: Endpoint): Promise<Row[]> {
  const seconds = bench.count(4, 10);
  const rounds: { currentTps: number; releasedTps: number }[] = [];
  while (rounds.length < bench.count(7, 9)) {
    const currentTps = await transactionsPerSecond(current, seconds);
    const releasedTps = await transactionsPerSecond(released, seconds);
    bench.say(`client-path: ${currentTps.toFixed(0)} against ${releasedTps.toFixed(0)} tps`);
    rounds.push({ currentTps, releasedTps });
  }
  const rates = rounds.map(({ currentTps }) => currentTps);
  const ratios = rounds.map(({ currentTps, releasedTps }) => currentTps / releasedTps);
  return [
    figure(`pgbench, 8 clients, scale ${SCALE}`, rates, { unit: "tps" }),
    figure(`… against ${RELAYING_RELEASE}`, ratios, {
      unit: "×",
      decimals: 2,
      bounds: [{ of: "p50", atLeast: SPEED_UP_MIN }],
    }),
  ];
}

export async function transactionsPerSecond(server: Endpoint, seconds: number): Promise<number> {
  const report = await clientTool("pgbench", server, `-n -c 8 -j 2 -T ${seconds}`.split(" "));
  return Number(/^tps = ([\d.]+)/m.exec(report)?.[1]);
}

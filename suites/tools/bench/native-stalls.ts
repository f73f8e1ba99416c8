/**
 * PostgreSQL's longest stall when its host loses the disk or the client network, against its
 * downtime after a crash of that host in the same run.
 */
import { type Cluster, startCluster } from "../../../chaos/index.ts";
import type { HandFault } from "../../../chaos/plan/steps.ts";
import { summarize } from "../../../harness/check/shared/stats.ts";
import { postgres } from "../../../harness/guests/native/postgres.ts";
import type { Bench } from "./bench.ts";
import { figure, type Row } from "./row.ts";
import { withRecords } from "./scenario-batch.ts";
import { oneTurn, rowsOf, type Turn } from "./stalls.ts";

const RECOVERED_WITHIN = "120s";
/** Long enough for clients to return from a bridge, and to reconnect after a boot. */
const REST_MS = 2_000;

const KINDS: Readonly<Record<string, (turn: number) => HandFault>> = {
  "Disk of the active host": () => ({ fault: "break-disk", on: "active", restart: false }),
  "Client network of the active host, refused and blackholed in turns": (turn) => ({
    fault: turn % 2 === 0 ? "refuse-link" : "blackhole-link",
    on: "active",
    channels: ["lan"],
  }),
};

export async function nativeStalls(bench: Bench): Promise<readonly Row[]> {
  const downtimes = await underLoad((cluster) => crashDowntimes(bench, cluster));
  const timeoutMs = postgres.defaults?.failureTimeout ?? Number.NaN;
  const limitMs = Math.floor(timeoutMs + (summarize(downtimes).p50 ?? Number.NaN) / 4);
  const note = `a stall may last a quarter of this plus the failure timeout of ${timeoutMs} ms`;
  const rows = [figure("Downtime after a host crash", downtimes, { unit: "ms", note })];
  for (const [kind, faultOf] of Object.entries(KINDS)) {
    await underLoad(async (cluster) => {
      const turns: Turn[] = [];
      for (let turn = 0; turn < bench.count(4, 20); turn += 1) {
        bench.say(`native-stalls: ${kind}, ${turn + 1}`);
        turns.push(await oneTurn(cluster, faultOf(turn), REST_MS));
      }
      rows.push(...(await rowsOf(kind, cluster, turns, limitMs)));
    });
  }
  return rows;
}

async function crashDowntimes(bench: Bench, cluster: Cluster): Promise<readonly number[]> {
  for (let crash = 1; crash <= bench.count(3, 10); crash += 1) {
    bench.say(`native-stalls: crash ${crash}`);
    const fault = await cluster.inject({ fault: "restart-host", on: "active" });
    await cluster.waitFor("served", RECOVERED_WITHIN);
    await cluster.run(REST_MS);
    await fault.heal();
    await cluster.waitFor("redundant", RECOVERED_WITHIN);
  }
  const { recovery } = await cluster.finish();
  return recovery.map(({ measuredMs }) => measuredMs ?? Number.NaN);
}

function underLoad<Value>(use: (cluster: Cluster) => Promise<Value>): Promise<Value> {
  return withRecords(async (out) => {
    const cluster = await startCluster({ guest: postgres.name, seed: 1, out });
    try {
      await cluster.load("probe");
      return await use(cluster);
    } finally {
      await cluster.close();
    }
  });
}

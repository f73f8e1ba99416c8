/** A recovery site with a backlog: the speed of its catch-up. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Cluster, startCluster } from "../../../../chaos/index.ts";
import { WRITER_GUEST } from "../../../support/writer-guest.ts";
import type { Bench } from "../bench.ts";
import { figure, type Row } from "../row.ts";
import { withRecords } from "../scenario-batch.ts";

const CATCH_UP_MB = 200;
const WAN = { on: "dr", channels: ["wan"] as ["wan"] };

async function withSites<Value>(use: (cluster: Cluster) => Promise<Value>): Promise<Value> {
  return withRecords(async (out) => {
    const guest = join(out, "writer.mjs");
    writeFileSync(guest, WRITER_GUEST);
    const cluster = await startCluster({
      guest,
      out,
      seed: 1,
      dr: "80ms",
      failureTimeout: "3s",
    });
    try {
      return await use(cluster);
    } finally {
      await cluster.close();
    }
  });
}

async function write({ clients: [at] }: Cluster, megabytes: number): Promise<void> {
  await (await fetch(`http://${at?.address}:${at?.port}/${megabytes}`)).arrayBuffer();
}

async function catchUpMBps(cluster: Cluster): Promise<number> {
  const outage = await cluster.inject({ fault: "refuse-link", ...WAN });
  await write(cluster, CATCH_UP_MB);
  await outage.heal();
  const began = performance.now();
  await cluster.waitFor("redundant", "5m");
  return (1_000 * CATCH_UP_MB) / (performance.now() - began);
}

export async function catchUp(bench: Bench): Promise<readonly Row[]> {
  const rates: number[] = [];
  while (rates.length < bench.count(3, 9)) {
    bench.say(`catch-up: round ${rates.length + 1}`);
    rates.push(await withSites(catchUpMBps));
  }
  return [figure(`Catch-up of ${CATCH_UP_MB} MB at 80 ms`, rates, { unit: "MB/s" })];
}

/** The price of the mirror: pgbench on four servers, in alternating windows. */
import type { Endpoint } from "../../../../node/ports/process-file.ts";
import { clientTool } from "../../../support/plain-postgres.ts";
import type { Bench } from "../bench.ts";
import { transactionsPerSecond } from "../client-path.ts";
import { RELEASED } from "../released-build.ts";
import { type Bound, figure, type Row } from "../row.ts";
import { withBothBuilds } from "./builds.ts";
import { startOnNbdkit, startWithStandby } from "./references.ts";

const SCALE = 8;

export function mirrorPrice(bench: Bench): Promise<readonly Row[]> {
  return withBothBuilds(bench, "postgres", async (current, released) => {
    const nbdkit = await startOnNbdkit();
    try {
      const standby = await startWithStandby();
      const servers = [current, released, standby, nbdkit].map(({ at }) => at);
      try {
        return await compare(bench, servers);
      } finally {
        await standby.close();
      }
    } finally {
      await nbdkit.close();
    }
  });
}

async function compare(bench: Bench, servers: readonly Endpoint[]): Promise<readonly Row[]> {
  const seconds = bench.count(4, 10);
  for (const server of servers) await clientTool("pgbench", server, ["-i", "-s", `${SCALE}`]);
  const rates = servers.map((): number[] => []);
  // Round 0 warms the caches and the compiler.
  for (let round = 0; round <= bench.count(5, 9); round += 1) {
    bench.say(`mirror-price: round ${round}`);
    for (const [index, server] of servers.entries()) {
      const rate = await transactionsPerSecond(server, seconds);
      if (round > 0) rates[index]?.push(rate);
    }
  }
  const [mirrored = [], released = [], standby = [], nbdkit = []] = rates;
  const against = (name: string, others: readonly number[], bounds: readonly Bound[] = []): Row =>
    figure(
      `… against ${name}`,
      mirrored.map((rate, round) => rate / (others[round] ?? Number.NaN)),
      { unit: "×", decimals: 2, bounds },
    );
  return [
    figure(`pgbench on the mirror, 8 clients, scale ${SCALE}`, mirrored, { unit: "tps" }),
    against("PostgreSQL's own synchronous standby", standby),
    against("the same block device on nbdkit, without a mirror", nbdkit),
    against(RELEASED, released, [{ of: "p50", atLeast: 1.2 }]),
  ];
}

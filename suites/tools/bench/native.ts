/**
 * Benchmarks PostgreSQL and Redis as native guests: ordinary programs that the active host runs on
 * the mirrored disk. Needs root, pgbench, psql and the mount tools.
 */
import { type Cluster, type ClusterOptions, startCluster } from "../../../chaos/index.ts";
import type { Curve } from "../../../reports/limits/curves.ts";
import {
  clientTool,
  transactionsPerSecond,
  withPlainPostgres,
} from "../../support/plain-postgres.ts";
import type { Bench } from "./bench.ts";
import { fact, figure, type Row } from "./row.ts";
import { resultOf, withRecords } from "./scenario-batch.ts";

/** Flushes per commit, and the tolerance. */
const SLOPES = { postgres: [1, 0.15], redis: [2, 0.3] } as const;
export const RECOVERED_WITHIN = "120s";

export async function native(bench: Bench): Promise<readonly Row[]> {
  return [...(await slopes(bench)), ...(await throughput(bench))];
}

export function withPostgres<Value>(
  options: ClusterOptions,
  use: (cluster: Cluster, vm: Cluster["clients"][number]) => Promise<Value>,
): Promise<Value> {
  return withRecords(async (out) => {
    const cluster = await startCluster({ guest: "postgres", seed: 1, out, ...options });
    const [vm] = cluster.clients;
    try {
      if (vm === undefined) throw new Error("the VM has no address");
      return await use(cluster, vm);
    } finally {
      await cluster.close();
    }
  });
}

async function slopes(bench: Bench): Promise<readonly Row[]> {
  const rows: Row[] = [];
  for (const [guest, [wanted, within]] of Object.entries(SLOPES)) {
    // An overloaded point is left out, and a slope needs two. In a shorter phase, two late timers
    // would make a point overloaded.
    const size = `--points ${bench.count(3, 5)} --samples 500`;
    const words = `limits --guest ${guest} --rtt 0..20ms ${size}`;
    bench.say(words);
    const { curves } = (await resultOf(words)) as { curves: readonly Curve[] };
    const slope = curves[0]?.fit?.slope;
    if (slope === undefined) throw new Error(`${words} left fewer than two usable points`);
    const goal = { target: `${wanted} ± ${within}`, isMet: Math.abs(slope - wanted) <= within };
    rows.push(fact(`\`${guest}\`: commit p50 against round trip, slope`, slope.toFixed(2), goal));
  }
  return rows;
}

/** One cluster is protected and unprotected in turns, so both sides have the same data. */
function throughput(bench: Bench): Promise<readonly Row[]> {
  const [seconds, scale] = [bench.count(5, 15), 8];
  const tps = (at: Parameters<typeof clientTool>[1]): Promise<number> =>
    transactionsPerSecond(at, seconds);
  return withPostgres({}, (cluster, vm) =>
    withPlainPostgres(async (plain) => {
      for (const at of [vm, plain]) await clientTool("pgbench", at, ["-i", "-s", String(scale)]);
      const rounds: { mirrored: number; alone: number; plain: number }[] = [];
      for (let round = 1; round <= bench.count(4, 8); round += 1) {
        bench.say(`native: pgbench, round ${round}`);
        const mirrored = await tps(vm);
        await operate(cluster, { operator: "unprotect", on: "active" });
        rounds.push({ mirrored, alone: await tps(vm), plain: await tps(plain) });
        await operate(cluster, { operator: "protect", on: "active", level: 2 });
        await cluster.waitFor("redundant", RECOVERED_WITHIN);
      }
      const ratio = (side: "alone" | "plain"): number[] =>
        rounds.map((round) => round.mirrored / round[side]);
      const options = { unit: "×", decimals: 2 };
      return [
        figure(
          `pgbench, 8 clients, scale ${scale}, protected`,
          rounds.map(({ mirrored }) => mirrored),
          { unit: "tps" },
        ),
        figure("… against unprotected", ratio("alone"), {
          ...options,
          bounds: [{ of: "p50", atLeast: 0.9 }],
        }),
        figure("… against a plain disk", ratio("plain"), {
          ...options,
          bounds: [{ of: "p50", atLeast: 0.3 }],
        }),
      ];
    }),
  );
}

async function operate(
  cluster: Cluster,
  command: Parameters<Cluster["operate"]>[0],
): Promise<void> {
  const { hasBitten, why } = await cluster.operate(command);
  if (!hasBitten) throw new Error(`${command.operator}: ${why}`);
}

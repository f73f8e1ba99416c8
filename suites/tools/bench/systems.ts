/** Real servers under Faultline. Needs etcd, redis-server and PostgreSQL. */
import { join } from "node:path";
import { execa } from "execa";
import type { VerdictDocument } from "../../../harness/record/types.ts";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { type SystemComparison, settingsOf, tableOf } from "../../../reports/compare/comparison.ts";
import type { Curve } from "../../../reports/limits/curves.ts";
import type { Bench } from "./bench.ts";
import { fact, type Row } from "./row.ts";
import { withRecords } from "./scenario-batch.ts";

const LOSES_WRITES = {
  "redis-sentinel/lost-writes": true,
  "postgres/async-site-loss": true,
  "postgres/sync-site-loss": false,
};

export async function compareSystems(bench: Bench): Promise<readonly Row[]> {
  const comparison = (await faultline(
    `compare level2 level3 etcd postgres --runs ${bench.count(2, 10)}`,
  )) as SystemComparison;
  const settings = settingsOf(comparison);
  return tableOf(comparison)
    .slice(1)
    .map(([, n, downtime, lost, write], index) =>
      fact(
        settings[index] ?? "",
        `n = ${n}: downtime ${downtime} ms; ${lost} lost; write p50 ${write} ms`,
        {
          target: "0 lost",
          isMet: lost === "0",
        },
      ),
    );
}

export async function adapters(bench: Bench): Promise<readonly Row[]> {
  const rows: Row[] = [];
  for (const [name, loses] of Object.entries(LOSES_WRITES)) {
    bench.say(name);
    const { verdict, lost, system } = (await faultline(
      `run ${name} --workload short`,
    )) as VerdictDocument;
    const goal = { target: loses ? "> 0" : "0", isMet: verdict === "pass" };
    rows.push(
      fact(`\`${name}\`, version ${system?.version}: lost writes`, `${lost.acknowledged}`, goal),
    );
  }
  const sweep = `limits --system postgres --rtt 0..20ms --points ${bench.count(3, 5)} --samples ${bench.count(200, 500)}`;
  const { curves } = (await faultline(sweep)) as { curves: readonly Curve[] };
  const slope = curves[0]?.fit?.slope ?? NaN;
  const goal = { target: "0.85 to 1.15", isMet: Math.abs(slope - 1) <= 0.15 };
  return [
    ...rows,
    fact("Synchronous PostgreSQL: slope of write p50 against round trip", slope.toFixed(2), goal),
  ];
}

/** Runs a command, and returns its JSON. */
export function faultline(words: string): Promise<unknown> {
  return withRecords(async (out) => {
    const command = [
      join(packageRoot(), "harness/cli/bin.js"),
      ...words.split(" "),
      "--json",
      "--out",
      out,
    ];
    const { stdout, stderr } = await execa(process.execPath, command, { reject: false });
    if (stdout === "") throw new Error(stderr);
    return JSON.parse(stdout) as unknown;
  });
}

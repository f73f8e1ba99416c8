/**
 * The README's table: crashes and hangs of the active host, in turns and under one load. Each
 * system takes all its faults in one cluster. Needs the same tools as native.ts.
 */
import { type ClusterOptions, startCluster, type Verdict } from "../../../chaos/index.ts";
import { summarize } from "../../../harness/check/shared/stats.ts";
import { spanOf } from "../../../reports/model/figures.ts";
import { whole } from "../../../reports/model/format.ts";
import type { Bench } from "./bench.ts";
import { resolutionOf } from "./interruption.ts";
import { FAULTS, failRepeatedly } from "./repeated-failures.ts";
import { fact, type Row, unmeasured } from "./row.ts";
import { withRecords } from "./scenario-batch.ts";

export const HEADLINE_COLUMNS = [
  "System",
  "Downtime after a crash, ms",
  "After a silent hang, ms",
  "Failure timeout, ms",
  "Lost writes",
  "Write p50, ms",
];

const WRITES_PER_SECOND = 100;

/** Each timeout is the system's default. It is passed so that the table cannot misstate it. */
const SYSTEMS: Readonly<Record<string, { timeoutMs: number; options: ClusterOptions }>> = {
  "Level 2": pair(200, { level: 2 }),
  "Level 3": pair(200, { level: 3 }),
  "PostgreSQL, nearly empty, on the Level 2 mirror": pair(600, { guest: "postgres" }),
  "PostgreSQL, nearly empty, with its own synchronous standby": {
    timeoutMs: 1_000,
    options: { system: "postgres", options: { promoteAfterMs: 1_000 } },
  },
};

function pair(timeoutMs: number, options: ClusterOptions) {
  return { timeoutMs, options: { ...options, failureTimeout: timeoutMs } };
}

export async function headline(bench: Bench): Promise<readonly Row[]> {
  const rows: Row[] = [];
  const rounds = bench.count(20, 100);
  for (const [name, { timeoutMs, options }] of Object.entries(SYSTEMS)) {
    const onRound = (round: number) => bench.say(`headline: ${name}, round ${round} of ${rounds}`);
    const result = withRecords(async (out) => {
      const load = { rate: WRITES_PER_SECOND };
      const cluster = await startCluster({ ...options, workload: "probe", load, seed: 1, out });
      try {
        return await failRepeatedly(cluster, { rounds, faults: FAULTS, onRound });
      } finally {
        await cluster.close();
      }
    });
    const row = result.then((found) => rowOf(name, timeoutMs, found));
    // One system's error leaves only its own row out of the table.
    rows.push(await row.catch((error: unknown) => unmeasured(`system: ${name}`, error)));
  }
  return rows;
}

function rowOf(name: string, timeoutMs: number, result: Verdict): Row {
  const { recovery, lost, calmWriteMs, verdict, checks } = result;
  const ms = (value: number | null): string =>
    value === null ? "unknown" : Number.isFinite(value) ? whole(value) : "no end";
  const downtimes = FAULTS.map((fault) => {
    const { n, p50, p95 } = summarize(recovery.filter((it) => it.fault === fault).map(spanOf));
    return `${ms(p50)} (p95 ${ms(p95)}, n = ${n})`;
  });
  const cells = [
    ...downtimes,
    whole(timeoutMs),
    `${lost.acknowledged}${verdict === "pass" ? "" : `; verdict ${verdict}`}`,
    calmWriteMs?.p50?.toFixed(1) ?? "unknown",
  ];
  const problems = checks.flatMap((it) => (it.verdict === "pass" ? [] : `${it.name}: ${it.why}`));
  const aim = { target: "pass", isMet: verdict === "pass", by: problems.join("; ") };
  return { ...fact(name, [...cells, resolutionOf(recovery)].join("; "), aim), cells };
}

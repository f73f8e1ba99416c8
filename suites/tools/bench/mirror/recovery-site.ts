/** What a recovery site costs PostgreSQL: time for each commit, and memory in a long catch-up. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import pg from "pg";
import { type Cluster, startCluster } from "../../../../chaos/index.ts";
import { median } from "../../../../harness/check/shared/stats.ts";
import type { Bench } from "../bench.ts";
import { fact, figure, type Row } from "../row.ts";
import { withRecords } from "../scenario-batch.ts";

const COMMITS = 300;
const BACKLOG_MB = 2_000;
const MEMORY_MB_MAX = 300;

export function recoverySite(bench: Bench): Promise<readonly Row[]> {
  return withRecords(async (out) => {
    const options = { guest: "postgres", seed: 1, failureTimeout: "3s" } as const;
    const far = await startCluster({ ...options, dr: "80ms", out: join(out, "far") });
    try {
      const near = await startCluster({ ...options, out: join(out, "near") });
      try {
        return [...(await commitRows(bench, far, near)), ...(await backlogRows(bench, far))];
      } finally {
        await near.close();
      }
    } finally {
      await far.close();
    }
  });
}

async function login({ clients: [at] }: Cluster): Promise<pg.Client> {
  const client = new pg.Client({ host: at?.address, port: at?.port, user: "postgres" });
  await client.on("error", () => undefined).connect();
  return client;
}

export async function commitMs(cluster: Cluster): Promise<number> {
  const client = await login(cluster);
  await client.query("CREATE TABLE IF NOT EXISTS commits (id int)");
  const times: number[] = [];
  while (times.length < COMMITS) {
    const began = performance.now();
    await client.query("INSERT INTO commits VALUES (1)");
    times.push(performance.now() - began);
  }
  await client.end();
  return median(times) ?? Number.NaN;
}

async function commitRows(bench: Bench, far: Cluster, near: Cluster): Promise<readonly Row[]> {
  const ratios: number[] = [];
  while (ratios.length <= bench.count(5, 15))
    ratios.push((await commitMs(far)) / (await commitMs(near)));
  // The first round warms the compiler.
  return [
    figure("Commit p50 with a recovery site at 80 ms, against none", ratios.slice(1), {
      unit: "×",
      decimals: 2,
      bounds: [{ of: "p50", atMost: 1.25 }],
    }),
  ];
}

async function backlogRows(bench: Bench, cluster: Cluster): Promise<readonly Row[]> {
  const client = await login(cluster);
  const outage = await cluster.inject({ fault: "refuse-link", on: "dr", channels: ["wan"] });
  bench.say(`recovery-site: writing ${BACKLOG_MB} MB`);
  // The table goes to the disk with the checkpoints that its log causes.
  await client.query(
    `CREATE TABLE bulk AS SELECT id, repeat('x', 980) FROM generate_series(1, ${1_000 * BACKLOG_MB}) id`,
  );

  await client.end();
  await outage.heal();
  bench.say("recovery-site: catching up");
  const began = performance.now();
  const seen = cluster.events().length;
  await cluster.waitFor("redundant", "10m");
  const seconds = (performance.now() - began) / 1_000;
  const events = cluster.events();
  const links = events.slice(seen).flatMap(({ what, link }) => (what === "dr-lag" ? [link] : []));
  const losses = links.filter(
    (link, at) => link === "disconnected" && links[at - 1] === "catching-up",
  ).length;
  const peaks = events
    .filter(({ what }) => what === "started")
    .map(({ source, pid }) => ({ source, megabytes: peakMbOf(Number(pid)) }));
  return [
    fact(`Catch-up of a ${BACKLOG_MB} MB table and its log`, `${seconds.toFixed(0)} s`),
    fact("… times that the WAN link was lost meanwhile", `${losses}`, {
      target: "0",
      isMet: losses === 0,
    }),
    fact(
      "… peak memory, MB",
      peaks.map(({ source, megabytes }) => `${source} ${megabytes.toFixed(0)}`).join(", "),
      {
        target: `< ${MEMORY_MB_MAX}`,
        isMet: peaks.every(({ megabytes }) => megabytes < MEMORY_MB_MAX),
      },
    ),
  ];
}

function peakMbOf(pid: number): number {
  const kib = /^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1];
  return (1_024 * Number(kib)) / 1e6;
}

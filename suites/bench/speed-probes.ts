/** The measurements of the `speed` group. Each drives one build through that build's own harness. */
import { mkdtempSync } from "node:fs";
import { createRequire } from "node:module";
import { cpus } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { execa } from "execa";
import { median, sum } from "simple-statistics";
import type { Cluster } from "../../chaos/index.ts";
import { VOLUME_BLOCKS } from "../../chaos/plan/choices.ts";
import { operationsOf } from "../../harness/check/operations.ts";
import { readHistory } from "../../harness/record/reader.ts";
import { RUN_FILES } from "../../harness/record/run-folder.ts";
import type { Endpoint } from "../../node/ports/process-file.ts";
import { spanOf } from "../../reports/model/figures.ts";
import { freeEndpoint } from "../e2e/node/small-cluster.ts";
import { type LoadBed, type LoadProgram, startLoadBed } from "./load-bed.ts";
import { pidOf, residentMib } from "./memory.ts";
import { oneBare, oneFull } from "./resync.ts";

export type Measure = "set" | "write" | "cpu" | "rss2" | "downtime" | "rss3" | "resync" | "sim";
export type Samples = Partial<Record<Measure, readonly number[]>>;

export interface Build {
  readonly root: string;
  /** A folder for records, which the caller removes. */
  readonly out: string;
}

const SETS = 30_000;
const WRITE_WINDOW_MS = 3_000;
const KILLS = 4;
const RESYNCS = 3;
const SIM_SEEDS = "1..16";
const COMMAND_TIMEOUT_MS = 180_000;

async function withCluster(
  build: Build,
  level: 2 | 3,
  measure: (cluster: Cluster) => Promise<Samples>,
): Promise<Samples> {
  type Api = typeof import("../../chaos/index.ts");
  const api = pathToFileURL(createRequire(join(build.root, "package.json")).resolve("faultline"));
  const { startCluster } = (await import(api.href)) as Api;
  const cluster = await startCluster({ level, seed: 1, out: build.out });
  try {
    return await measure(cluster);
  } finally {
    await cluster.close();
  }
}

/** Operations a second, after a warm-up of the same length. */
async function setRate({ address, port }: Endpoint): Promise<Samples> {
  const args = `-h ${address} -p ${port} -t set -c 32 -n ${SETS} -r 1000 -d 100 --csv`.split(" ");
  await execa("redis-benchmark", args, { timeout: COMMAND_TIMEOUT_MS });
  const { stdout } = await execa("redis-benchmark", args, { timeout: COMMAND_TIMEOUT_MS });
  return { set: [Number(/"SET","([\d.]+)"/.exec(stdout)?.[1])] };
}

export const pairSets = (build: Build): Promise<Samples> =>
  withCluster(build, 2, async (cluster) => {
    const [client] = cluster.clients;
    if (client === undefined) throw new Error("the cluster has no client address");
    const known = cluster.events().length;
    const samples = await setRate(client);
    const events = cluster.events().slice(known);
    if (events.some(({ what }) => what === "claim")) throw new Error("the pair failed over");
    return samples;
  });

export async function redisSets({ out }: Build): Promise<Samples> {
  const at = await freeEndpoint();
  const args = `--bind ${at.address} --port ${at.port} --appendonly yes --appendfsync always`;
  const cwd = mkdtempSync(join(out, "redis-"));
  const server = execa("redis-server", [...args.split(" "), "--save", ""], { cwd, reject: false });
  try {
    for await (const line of server) {
      if (!line.includes("Ready to accept")) continue;
      // Leaving the loop waits for the server's exit.
      return await setRate(at).finally(() => server.kill());
    }
    throw new Error("redis-server did not start; is it installed?");
  } finally {
    server.kill();
  }
}

function largestHostMib(cluster: Cluster): number {
  const sizes = cluster.hosts().map(({ host }) => residentMib(pidOf(host, cluster.events())) ?? 0);
  return Math.max(...sizes);
}

const idleMs = (): number => sum(cpus().map(({ times }) => times.idle));

export const writeLatency = (build: Build): Promise<Samples> =>
  withCluster(build, 2, async (cluster) => {
    await cluster.load("reference");
    const [from, idleBefore] = [cluster.now(), idleMs()];
    await cluster.run(WRITE_WINDOW_MS);
    const to = cluster.now();
    const idle = (idleMs() - idleBefore) / cpus().length / ((to - from) / 1_000);
    const rss2 = [largestHostMib(cluster)];
    const { folder } = await cluster.finish();
    const latencies = operationsOf(readHistory(join(folder, RUN_FILES.history)).lines)
      .filter(({ f, invokedAt }) => f === "write" && invokedAt >= from && invokedAt < to)
      .map(({ invokedAt, end }) => (end.kind === "ok" ? (end.at - invokedAt) / 1_000 : Infinity));
    return { write: [median(latencies)], cpu: [100 * (1 - idle)], rss2 };
  });

/** Each kill gets a new cluster, because a host's return would add pauses of its own. */
export async function lockstepDowntime(build: Build): Promise<Samples> {
  const [downtime, rss3]: [number[], number[]] = [[], []];
  for (let kill = 0; kill < KILLS; kill += 1) {
    await withCluster(build, 3, async (cluster) => {
      await cluster.load("short");
      await cluster.run(1_000);
      rss3.push(largestHostMib(cluster));
      await cluster.inject({ fault: "kill-host", on: "active" });
      await cluster.run(200);
      downtime.push(...(await cluster.finish("served")).recovery.map(spanOf));
      return {};
    });
  }
  return { downtime, rss3 };
}

async function copyRate(
  build: Build,
  program: LoadProgram,
  copy: (bed: LoadBed) => Promise<number>,
): Promise<Samples> {
  const bed = await startLoadBed(program, build.root);
  try {
    const blocks = VOLUME_BLOCKS;
    await bed.ask({ count: blocks, inFlight: 64, order: "sequential", blocks, seed: 0 });
    const resync: number[] = [];
    for (let turn = 0; turn < RESYNCS; turn += 1) resync.push(await copy(bed));
    return { resync };
  } finally {
    await bed.close();
  }
}

export const fullResync = (build: Build): Promise<Samples> =>
  copyRate(build, "block-host", oneFull);
export const bareCopy = (build: Build): Promise<Samples> => copyRate(build, "bare-host", oneBare);

export async function simulation({ root, out }: Build): Promise<Samples> {
  const args = `sim --profile everything --seeds ${SIM_SEEDS} --jobs 1 --json`.split(" ");
  const bin = join(root, "harness/cli/bin.js");
  const { stdout } = await execa(process.execPath, [bin, ...args, "--out", out], {
    timeout: COMMAND_TIMEOUT_MS,
  });
  const { speed } = JSON.parse(stdout) as { speed: { timesRealTimePerThread: number } };
  return { sim: [speed.timesRealTimePerThread] };
}

/** The measurements of the `speed` group. Each drives one build through that build's own harness. */
import { mkdtempSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { execa } from "execa";
import { median } from "simple-statistics";
import type { Cluster } from "../../chaos/index.ts";
import { operationsOf } from "../../harness/check/operations.ts";
import { readHistory } from "../../harness/record/reader.ts";
import { RUN_FILES } from "../../harness/record/run-folder.ts";
import type { Endpoint } from "../../node/ports/process-file.ts";
import { freeEndpoint } from "../e2e/node/small-cluster.ts";
import { pidOf, residentMib } from "./memory.ts";

export type Measure = "set" | "write" | "rss" | "seconds" | "peak";
export type Samples = Partial<Record<Measure, readonly number[]>>;

export interface Build {
  readonly root: string;
  /** A folder for records, which the caller removes. */
  readonly out: string;
}

const SETS = 30_000;
const WRITE_WINDOW_MS = 3_000;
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

export const writeLatency = (build: Build): Promise<Samples> =>
  withCluster(build, 2, async (cluster) => {
    await cluster.load("reference");
    const from = cluster.now();
    await cluster.run(WRITE_WINDOW_MS);
    const to = cluster.now();
    const rss = [largestHostMib(cluster)];
    const { folder } = await cluster.finish();
    const latencies = operationsOf(readHistory(join(folder, RUN_FILES.history)).lines)
      .filter(({ f, invokedAt }) => f === "write" && invokedAt >= from && invokedAt < to)
      .map(({ invokedAt, end }) => (end.kind === "ok" ? (end.at - invokedAt) / 1_000 : Infinity));
    return { write: [median(latencies)], rss };
  });

/** Prints the process's peak RSS in KiB as the last line of its standard error. */
const REPORT_PEAK = 'process.on("exit",()=>console.error(process.resourceUsage().maxRSS))';

export async function wholeRun({ root, out }: Build, line: string): Promise<Samples> {
  const hook = `--import=data:text/javascript,${REPORT_PEAK}`;
  const seed = line.includes("--seeds") ? [] : ["--seed", "1"];
  const args = [
    hook,
    join(root, "harness/cli/bin.js"),
    "run",
    ...line.split(" "),
    ...seed,
    "--out",
    out,
  ];
  const { stderr, durationMs } = await execa(process.execPath, args, {
    timeout: COMMAND_TIMEOUT_MS,
  });
  return { seconds: [durationMs / 1_000], peak: [Number(stderr.split("\n").at(-1)) / 1_024] };
}

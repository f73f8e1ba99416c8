/**
 * The measurements of the `speed` group. Each drives one build through that build's own harness.
 */
import { createRequire } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { execa } from "execa";
import type { Cluster } from "../../../chaos/index.ts";
import type { Endpoint } from "../../../node/ports/process-file.ts";
import { pidOf, residentMib } from "./memory.ts";

export type Measure =
  | "set"
  | "write"
  | "resolution"
  | "rss"
  | "seconds"
  | "cpu"
  | "peak"
  | "passed"
  | "assertions";
export type Samples = Partial<Record<Measure, readonly number[]>>;

export interface Build {
  readonly root: string;
  /** The root of the released build, which supplies the input of both. */
  readonly released: string;
  readonly isFull: boolean;
  /** A folder for records, which the caller removes. */
  readonly out: string;
}

const SETS = 30_000;
const COMMAND_TIMEOUT_MS = 180_000;

async function withCluster(
  build: Build,
  measure: (client: Endpoint, cluster: Cluster) => Promise<Samples>,
): Promise<Samples> {
  type Api = typeof import("../../../chaos/index.ts");
  const api = pathToFileURL(createRequire(join(build.root, "package.json")).resolve("faultline"));
  const { startCluster } = (await import(api.href)) as Api;
  const cluster = await startCluster({ level: 2, seed: 1, out: build.out });
  try {
    const [client] = cluster.clients;
    if (client === undefined) throw new Error("the cluster has no client address");
    return await measure(client, cluster);
  } finally {
    await cluster.close();
  }
}

/** Measures SETs of 32 clients, after a warm-up of the same length. */
async function setRate({ address, port }: Endpoint): Promise<Samples> {
  const args = `-h ${address} -p ${port} -t set -c 32 -n ${SETS} -r 1000 -d 100 --csv`.split(" ");
  await execa("redis-benchmark", args, { timeout: COMMAND_TIMEOUT_MS });
  const { stdout } = await execa("redis-benchmark", args, { timeout: COMMAND_TIMEOUT_MS });
  const [, rate] = (stdout.split("\n").at(-1) ?? "").replaceAll('"', "").split(",");
  return { set: [Number(rate)] };
}

export const pairSets = (build: Build): Promise<Samples> =>
  withCluster(build, async (client, cluster) => {
    const known = cluster.events().length;
    const samples = await setRate(client);
    const events = cluster.events().slice(known);
    if (events.some(({ what }) => what === "claim")) throw new Error("the pair failed over");
    return { ...samples, rss: [largestHostMib(cluster)] };
  });

function largestHostMib(cluster: Cluster): number {
  const sizes = cluster.hosts().map(({ host }) => residentMib(pidOf(host, cluster.events())) ?? 0);
  return Math.max(...sizes);
}

/** Starts the same cluster with this build and with the last release. */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { type Cluster, type ClusterOptions, startCluster } from "../../../../chaos/index.ts";
import type { Endpoint } from "../../../../node/ports/process-file.ts";
import type { Bench } from "../bench.ts";
import { releasedRoot } from "../released-build.ts";
import { withRecords } from "../scenario-batch.ts";

export interface Side {
  readonly cluster: Cluster;
  readonly at: Endpoint;
}

/**
 * Host a is active in both.
 * @param otherRoot a build to use instead of the last release
 */
export async function withBothBuilds<Value>(
  bench: Bench,
  guest: string,
  use: (current: Side, released: Side) => Promise<Value>,
  otherRoot?: string,
): Promise<Value> {
  const root = otherRoot ?? (await releasedRoot(bench.say));
  const api = pathToFileURL(join(root, "dist/bin/harness/api.js")).href;
  const released = (await import(api)) as { startCluster: typeof startCluster };
  return withRecords(async (out) => {
    const clusters: Cluster[] = [];
    const open = async (start: typeof startCluster, name: string): Promise<Side> => {
      const options = {
        guest,
        seed: 1,
        preferred: "a",
        failureTimeout: "3s",
        out: join(out, name),
      };
      const cluster = await start(options as ClusterOptions);
      clusters.push(cluster);
      const [at] = cluster.clients;
      if (at === undefined) throw new Error("the VM has no address");
      return { cluster, at };
    };
    try {
      return await use(
        await open(startCluster, "current"),
        await open(released.startCluster, "released"),
      );
    } finally {
      for (const cluster of clusters) await cluster.close();
    }
  });
}

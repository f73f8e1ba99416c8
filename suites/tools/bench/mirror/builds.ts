/** Starts the same cluster with this build and with the last release. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Cluster, ClusterOptions, startCluster } from "../../../../chaos/index.ts";
import { packageRoot } from "../../../../harness/support/package-paths.ts";
import type { Endpoint, SwitchFile } from "../../../../node/ports/process-file.ts";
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
  return withBuild(packageRoot(), guest, (current) =>
    withBuild(root, guest, (released) => use(current, released)),
  );
}

/**
 * @param root a built checkout
 * @param settings the default has a long timeout, for clusters that run side by side
 */
export async function withBuild<Value>(
  root: string,
  guest: string,
  use: (side: Side) => Promise<Value>,
  settings: ClusterOptions = { preferred: "a", failureTimeout: "3s" },
): Promise<Value> {
  const url = pathToFileURL(join(root, "dist/bin/harness/api.js")).href;
  const api = (await import(url)) as { startCluster: typeof startCluster };
  return withRecords(async (out) => {
    const options = { guest, seed: 1, out, ...settings };
    const cluster = await api.startCluster(options);
    try {
      return await use({ cluster, at: addressOf(cluster) });
    } finally {
      await cluster.close();
    }
  });
}

/** From the switch's file. After a read of `cluster.clients`, a fault would start the probe. */
function addressOf(cluster: Cluster): Endpoint {
  const started = cluster.events().find(({ source, pid }) => source === "switch s1" && pid);
  const words = readFileSync(`/proc/${Number(started?.["pid"])}/cmdline`, "utf8");
  const [path = ""] = /[^\0=]+\.json/.exec(words) ?? [];
  const { vms } = JSON.parse(readFileSync(path, "utf8")) as SwitchFile;
  const at = vms[0]?.client;
  if (at === undefined) throw new Error("the VM has no address");
  return at;
}

/** Shared setup of the failover suites. In your own project, import from "faultline". */
import t, { type Test } from "tap";
import { type Cluster, type ClusterOptions, startCluster } from "../../chaos/index.ts";

t.setTimeout(900_000);

/** `sim`, `local` or `compose`. `startCluster` rejects any other value. */
const bed = (process.env["FAULTLINE_TEST_BED"] ?? "sim") as NonNullable<ClusterOptions["bed"]>;

/** Starts a redundant pair under load, with the VM on host a. It stops when the test ends. */
export async function startLoaded(test: Test, options: ClusterOptions): Promise<Cluster> {
  const cluster = await startCluster({ bed, seed: 1, ...options });
  test.teardown(() => cluster.close());
  await cluster.load("short");
  return cluster;
}

/** The hosts that run the VM and accept input. */
export function serving(cluster: Cluster): readonly string[] {
  return cluster.hosts().flatMap(({ host, runs, suspended }) => (runs && !suspended ? host : []));
}

/** How often the guest has booted, including its first boot. */
export function boots(cluster: Cluster): number {
  return cluster.events().filter((event) => event.what === "vm" && event["state"] === "booting")
    .length;
}

/**
 * Shared setup of the failover suites. Each case starts a pair of hosts that protect one VM,
 * injects a fault under load and checks the result. The suites use only the public API, so you can
 * copy this folder.
 */
import {
  assertGates,
  type Cluster,
  type ClusterOptions,
  type Gates,
  type Injected,
  startCluster,
  type Verdict,
} from "faultline";
import t, { type Test } from "tap";

t.setTimeout(900_000);

/**
 * The test bed: `sim` (simulator), `local` (processes behind Toxiproxy) or `compose` (containers).
 */
const BED = (process.env["FAULTLINE_TEST_BED"] ?? "sim") as NonNullable<ClusterOptions["bed"]>;
/** A regular expression that selects cases by name. */
const CASES = new RegExp(process.env["FAULTLINE_TEST_CASES"] ?? "");

export interface Case extends ClusterOptions {
  readonly name: string;
  readonly title: string;
}

/** Runs one case on a redundant pair under load, with the VM on host a. */
export async function failover(
  { title, ...options }: Case,
  body: (t: Test, cluster: Cluster) => Promise<void>,
): Promise<void> {
  if (!CASES.test(options.name)) return;
  await t.test(`${options.name}: ${title}`, async (t) => {
    const cluster = await startCluster({ bed: BED, seed: 1, ...options });
    t.teardown(() => cluster.close());
    await cluster.load("short");
    await cluster.waitFor("redundant");
    await body(t, cluster);
  });
}

/**
 * Ends the run, prints its figures, and requires every check to pass: a linearizable history, no
 * lost write, equal disks, and proof that each fault took effect.
 *
 * @param gates upper limits on figures such as downtime. They apply only in the simulator, because
 * one stall of a real machine would fail them. Faultline's CI bounds the median of real failovers,
 * in suites/e2e/failover/recovery-time.test.ts
 */
export async function finish(
  t: Test,
  cluster: Cluster,
  gates: Gates,
  state: "redundant" | "served" = "redundant",
): Promise<Verdict> {
  const result = await cluster.finish(state);
  t.comment(`${BED} ${result.scenario}: ${figuresOf(result)}`);
  assertGates(result, BED === "sim" ? gates : {});
  t.equal(result.lost.acknowledged, result.lost.givenUp ?? 0, "only writes given up are lost");
  return result;
}

function figuresOf({ recovery, lost, divergence }: Verdict): string {
  const downtimeMs = Math.max(...recovery.map(({ measuredMs }) => measuredMs ?? Infinity));
  return [
    `downtime ${downtimeMs.toFixed(0)} ms`,
    `lost writes ${lost.acknowledged}`,
    ...(lost.givenUp === undefined ? [] : [`${lost.givenUp} of them given up`]),
    `divergent blocks ${divergence.peakBlocks} at the peak, ${divergence.endBlocks} at the end, ${divergence.silentBlocks} undetected`,
  ].join("; ");
}

/** The copies drifted apart while one host ran standalone, and the resync made them equal again. */
export function assertResynced(t: Test, { divergence }: Verdict): void {
  t.ok((divergence.peakBlocks ?? 0) > 0, "the copies differed");
  t.ok((divergence.peakWrites ?? 0) > 0, "one host held acknowledged writes alone");
  t.equal(divergence.endBlocks, 0, "the divergence returned to zero");
}

/** The hosts that run the VM and accept input. */
export function serving(cluster: Cluster): readonly string[] {
  return cluster.hosts().flatMap(({ host, runs, suspended }) => (runs && !suspended ? host : []));
}

/**
 * Waits until a host other than the fault's target serves, and the fault is proven to have acted.
 */
export function takeoverFrom(cluster: Cluster, failure: Injected): Promise<void> {
  const isServedElsewhere = () => serving(cluster).some((host) => host !== failure.target);
  return cluster.waitFor(() => isServedElsewhere() && failure.proof().hasBitten);
}

/** How often the VM has booted since this fault. */
export function bootsSince(cluster: Cluster, { at }: { at: number }): number {
  const boots = cluster
    .events()
    .filter((event) => event.what === "vm" && event.state === "booting");
  return boots.filter((boot) => boot.at >= at).length;
}

/** Takeovers of PostgreSQL by stage, and the hosts' memory, with a small and a large volume. */
import { statSync } from "node:fs";
import { join } from "node:path";
import type { Cluster } from "../../../chaos/index.ts";
import { median } from "../../../harness/check/shared/stats.ts";
import type { Recovery } from "../../../harness/record/types.ts";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { clientTool } from "../../support/plain-postgres.ts";
import type { Bench } from "./bench.ts";
import { pidOf, residentMib } from "./memory.ts";
import { type Side, withBuild } from "./mirror/builds.ts";
import { RECOVERED_WITHIN } from "./native.ts";
import { fact, type Row } from "./row.ts";

const MB = 1_000_000;
const MB_PER_MIB = 2 ** 20 / MB;
const HOST_MB_MAX = 250;
const RATIO_MAX = 1.3;
const STAGES = {
  detectMs: "detect",
  arbitrateMs: "arbitrate",
  loadMs: "open disk",
  mountMs: "mount",
  recoverMs: "application recovery",
  serveMs: "serve",
} as const;
/** The probe writes in all three. */
const LOADS = ["after the bulk load", "idle", "under pgbench"] as const;

type Load = (typeof LOADS)[number];

interface Sized {
  readonly memory: readonly Row[];
  readonly takeovers: (load: Load) => readonly Recovery[];
}

interface Sizes {
  readonly small: Sized;
  readonly large: Sized;
}

export async function nativeSizes(bench: Bench): Promise<readonly Row[]> {
  const current = await atBothSizes(bench);
  const control = await atBothSizes(bench);
  return [
    ...current.small.memory,
    ...current.large.memory,
    ...LOADS.flatMap((load) => {
      const { ratio, text } = compareSizes(current, load);
      const goal = { target: `≤ ${RATIO_MAX} ×`, isMet: ratio <= RATIO_MAX };
      return [
        stagesRow(`Takeover ${load}, 100 MB`, current.small.takeovers(load)),
        stagesRow("… 4 GB", current.large.takeovers(load)),
        fact("… 4 GB against 100 MB, without the application's recovery", text, goal),
        fact("… that ratio on two more clusters, as a control", compareSizes(control, load).text),
      ];
    }),
  ];
}

/** One cluster runs at a time, with the default timeouts. Several probes would fill two cores. */
async function atBothSizes(bench: Bench): Promise<Sizes> {
  const small = await withBuild(packageRoot(), "postgres", (side) => atSize(bench, side, 100), {});
  const large = await withBuild(
    packageRoot(),
    "postgres",
    (side) => atSize(bench, side, 4_000),
    {},
  );
  return { small, large };
}

function medianOf(takeovers: readonly Recovery[], msOf: (one: Recovery) => number): number {
  return median(takeovers.map(msOf)) ?? Number.NaN;
}

function ownMsOf(takeovers: readonly Recovery[]): number {
  return medianOf(
    takeovers,
    ({ measuredMs, stages }) => (measuredMs ?? Number.NaN) - (stages.recoverMs ?? Number.NaN),
  );
}

function stagesRow(what: string, takeovers: readonly Recovery[]): Row {
  const parts = (Object.keys(STAGES) as (keyof typeof STAGES)[]).map((stage) => {
    const ms = medianOf(takeovers, ({ stages }) => stages[stage] ?? Number.NaN);
    return `${STAGES[stage]} ${ms.toFixed(0)}`;
  });
  return fact(what, `${parts.join(", ")} ms; n = ${takeovers.length}`);
}

function compareSizes({ small, large }: Sizes, load: Load): { ratio: number; text: string } {
  const smallMs = ownMsOf(small.takeovers(load));
  const largeMs = ownMsOf(large.takeovers(load));
  const ratio = largeMs / smallMs;
  const text = `${ratio.toFixed(2)} × (${largeMs.toFixed(0)} and ${smallMs.toFixed(0)} ms)`;
  return { ratio, text };
}

/** Breaks and repairs the active host's disk, which that host then reloads under the guest. */
async function repairDisk(cluster: Cluster, residentMb: () => number): Promise<Row> {
  const from = cluster.events().length;
  let peak = 0;
  const sampler = setInterval(() => {
    peak = Math.max(peak, residentMb());
  }, 100).unref();
  const fault = await cluster.inject({ fault: "break-disk", on: "a" });
  await cluster.run(2_000);
  await fault.heal();
  await cluster.waitFor("redundant", RECOVERED_WITHIN);
  clearInterval(sampler);
  const boots = cluster
    .events()
    .slice(from)
    .filter(({ state }) => state === "booting").length;
  const goal = {
    target: `≤ ${HOST_MB_MAX} MB, 0 boots`,
    isMet: peak <= HOST_MB_MAX && boots === 0,
  };
  return fact(
    "… peak while its disk fails and is repaired",
    `${peak.toFixed(0)} MB; ${boots} boots`,
    goal,
  );
}

/** Kills the active host, and restarts it once its peer has served for two seconds. */
async function takeOver(cluster: Cluster): Promise<void> {
  const fault = await cluster.inject({ fault: "restart-host", on: "active" });
  await cluster.waitFor("served", RECOVERED_WITHIN);
  await cluster.run(2_000);
  await fault.heal();
  await cluster.waitFor("redundant", RECOVERED_WITHIN);
}

/** Fills the volume until `megabytes` of it are written, then kills the active host repeatedly. */
async function atSize(bench: Bench, { cluster, at: vm }: Side, megabytes: number): Promise<Sized> {
  const written = (): number => (statSync(join(cluster.folder, "disks/a.disk")).blocks * 512) / MB;
  const resident = (host: string): number =>
    (residentMib(pidOf(host, cluster.events())) ?? Number.NaN) * MB_PER_MIB;
  const sql = (text: string): Promise<string> => clientTool("psql", vm, ["-c", text]);
  await clientTool("pgbench", vm, ["-i", "-s", "1"]);
  await sql("CREATE TABLE filler (v text)");
  // Each statement adds 10 MB. The server writes them out in its own time.
  while (written() < megabytes) {
    bench.say(`native-size: ${written().toFixed(0)} of ${megabytes} MB`);
    await sql(
      "INSERT INTO filler SELECT repeat(md5(n::text), 30) FROM generate_series(1, 10000) n",
    );
  }
  await cluster.load("probe");
  const size = `${written().toFixed(0)} MB written`;
  const before = resident("a");
  const repair = await repairDisk(cluster, () => Math.max(resident("a"), resident("b")));
  await takeOver(cluster);
  const after = resident("b");
  const loads: Load[] = ["after the bulk load"];
  for (let round = 0; round < bench.count(3, 9); round += 1) {
    await cluster.run(2_000);
    await takeOver(cluster);
    loads.push("idle");
  }
  for (let round = 0; round < bench.count(3, 9); round += 1) {
    // The takeover ends it.
    const busy = clientTool("pgbench", vm, "-n -c 8 -j 2 -T 60".split(" ")).catch(() => "");
    await cluster.run(4_000);
    await Promise.all([takeOver(cluster), busy]);
    loads.push("under pgbench");
  }
  const { recovery, lost } = await cluster.finish("served");
  const takeovers = recovery.filter(({ fault }) => fault === "restart-host");
  return {
    memory: [
      fact(
        `Host memory, ${size}`,
        `${before.toFixed(0)} MB on the active host, ${after.toFixed(0)} MB after a takeover`,
        { target: `≤ ${HOST_MB_MAX} MB`, isMet: Math.max(before, after) <= HOST_MB_MAX },
      ),
      repair,
      fact("… lost writes", `${lost.acknowledged}`, {
        target: "0",
        isMet: lost.acknowledged === 0,
      }),
    ],
    takeovers: (load) => takeovers.filter((_, index) => loads[index] === load),
  };
}

/**
 * Benchmarks PostgreSQL and Redis as native guests: ordinary programs that the active host runs on
 * the mirrored disk. Needs root, pgbench, psql and the mount tools.
 */
import { statSync } from "node:fs";
import { join } from "node:path";
import { type Cluster, type ClusterOptions, startCluster } from "../../../chaos/index.ts";
import type { Curve } from "../../../reports/limits/curves.ts";
import { clientTool, withPlainPostgres } from "../../support/plain-postgres.ts";
import type { Bench } from "./bench.ts";
import { interruptionRows } from "./interruption.ts";
import { pidOf, residentMib } from "./memory.ts";
import { fact, figure, type Row } from "./row.ts";
import { resultOf, withRecords } from "./scenario-batch.ts";

/** Flushes per commit, and the tolerance. */
const SLOPES = { postgres: [1, 0.15], redis: [2, 0.3] } as const;
const RECOVERED_WITHIN = "120s";
const MB = 1_000_000;
const MB_PER_MIB = 2 ** 20 / MB;
const HOST_MB_MAX = 250;

export async function native(bench: Bench): Promise<readonly Row[]> {
  return [...(await slopes(bench)), ...(await throughput(bench))];
}

export async function nativeSizes(bench: Bench): Promise<readonly Row[]> {
  const [small, large] = [await atSize(bench, 100), await atSize(bench, 4_000)];
  const ratio = large.ownMs / small.ownMs;
  const own = `${ratio.toFixed(2)} × (${large.ownMs.toFixed(0)} and ${small.ownMs.toFixed(0)} ms)`;
  const goal = { target: "≤ 1.3 ×", isMet: ratio <= 1.3 };
  const name = "Downtime without the application's recovery, 4 GB against 100 MB";
  return [...small.rows, ...large.rows, fact(name, own, goal)];
}

function withPostgres<Value>(
  options: ClusterOptions,
  use: (cluster: Cluster, vm: Cluster["clients"][number]) => Promise<Value>,
): Promise<Value> {
  return withRecords(async (out) => {
    const cluster = await startCluster({ guest: "postgres", seed: 1, out, ...options });
    const [vm] = cluster.clients;
    try {
      if (vm === undefined) throw new Error("the VM has no address");
      return await use(cluster, vm);
    } finally {
      await cluster.close();
    }
  });
}

export function nativeKills(bench: Bench): Promise<readonly Row[]> {
  const count = bench.count(5, 50);
  return withPostgres({}, async (cluster) => {
    await cluster.load("bank");
    for (let kill = 1; kill <= count; kill += 1) {
      bench.say(`native: kill ${kill} of ${count}`);
      await cluster.run(1_000);
      const fault = await cluster.inject({ fault: "restart-host", on: "active" });
      await cluster.waitFor("served", RECOVERED_WITHIN);
      await cluster.run(1_000);
      await fault.heal();
      await cluster.waitFor("redundant", RECOVERED_WITHIN);
    }
    const { checks, lost, recovery } = await cluster.finish();
    const wanted = ["durability", "bank", "file-system", "divergence-at-end"];
    const passed = checks.filter(({ verdict }) => verdict === "pass").map(({ name }) => name);
    const problems = checks.filter(({ verdict }) => verdict !== "pass");
    const found = [
      `${lost.acknowledged} lost; ${passed.length} of ${checks.length} checks passed`,
      ...problems.map(({ name, why }) => `${name}: ${why}`),
    ];
    const isMet =
      wanted.every((name) => passed.includes(name)) &&
      problems.every(({ verdict }) => verdict !== "fail");
    return [
      fact(`${count} kills of the active host under \`bank\``, found.join("; "), {
        target: "0 lost, right totals, clean file systems",
        isMet,
      }),
      ...interruptionRows("PostgreSQL", recovery, []),
    ];
  });
}

async function slopes(bench: Bench): Promise<readonly Row[]> {
  const rows: Row[] = [];
  for (const [guest, [wanted, within]] of Object.entries(SLOPES)) {
    // An overloaded point is left out, and a slope needs two. In a shorter phase, two late timers
    // would make a point overloaded.
    const size = `--points ${bench.count(3, 5)} --samples 500`;
    const words = `limits --guest ${guest} --rtt 0..20ms ${size}`;
    bench.say(words);
    const { curves } = (await resultOf(words)) as { curves: readonly Curve[] };
    const slope = curves[0]?.fit?.slope;
    if (slope === undefined) throw new Error(`${words} left fewer than two usable points`);
    const goal = { target: `${wanted} ± ${within}`, isMet: Math.abs(slope - wanted) <= within };
    rows.push(fact(`\`${guest}\`: commit p50 against round trip, slope`, slope.toFixed(2), goal));
  }
  return rows;
}

/** One cluster is protected and unprotected in turns, so both sides have the same data. */
function throughput(bench: Bench): Promise<readonly Row[]> {
  const [seconds, scale] = [bench.count(5, 15), 8];
  const tps = async (at: Parameters<typeof clientTool>[1]): Promise<number> => {
    const text = await clientTool("pgbench", at, `-n -c 8 -j 2 -T ${seconds}`.split(" "));
    return Number(/^tps = ([\d.]+)/m.exec(text)?.[1]);
  };
  return withPostgres({}, (cluster, vm) =>
    withPlainPostgres(async (plain) => {
      for (const at of [vm, plain]) await clientTool("pgbench", at, ["-i", "-s", String(scale)]);
      const rounds: { mirrored: number; alone: number; plain: number }[] = [];
      for (let round = 1; round <= bench.count(4, 8); round += 1) {
        bench.say(`native: pgbench, round ${round}`);
        const mirrored = await tps(vm);
        await operate(cluster, { operator: "unprotect", on: "active" });
        rounds.push({ mirrored, alone: await tps(vm), plain: await tps(plain) });
        await operate(cluster, { operator: "protect", on: "active", level: 2 });
        await cluster.waitFor("redundant", RECOVERED_WITHIN);
      }
      const ratio = (side: "alone" | "plain"): number[] =>
        rounds.map((round) => round.mirrored / round[side]);
      const options = { unit: "×", decimals: 2 };
      return [
        figure(
          `pgbench, 8 clients, scale ${scale}, protected`,
          rounds.map(({ mirrored }) => mirrored),
          { unit: "tps" },
        ),
        figure("… against unprotected", ratio("alone"), {
          ...options,
          bounds: [{ of: "p50", atLeast: 0.9 }],
        }),
        figure("… against a plain disk", ratio("plain"), {
          ...options,
          bounds: [{ of: "p50", atLeast: 0.3 }],
        }),
      ];
    }),
  );
}

async function operate(
  cluster: Cluster,
  command: Parameters<Cluster["operate"]>[0],
): Promise<void> {
  const { hasBitten, why } = await cluster.operate(command);
  if (!hasBitten) throw new Error(`${command.operator}: ${why}`);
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

/** Fills the volume until `megabytes` of it are written, then kills the active host. */
function atSize(bench: Bench, megabytes: number): Promise<{ rows: readonly Row[]; ownMs: number }> {
  return withPostgres({}, async (cluster, vm) => {
    const written = (): number =>
      (statSync(join(cluster.folder, "disks/a.disk")).blocks * 512) / MB;
    const resident = (host: string): number =>
      (residentMib(pidOf(host, cluster.events())) ?? Number.NaN) * MB_PER_MIB;
    const sql = (text: string): Promise<string> => clientTool("psql", vm, ["-c", text]);
    await sql("CREATE TABLE filler (v text)");
    // Each statement adds 10 MB. The server writes them out in its own time.
    while (written() < megabytes) {
      bench.say(`native-size: ${written().toFixed(0)} of ${megabytes} MB`);
      await sql(
        "INSERT INTO filler SELECT repeat(md5(n::text), 30) FROM generate_series(1, 10000) n",
      );
    }
    await cluster.load("probe");
    const [data, before] = [written(), resident("a")];
    const repair = await repairDisk(cluster, () => Math.max(resident("a"), resident("b")));
    await cluster.inject({ fault: "kill-host", on: "a" });
    await cluster.waitFor("served", RECOVERED_WITHIN);
    await cluster.run(2_000);
    const after = resident("b");
    const { recovery, lost } = await cluster.finish("served");
    const size = `${data.toFixed(0)} MB written`;
    const { measuredMs = null, stages } = recovery.at(-1) ?? {};
    const rows = [
      fact(
        `Host memory, ${size}`,
        `${before.toFixed(0)} MB on the active host, ${after.toFixed(0)} MB after a takeover`,
        {
          target: `≤ ${HOST_MB_MAX} MB`,
          isMet: Math.max(before, after) <= HOST_MB_MAX,
        },
      ),
      repair,
      fact("… lost writes", `${lost.acknowledged}`, {
        target: "0",
        isMet: lost.acknowledged === 0,
      }),
      ...interruptionRows(size, recovery.slice(-1), []),
    ];
    return { rows, ownMs: (measuredMs ?? Number.NaN) - (stages?.recoverMs ?? Number.NaN) };
  });
}

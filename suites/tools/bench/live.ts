/** What it costs to leave `faultline up` running: idle CPU, and memory and files over many events. */

import { once } from "node:events";
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { ClusterClient } from "../../../chaos/uses/cluster/client.ts";
import { pause } from "../../../harness/bed/process/deadline.ts";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { sum } from "../../../reports/model/lists.ts";
import { waitFor } from "../../support/command.ts";
import { needsMount } from "../../support/native.ts";
import { needs } from "../../support/servers.ts";
import type { Bench } from "./bench.ts";
import { RELEASED, releasedRoot } from "./released-build.ts";
import { fact, figure, type Row } from "./row.ts";
import { withRecords } from "./scenario-batch.ts";

const IDLE = { warmUpMs: 4_000, windowMs: 3_000 };
/** The most idle CPU of each command, against the last release. */
const RATIOS_MAX = { up: 1.1, "up --console": 1.1, "up --guest postgres": 1.15 };
const DAYS = 10;
/** Besides one host crash. The commands are far above a usual day's, so that the logs rotate. */
const DAY = { linkFaults: 20, commands: 2_500 };
const COMMANDS_AT_ONCE = 10;
const GROWTH_MAX = 1.05;
/** Two parts of 1 MiB, and what is written between two checks. */
const LOG_MIB_MAX = 2.5;
const MIB = 2 ** 20;
/** Makes `up` answer a message with the size of its heap after a collection. */
const HEAP_PROBE =
  "data:text/javascript,process.on('message',()=>{gc();process.send(process.memoryUsage().heapUsed)});process.channel.unref()";

interface Live {
  readonly client: ClusterClient;
  /** `up` and its descendants. */
  pids(): Promise<readonly string[]>;
  heapBytes(): Promise<number>;
}

export async function live(bench: Bench): Promise<readonly Row[]> {
  const rows: Row[] = [];
  const canRunPostgres = !needsMount().skip && !needs("postgres").skip;
  for (const command of Object.keys(RATIOS_MAX) as (keyof typeof RATIOS_MAX)[]) {
    if (canRunPostgres || !command.includes("postgres")) rows.push(await idleRow(bench, command));
    else bench.say(`live: \`${command}\` needs PostgreSQL and the mount tools`);
  }
  return [...rows, ...(await withLive(packageRoot(), ["up"], (own) => growth(bench, own)))];
}

async function idleRow(bench: Bench, command: keyof typeof RATIOS_MAX): Promise<Row> {
  const words = command.split(" ");
  return withLive(await releasedRoot(bench.say), words, (old) =>
    withLive(packageRoot(), words, (own) => idleCpu(bench, command, old, own)),
  );
}

async function withDescendants(pids: readonly string[]): Promise<readonly string[]> {
  if (pids.length === 0) return [];
  const { stdout } = await execa("pgrep", ["-P", pids.join()], { lines: true, reject: false });
  return [...pids, ...(await withDescendants(stdout))];
}

function withLive<Result>(
  root: string,
  words: readonly string[],
  use: (cluster: Live) => Promise<Result>,
): Promise<Result> {
  return withRecords(async (out) => {
    const program = ["--expose-gc", "--import", HEAP_PROBE, join(root, "harness/cli/bin.js")];
    const up = execa(process.execPath, [...program, ...words, "--out", out], {
      ipc: true,
      reject: false,
    });
    try {
      const ended = up.then(({ stderr }) => Promise.reject(new Error(stderr)));
      await Promise.race([once(up.stdout, "data"), ended]);
      const pid = String(up.pid);
      return await use({
        client: new ClusterClient(out),
        pids: () => withDescendants([pid]),
        heapBytes: async () =>
          Number((await Promise.all([up.getOneMessage(), up.sendMessage("heap")]))[0]),
      });
    } finally {
      up.kill("SIGINT");
      await up;
    }
  });
}

/** Both clusters idle at the same time, so that the machine's noise hits both. */
async function idleCpu(
  bench: Bench,
  command: keyof typeof RATIOS_MAX,
  old: Live,
  own: Live,
): Promise<Row> {
  await pause(IDLE.warmUpMs);
  const ratios: number[] = [];
  const percents: number[] = [];
  while (ratios.length < bench.count(3, 20)) {
    const [before, now] = await Promise.all([percentOfCore(old), percentOfCore(own)]);
    ratios.push(now / before);
    percents.push(now);
  }
  return figure(`Idle CPU of \`${command}\` against ${RELEASED}`, ratios, {
    unit: "×",
    decimals: 2,
    bounds: [{ of: "p50", atMost: RATIOS_MAX[command] }],
    note: `${Math.round(sum(percents) / percents.length)} % of a core`,
  });
}

async function percentOfCore(cluster: Live): Promise<number> {
  const before = await cpuUsByPid(cluster);
  await pause(IDLE.windowMs);
  const used = [...(await cpuUsByPid(cluster))].map(([pid, us]) => us - (before.get(pid) ?? 0));
  return (100 * sum(used)) / (1_000 * IDLE.windowMs);
}

/** PostgreSQL's processes come and go. */
async function cpuUsByPid(cluster: Live): Promise<ReadonlyMap<string, number>> {
  const pids = (await cluster.pids()).filter((pid) => existsSync(`/proc/${pid}`));
  return new Map(pids.map((pid) => [pid, cpuUsOf(Number(pid))]));
}

/** Host a stays up throughout, so that its memory can grow. */
async function runDay({ client }: Live): Promise<void> {
  const delay = { fault: "delay-link", on: "a>b/mgmt", latencyMs: 1 };
  for (let count = 0; count < DAY.linkFaults; count += 1) {
    const { id } = await client.ask("fault", { fields: delay, forMs: null });
    await client.ask("heal", { id });
  }
  await client.ask("fault", { fields: { fault: "restart-host", on: "b" }, forMs: 200 });
  const command = () => client.ask("operator", { host: "a", fields: { operator: "undrain" } });
  for (let count = 0; count < DAY.commands; count += COMMANDS_AT_ONCE)
    await Promise.all(Array.from({ length: COMMANDS_AT_ONCE }, command));
  await waitFor(async () => (await client.ask("status", {})).vms?.[0]?.redundant);
}

async function growth(bench: Bench, cluster: Live): Promise<readonly Row[]> {
  const { runDir } = cluster.client.file;
  const heaps: number[] = [];
  const residents: number[] = [];
  const descriptors: number[] = [];
  const files: number[] = [];
  for (let day = 1; day <= bench.count(DAYS, 5 * DAYS); day += 1) {
    await runDay(cluster);
    const pids = await cluster.pids();
    heaps.push((await cluster.heapBytes()) / MIB);
    residents.push(sum(pids.map(residentMiBOf)));
    descriptors.push(sum(pids.map((pid) => readdirSync(`/proc/${pid}/fd`).length)));
    files.push(largestLogMiB(runDir));
    bench.say(`live: round ${day}`);
  }
  return [
    levelsOff("Heap of `up` by round, MiB", heaps, 1),
    levelsOff("Memory of all processes by round, MiB", residents, 0),
    levelsOff("Open files by round", descriptors, 0),
    fact(
      "Largest log with its older part by round, MiB",
      files.map((size) => size.toFixed(1)).join(", "),
      {
        target: `shrinks in some round, and stays under ${LOG_MIB_MAX}`,
        isMet:
          Math.max(...files) < LOG_MIB_MAX &&
          files.some((size, day) => size < (files[day - 1] ?? 0)),
      },
    ),
  ];
}

function largestLogMiB(runDir: string): number {
  const sizeOf = (name: string): number =>
    statSync(join(runDir, name), { throwIfNoEntry: false })?.size ?? 0;
  return Math.max(...readdirSync(runDir).map((name) => sizeOf(name) + sizeOf(`${name}.1`))) / MIB;
}

function residentMiBOf(pid: string): number {
  return Number(/RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]) / 1_024;
}

/** Collection and compaction make a sawtooth, so peaks are compared. */
function levelsOff(what: string, values: readonly number[], decimals: number): Row {
  const cut = values.length / 2;
  const ratio = Math.max(...values.slice(cut)) / Math.max(...values.slice(0, cut));
  return fact(what, values.map((value) => value.toFixed(decimals)).join(", "), {
    target: `the second half peaks at most ${GROWTH_MAX} × as high as the first`,
    isMet: ratio <= GROWTH_MAX,
    by: `${ratio.toFixed(2)} ×`,
  });
}

/** `schedstat` counts nanoseconds, where `stat` has only ticks of 10 ms. */
function cpuUsOf(pid: number): number {
  const times = readdirSync(`/proc/${pid}/task`).map((thread) =>
    Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8"), 10),
  );
  return times.reduce((sum, time) => sum + time, 0) / 1_000;
}

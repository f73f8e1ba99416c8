/** A cluster from `faultline up` with its defaults, left running on a machine that is in use. */
import { spawn } from "node:child_process";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { ClusterClient } from "../../../chaos/live/client.ts";
import { pause } from "../../../harness/bed/process/deadline.ts";
import { readEvents } from "../../../harness/record/reader.ts";
import { RUN_FILES } from "../../../harness/record/run-folder.ts";
import { faultline } from "../../support/command.ts";
import { askGuest } from "../../support/guest.ts";
import type { Bench } from "./bench.ts";
import { residentMib } from "./memory.ts";
import { fact, type Row } from "./row.ts";
import { withRecords } from "./scenario-batch.ts";

const MINUTE_MS = 60_000;
const FLAT_MINUTES = 15;
const BUSY_MINUTES = 5;
const WRITES_PER_S = 14;
const KEYS = 100;
const MEMORY_GROWTH_MAX = 1.1;
const DISK_GROWTH_MAX_MIB = 4;

/** An idle cluster and a loaded one run side by side. */
export async function liveUse(bench: Bench): Promise<readonly Row[]> {
  const rows = await Promise.all([
    withUp((cluster) => watchUse("idle", cluster, bench)),
    withUp((cluster) =>
      underLoad(cluster, () => watchUse(`${WRITES_PER_S} writes/s`, cluster, bench)),
    ),
  ]);
  return rows.flat();
}

export function liveBusy(bench: Bench): Promise<readonly Row[]> {
  const count = Number(process.env["FAULTLINE_BENCH_SPINNERS"] ?? 2 * availableParallelism());
  // Each ends by itself, should this process be killed.
  const spin = `for (const end = Date.now() + ${BUSY_MINUTES * MINUTE_MS}; Date.now() < end; );`;
  return withUp(async (cluster) => {
    bench.say(`live-busy: ${count} spinning processes for ${BUSY_MINUTES} minutes`);
    const { now: from } = await cluster.ask("status", {});
    // In sessions of their own, like other programs: the scheduler shares the cores by session.
    const spinners = Array.from({ length: count }, () =>
      spawn(process.execPath, ["-e", spin], { stdio: "ignore", detached: true }),
    );
    const load = await underLoad(cluster, () => pause(BUSY_MINUTES * MINUTE_MS).then(() => []));
    for (const spinner of spinners) spinner.kill();
    const { lines } = readEvents(join(cluster.file.runDir, RUN_FILES.events));
    const events = lines.filter(({ at }) => at > from);
    const moves = events.filter(
      ({ what, state, right }) =>
        (what === "vm" && state === "booting") ||
        (what === "lockstep" && state === "took") ||
        (what === "page" && right === "sole"),
    ).length;
    const stalls = events.filter(({ code }) => code === "watcher-starved").length;
    return [
      fact(
        `boots, moves and standalone hosts in ${BUSY_MINUTES} minutes beside ${count} spinning processes`,
        `${moves}; ${stalls} stalls were reported`,
        { target: "0", isMet: moves === 0 },
      ),
      ...load,
    ];
  });
}

function withUp(use: (cluster: ClusterClient) => Promise<readonly Row[]>): Promise<readonly Row[]> {
  return withRecords(async (cwd) => {
    const up = faultline("up", cwd);
    try {
      await up.prints(/is up/);
      return await use(new ClusterClient(join(cwd, ".faultline")));
    } finally {
      await up.stop();
    }
  });
}

/** Opens a connection for each write, as a shell loop around redis-cli does. */
async function underLoad(
  { file }: ClusterClient,
  watch: () => Promise<readonly Row[]>,
): Promise<readonly Row[]> {
  const [target = { address: "", port: 0 }] = file.clients;
  const counts = { sent: 0, acknowledged: 0 };
  const timer = setInterval(() => {
    counts.sent += 1;
    void askGuest(target, "SET", `key${counts.sent % KEYS}`, String(counts.sent)).then(
      (reply) => {
        if (reply === "OK") counts.acknowledged += 1;
      },
      () => undefined,
    );
  }, 1_000 / WRITES_PER_S);
  const rows = await watch().finally(() => clearInterval(timer));
  const { sent, acknowledged } = counts;
  const aim = { target: "≥ 99 %", isMet: acknowledged >= 0.99 * sent };
  return [...rows, fact("writes acknowledged meanwhile", `${acknowledged} of ${sent}`, aim)];
}

/** Compares the end with the state after a third of the time, when the heaps have warmed up. */
async function watchUse(name: string, { file }: ClusterClient, { say }: Bench): Promise<Row[]> {
  const samples: { memory: number; disk: number }[] = [];
  while (samples.length < FLAT_MINUTES) {
    await pause(MINUTE_MS);
    const sample = { memory: treeMib(file.pid), disk: folderMib(file.runDir) };
    samples.push(sample);
    say(
      `live, ${name}: ${sample.memory.toFixed(0)} MiB of memory, ${sample.disk.toFixed(1)} on disk`,
    );
  }
  const ends = (of: "memory" | "disk"): readonly [number, number] => [
    samples[FLAT_MINUTES / 3 - 1]?.[of] ?? Number.NaN,
    samples.at(-1)?.[of] ?? Number.NaN,
  ];
  const [memory, disk] = [ends("memory"), ends("disk")];
  const text = (values: readonly number[]): string =>
    values.map((mib) => `${mib.toFixed(1)} MiB`).join(", then ");
  const when = `after ${FLAT_MINUTES / 3} and ${FLAT_MINUTES} minutes`;
  return [
    fact(`${name}: resident memory of all processes ${when}`, text(memory), {
      target: `≤ ${MEMORY_GROWTH_MAX} ×`,
      isMet: memory[1] <= MEMORY_GROWTH_MAX * memory[0],
    }),
    fact(`${name}: run folder with disks ${when}`, text(disk), {
      target: `≤ ${DISK_GROWTH_MAX_MIB} MiB more`,
      isMet: disk[1] - disk[0] <= DISK_GROWTH_MAX_MIB,
    }),
  ];
}

function treeMib(root: number): number {
  const parentOf = (pid: string): number => {
    try {
      return Number(/^PPid:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]);
    } catch {
      // It has exited since it was listed.
      return 0;
    }
  };
  const pids = readdirSync("/proc").filter((name) => /^\d+$/.test(name));
  const parents = pids.map((pid) => [Number(pid), parentOf(pid)] as const);
  const sum = (pid: number): number =>
    parents.reduce(
      (total, [child, parent]) => total + (parent === pid ? sum(child) : 0),
      residentMib(pid) ?? 0,
    );
  return sum(root);
}

function folderMib(folder: string): number {
  const blocks = readdirSync(folder, { recursive: true, encoding: "utf8" }).map(
    (name) => statSync(join(folder, name), { throwIfNoEntry: false })?.blocks ?? 0,
  );
  return blocks.reduce((sum, count) => sum + count, 0) / 2_048;
}

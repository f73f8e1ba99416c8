/**
 * Bulk writes, uncached reads and commits on the mirrored volume, against the last release. For a
 * commit it also accounts for each host's time: on a core, and ready but waiting for one.
 */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Bench } from "../bench.ts";
import { pidOf, residentMib } from "../memory.ts";
import { RELEASED } from "../released-build.ts";
import { type Bound, figure, type Row } from "../row.ts";
import { withRecords } from "../scenario-batch.ts";
import { type Side, withBothBuilds } from "./builds.ts";

const BULK_MIB = 96;
const READS = 3_000;
const COMMITS = 400;
const JOBS = {
  bulk: `yes | dd of=bulk bs=1M count=${BULK_MIB} iflag=fullblock conv=notrunc,fsync`,
  read: `dd if=bulk of=/dev/null bs=8k count=${READS} iflag=direct`,
  commit: `yes n | dd of=bulk bs=8k count=${COMMITS} iflag=fullblock oflag=dsync conv=notrunc`,
} as const;
const SERVER = `const jobs = new Map(${JSON.stringify(Object.entries(JOBS))});
require("node:http").createServer((request, response) => {
  require("node:child_process").execSync(jobs.get(request.url.slice(1)) ?? "true", { stdio: "ignore" });
  response.setHeader("connection", "close").end();
}).listen(Number(process.argv[2]), process.argv[1]);`;
const GUEST = `export default { name: "jobs", port: 8080, connect() {},
  command: ({ address, port }) => [process.execPath, "-e", ${JSON.stringify(SERVER)}, address, String(port)] };`;

/** Of all threads of a process. */
interface Usage {
  readonly cpuMs: number;
  readonly queuedMs: number;
  /** How often a thread was put on a core. */
  readonly wakeUps: number;
}

interface Sample {
  readonly ms: number;
  readonly active: Usage;
  readonly standby: Usage;
  readonly memoryMib: number;
}

type Round = readonly [current: Sample, released: Sample];

export function mirrorVolume(bench: Bench): Promise<readonly Row[]> {
  return withRecords((folder) => {
    const guest = join(folder, "jobs.mjs");
    writeFileSync(guest, GUEST);
    return withBothBuilds(bench, guest, async (current, released) => {
      const roundsOf = async (job: keyof typeof JOBS): Promise<readonly Round[]> => {
        bench.say(`mirror-volume: ${job}`);
        const rounds: Round[] = [];
        while (rounds.length <= bench.count(5, 15))
          rounds.push([await sample(current, job), await sample(released, job)]);
        // The first round warms the compiler.
        return rounds.slice(1);
      };
      return rowsOf(await roundsOf("bulk"), await roundsOf("read"), await roundsOf("commit"));
    });
  });
}

function rowsOf(
  bulk: readonly Round[],
  reads: readonly Round[],
  commits: readonly Round[],
): readonly Row[] {
  type Measure = (sample: Sample) => number;
  const own = (what: string, rounds: readonly Round[], measure: Measure, unit: string): Row =>
    figure(
      what,
      rounds.map(([current]) => measure(current)),
      { unit, decimals: unit === "ms" ? 2 : 0 },
    );
  const ratio = (
    what: string,
    rounds: readonly Round[],
    measure: Measure,
    bound: Omit<Bound, "of">,
  ): Row =>
    figure(
      `… ${what} against ${RELEASED}`,
      rounds.map(([current, released]) => measure(current) / measure(released)),
      { unit: "×", decimals: 2, bounds: [{ of: "p50", ...bound }] },
    );
  const rate: Measure = ({ ms }) => (BULK_MIB * 2 ** 20) / ms / 1_000;
  return [
    own(`Bulk write of ${BULK_MIB} MiB`, bulk, rate, "MB/s"),
    ratio("rate", bulk, rate, { atLeast: 0.9 }),
    ratio("hosts' CPU", bulk, ({ active, standby }) => active.cpuMs + standby.cpuMs, {
      atMost: 1.1,
    }),
    ratio("hosts' memory", bulk, ({ memoryMib }) => memoryMib, { atMost: 1.1 }),
    own("Uncached read of 8 KiB", reads, ({ ms }) => ms / READS, "ms"),
    ratio("time", reads, ({ ms }) => ms, { atMost: 1.1 }),
    own("Commit of 8 KiB", commits, ({ ms }) => ms / COMMITS, "ms"),
    ratio("time", commits, ({ ms }) => ms, { atMost: 1.1 }),
    ...(["active", "standby"] as const).flatMap((host) => [
      own(`… CPU of the ${host} host`, commits, (each) => each[host].cpuMs / COMMITS, "ms"),
      own("… its wait for a core", commits, (each) => each[host].queuedMs / COMMITS, "ms"),
      own("… its wake-ups", commits, (each) => each[host].wakeUps / COMMITS, ""),
    ]),
  ];
}

async function sample({ cluster, at }: Side, job: keyof typeof JOBS): Promise<Sample> {
  const pids = ["a", "b"].map((host) => pidOf(host, cluster.events()));
  const active = meter(pids[0]);
  const standby = meter(pids[1]);
  const began = performance.now();
  await fetch(`http://${at.address}:${at.port}/${job}`, { signal: AbortSignal.timeout(120_000) });
  const ms = performance.now() - began;
  const memoryMib = pids.reduce<number>((sum, pid) => sum + (residentMib(pid) ?? Number.NaN), 0);
  return { ms, active: active(), standby: standby(), memoryMib };
}

/** Returns the function that reads the usage since this call. */
function meter(pid: number | null | undefined): () => Usage {
  const total = (field: number): number =>
    readdirSync(`/proc/${pid}/task`)
      .map((task) => readFileSync(`/proc/${pid}/task/${task}/schedstat`, "utf8").split(" ")[field])
      .reduce((sum, value) => sum + Number(value), 0);
  const before = [0, 1, 2].map(total);
  const since = (field: number): number => total(field) - (before[field] ?? 0);
  return () => ({ cpuMs: since(0) / 1e6, queuedMs: since(1) / 1e6, wakeUps: since(2) });
}

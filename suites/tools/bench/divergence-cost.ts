/**
 * What recording the divergence curve costs. This build runs beside a copy of itself whose hosts
 * report no checksums, under the same load and at the same time, so that the machine's noise hits
 * both. It counts the CPU time of the harness and of both hosts.
 */

import { once } from "node:events";
import { cpSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { execa } from "execa";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import type { Endpoint } from "../../../node/ports/process-file.ts";
import { sum } from "../../../reports/model/lists.ts";
import type { Bench } from "./bench.ts";
import { figure, type Row } from "./row.ts";
import { withRecords } from "./scenario-batch.ts";

const RATIO_MAX = 1.03;
const WRITES = { warmUp: 6_000, window: 3_000 };
const WINDOWS = 3;
/** The call in node/io/shared/control/control-server.ts that starts the reports. */
const FEED_CALL = "?.feedChecksums?.(";

export function divergenceCost(bench: Bench): Promise<readonly Row[]> {
  return withRecords(async (plainRoot) => {
    copyWithoutCurve(plainRoot);
    const ratios: number[] = [];
    // Two processes of one build differ by a few percent, so the clusters start several times.
    for (let start = 0; start < bench.count(3, 12); start += 1) {
      const found = await withCluster(packageRoot(), (recording) =>
        withCluster(plainRoot, (plain) => compare(bench, recording, plain)),
      );
      ratios.push(...found);
    }
    const bounds = [{ of: "p50", atMost: RATIO_MAX }] as const;
    return [
      figure("CPU time of a write with the curve against without, 8 clients", ratios, {
        unit: "×",
        decimals: 3,
        bounds,
      }),
    ];
  });
}

function copyWithoutCurve(root: string): void {
  const filter = (path: string): boolean =>
    !path.endsWith(".map") && !path.endsWith("/dist/suites");
  for (const name of ["dist", "package.json"])
    cpSync(join(packageRoot(), name), join(root, name), { recursive: true, filter });
  symlinkSync(join(packageRoot(), "node_modules"), join(root, "node_modules"));
  const dist = join(root, "dist");
  for (const name of readdirSync(dist, { recursive: true, encoding: "utf8" })) {
    const text = /\.[cm]?js$/.test(name) ? readFileSync(join(dist, name), "utf8") : "";
    if (text.includes(FEED_CALL))
      writeFileSync(join(dist, name), text.replace(FEED_CALL, "?.absent?.("));
  }
}

interface Started {
  readonly vm: Endpoint;
  /** The harness and the two hosts. */
  readonly pids: readonly number[];
  readonly hasCurve: boolean;
}

/** Each harness needs a process of its own, to have its own CPU time. It runs until stdin ends. */
const HARNESS = `
  const { startCluster } = await import(process.argv[1]);
  const cluster = await startCluster({ seed: 1, failureTimeout: "2s", out: process.argv[2] });
  await cluster.run("300ms");
  const events = cluster.events();
  const hosts = events.filter((it) => it.what === "started" && it.source.startsWith("host "));
  const pids = [process.pid, ...hosts.map((it) => it.pid)];
  const hasCurve = events.some((it) => it.what === "divergence");
  console.log(JSON.stringify({ vm: cluster.clients[0], pids, hasCurve }));
  process.stdin.on("end", () => cluster.close()).resume();`;

function withCluster<Result>(
  root: string,
  use: (cluster: Started) => Promise<Result>,
): Promise<Result> {
  const api = pathToFileURL(join(root, "dist/bin/harness/api.js")).href;
  return withRecords(async (out) => {
    const harness = execa(process.execPath, ["--input-type=module", "-e", HARNESS, api, out], {
      reject: false,
    });
    try {
      const ended = harness.then(({ stderr }) => Promise.reject(new Error(stderr)));
      const line = await Promise.race([once(harness.stdout, "data"), ended]);
      return await use(JSON.parse(String(line)) as Started);
    } finally {
      harness.stdin.end();
      await harness;
    }
  });
}

async function compare(
  bench: Bench,
  recording: Started,
  plain: Started,
): Promise<readonly number[]> {
  if (!recording.hasCurve || plain.hasCurve) throw new Error("only one build may record the curve");
  const both = (writes: number): Promise<[number, number]> =>
    Promise.all([cpuPerWriteUs(recording, writes), cpuPerWriteUs(plain, writes)]);
  await both(WRITES.warmUp);
  const ratios: number[] = [];
  while (ratios.length < WINDOWS) {
    const [withUs, withoutUs] = await both(WRITES.window);
    bench.say(`divergence-cost: ${withUs.toFixed(0)} against ${withoutUs.toFixed(0)} µs`);
    ratios.push(withUs / withoutUs);
  }
  return ratios;
}

async function cpuPerWriteUs({ vm, pids }: Started, writes: number): Promise<number> {
  const flags = `-h ${vm.address} -p ${vm.port} -t set -c 8 -n ${writes} -r 1000 -d 100 -q`;
  const before = sum(pids.map(cpuUsOf));
  await execa("redis-benchmark", flags.split(" "), { timeout: 120_000 });
  return (sum(pids.map(cpuUsOf)) - before) / writes;
}

/** `schedstat` counts nanoseconds, where `stat` has only ticks of 10 ms. */
export function cpuUsOf(pid: number): number {
  const times = readdirSync(`/proc/${pid}/task`).map((thread) =>
    Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8"), 10),
  );
  return sum(times) / 1_000;
}

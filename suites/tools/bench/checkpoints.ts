/** Measures one VM image at Level 3 with two sizes of memory, against the same image at Level 2. */
import { dirname, join } from "node:path";
import type { Cluster, startCluster } from "../../../chaos/index.ts";
import { summarize } from "../../../harness/check/shared/stats.ts";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { longestOf } from "../../../reports/model/figures.ts";
import {
  activeOf,
  connectOnce,
  peakMiBOf,
  REDIS_VM,
  startVm,
  takeOver,
} from "../../support/vm-cluster.ts";
import { buildRedisImage } from "../../support/vm-image.ts";
import type { Bench } from "./bench.ts";
import { releasedRoot } from "./released-build.ts";
import { fact, type Row } from "./row.ts";
import { withRecords } from "./scenario-batch.ts";

type Trial = Readonly<Record<"downtimeMs" | "writeMs" | "pauseMs" | "bytes", number>> & {
  readonly hasPassed: boolean;
};

const SMALL_MB = 256;
const LARGE_MB = 1_024;
const FILLED_MB = 768;
const WRITES = 300;

async function timeWrites(cluster: Cluster): Promise<readonly number[]> {
  const redis = connectOnce(cluster);
  const timesMs: number[] = [];
  try {
    while (timesMs.length < WRITES) {
      const startedAt = performance.now();
      await redis.set("timed", timesMs.length);
      timesMs.push(performance.now() - startedAt);
    }
    return timesMs;
  } finally {
    redis.disconnect();
  }
}

async function crash(image: string, level: 2 | 3, memoryMB: number): Promise<Trial> {
  const cluster = await startVm(image, { level, options: { ...REDIS_VM, memoryMB }, topology: {} });
  try {
    // The first pass is a warm-up, because the VM has only just booted.
    await timeWrites(cluster);
    const writesMs = await timeWrites(cluster);
    await cluster.load("probe");
    await takeOver(cluster, (on) => cluster.inject({ fault: "kill-host", on }));
    const { verdict, recovery, system } = await cluster.finish("served");
    return {
      hasPassed: verdict === "pass",
      downtimeMs: longestOf(recovery)?.measuredMs ?? Number.NaN,
      writeMs: summarize(writesMs).p50 ?? Number.NaN,
      pauseMs: system?.figures?.["checkpointPauseMs"] ?? Number.NaN,
      bytes: system?.figures?.["checkpointBytes"] ?? Number.NaN,
    };
  } finally {
    await cluster.close();
  }
}

/** Hosts hold only the pages that are in use, so Redis first fills most of the VM. */
async function memoryRow(image: string): Promise<Row> {
  const cluster = await startVm(image, { options: { ...REDIS_VM, memoryMB: LARGE_MB } });
  try {
    const redis = connectOnce(cluster);
    await redis.set("filler", "x".repeat(2 ** 20 - 64));
    for (let key = 1; key < FILLED_MB; key += 1) await redis.copy("filler", `filler ${key}`);
    redis.disconnect();
    const peak = Math.round(peakMiBOf(cluster, activeOf(cluster)));
    const limit = 2 * LARGE_MB + 250;
    const what = `Peak memory of the active host and its QEMU, with ${FILLED_MB} MiB of data in 1 GiB`;
    return fact(what, `${peak} MiB`, {
      target: `≤ ${limit} MiB`,
      isMet: peak > 0 && peak <= limit,
    });
  } finally {
    await cluster.close();
  }
}

function median(trials: readonly Trial[], figure: Exclude<keyof Trial, "hasPassed">): number {
  return summarize(trials.map((trial) => trial[figure])).p50 ?? Number.NaN;
}

export function ratioRow(what: string, ms: number, againstMs: number, limit?: number): Row {
  const ratio = ms / againstMs;
  const found = `${ratio.toFixed(2)} × (${ms.toFixed(1)} and ${againstMs.toFixed(1)} ms)`;
  return fact(
    what,
    found,
    limit === undefined ? null : { target: `≤ ${limit} ×`, isMet: ratio <= limit },
  );
}

/** Three VMs take turns. Two of them have this build, and their ratio is the noise. */
async function releaseRows(bench: Bench, image: string): Promise<readonly Row[]> {
  const released = await releasedRoot(bench.say, "bbc9cac5");
  const sides: { readonly cluster: Cluster; readonly timesMs: number[] }[] = [];
  try {
    for (const root of [packageRoot(), packageRoot(), released]) {
      const api = (await import(join(root, "dist/bin/harness/api.js"))) as {
        startCluster: typeof startCluster;
      };
      const cluster = await api.startCluster({
        guest: image,
        level: 3,
        options: REDIS_VM,
        out: dirname(image),
      });
      sides.push({ cluster, timesMs: [] });
      await timeWrites(cluster);
    }
    for (const { cluster, timesMs } of [...sides, ...sides.toReversed()])
      timesMs.push(...(await timeWrites(cluster)));
  } finally {
    for (const { cluster } of sides) await cluster.close();
  }
  const [own = 0, twin = 0, before = 0] = sides.map(
    ({ timesMs }) => summarize(timesMs).p50 ?? Number.NaN,
  );
  return [
    ratioRow("Against the release: write p50 at Level 3", own, before, 0.7),
    ratioRow("Against the release: the control, with two equal builds", own, twin),
  ];
}

export function checkpoints(bench: Bench): Promise<readonly Row[]> {
  return withRecords(async (folder) => {
    const image = join(folder, "redis.qcow2");
    await buildRedisImage(folder, image, "always");
    const mirrored: Trial[] = [];
    const small: Trial[] = [];
    const large: Trial[] = [];
    for (let round = 1; round <= bench.count(1, 5); round += 1) {
      bench.say(`checkpoints: round ${round}`);
      mirrored.push(await crash(image, 2, SMALL_MB));
      small.push(await crash(image, 3, SMALL_MB));
      large.push(await crash(image, 3, LARGE_MB));
    }
    const all = [...mirrored, ...small, ...large];
    const passed = all.filter(({ hasPassed }) => hasPassed).length;
    return [
      ratioRow(
        "Downtime after a crash, Level 3 against Level 2",
        median(small, "downtimeMs"),
        median(mirrored, "downtimeMs"),
        0.1,
      ),
      ratioRow(
        "Write p50, Level 3 against Level 2",
        median(small, "writeMs"),
        median(mirrored, "writeMs"),
      ),
      ratioRow(
        "Mean pause of a checkpoint, 1 GiB against 256 MiB",
        median(large, "pauseMs"),
        median(small, "pauseMs"),
        1.5,
      ),
      fact("Mean size of a checkpoint", `${(median(small, "bytes") / 1_000).toFixed(0)} kB`),
      await memoryRow(image),
      ...(await releaseRows(bench, image)),
      fact("Runs that passed", `${passed} of ${all.length}`, {
        target: "all",
        isMet: passed === all.length,
      }),
    ];
  });
}

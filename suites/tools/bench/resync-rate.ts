/** How much of a long link a full resync uses, and what the writing guest notices of it. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { median } from "simple-statistics";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { startSim } from "../../../harness/systems/pair/sim/start-sim.ts";
import { type ResyncFigures, timeFullResync, twoSiteSpec } from "../../support/full-resync.ts";
import type { Bench } from "./bench.ts";
import { releasedRoot } from "./released-build.ts";
import { figure, type Row } from "./row.ts";

const RTT_MS = 11;
/** 1 Gbit/s. */
const LINK_MEGABYTES_PER_SECOND = 125;
/** Most of what the guest's memory holds. */
const MEGABYTES = 48;
/** On real processes the first seconds go to the target's compiler and the window's ramp-up. */
const LONG_COPY = { megabytes: 200, volumeBlocks: 131_072, writesPerSecond: 100 } as const;
const COMPARED_RELEASE = "cffc5150";

type RealStart = typeof import("../../../harness/systems/pair/real/start-real.ts");

export async function resyncRate(bench: Bench): Promise<readonly Row[]> {
  return [...(await simulatedRows(bench)), ...(await realRows(bench))];
}

async function simulatedRows(bench: Bench): Promise<readonly Row[]> {
  const runs: ResyncFigures[] = [];
  for (let seed = 1; seed <= bench.count(3, 10); seed += 1) {
    bench.say(`resync rate: sim, seed ${seed}`);
    const rig = await startSim(twoSiteSpec(RTT_MS, seed), { runDir: null, scenario: "bench" });
    const link = { rateKBps: 1_000 * LINK_MEGABYTES_PER_SECOND };
    runs.push(await timeFullResync(rig, { megabytes: MEGABYTES, link }));
    await rig.teardown();
  }
  return [
    figure(
      `\`sim\`, ${RTT_MS} ms, 1 Gbit/s, 20 writes a second: share of the link`,
      runs.map((run) => (100 * run.megabytesPerSecond) / LINK_MEGABYTES_PER_SECOND),
      {
        unit: "%",
        bounds: [{ of: "p50", atLeast: 70 }],
        note: `${runs[0]?.megabytes.toFixed(0)} MB copied`,
      },
    ),
    figure(
      "… write p99 during the resync ÷ baseline",
      runs.map((run) => run.resyncP99Ms / run.calmP99Ms),
      { unit: "", decimals: 2, bounds: [{ of: "max", atMost: 2 }] },
    ),
  ];
}

/** The builds take turns, so that the machine's other load meets both. */
async function realRows(bench: Bench): Promise<readonly Row[]> {
  const released = await releasedRoot(bench.say, COMPARED_RELEASE);
  const before: ResyncFigures[] = [];
  const now: ResyncFigures[] = [];
  for (let turn = 1; turn <= bench.count(3, 5); turn += 1) {
    bench.say(`resync rate: local, turn ${turn}`);
    before.push(await timeOnProcesses(released));
    now.push(await timeOnProcesses(packageRoot()));
  }
  const valuesOf = (key: keyof ResyncFigures): number[] => now.map((run) => run[key]);
  const ratiosOf = (key: keyof ResyncFigures): number[] =>
    now.map((run, turn) => run[key] / (before[turn]?.[key] ?? Number.NaN));
  const link = `\`local\`, ${RTT_MS} ms, ${LONG_COPY.writesPerSecond} writes a second`;
  return [
    figure(`${link}: rate`, valuesOf("megabytesPerSecond"), {
      unit: "MB/s",
      note: `${median(valuesOf("megabytes")).toFixed(0)} MB copied`,
    }),
    figure("… write p99 during the resync", valuesOf("resyncP99Ms"), {
      unit: "ms",
      note: `${median(valuesOf("calmP99Ms")).toFixed(0)} ms before it`,
    }),
    figure(`Slowest write against ${COMPARED_RELEASE}`, ratiosOf("slowestWriteMs"), {
      unit: "×",
      decimals: 2,
    }),
    figure(`Rate against ${COMPARED_RELEASE}`, ratiosOf("megabytesPerSecond"), {
      unit: "×",
      decimals: 2,
      bounds: [{ of: "p50", atLeast: 1 }],
    }),
    figure(`Write p99 against ${COMPARED_RELEASE}`, ratiosOf("resyncP99Ms"), {
      unit: "×",
      decimals: 2,
      bounds: [{ of: "p50", atMost: 0.5 }],
    }),
  ];
}

/** @param root a built checkout, whose own harness starts its hosts */
async function timeOnProcesses(root: string): Promise<ResyncFigures> {
  const module = pathToFileURL(join(root, "dist/harness/systems/pair/real/start-real.js"));
  const { startLocal } = (await import(module.href)) as RealStart;
  const runDir = mkdtempSync(join(tmpdir(), "faultline-resync-"));
  const options = { runDir, scenario: "bench", env: process.env };
  const { volumeBlocks, ...setup } = LONG_COPY;
  const rig = await startLocal({ ...twoSiteSpec(RTT_MS, 1), volumeBlocks }, options);
  try {
    return await timeFullResync(rig, setup);
  } finally {
    await rig.teardown();
    rmSync(runDir, { recursive: true, force: true });
  }
}

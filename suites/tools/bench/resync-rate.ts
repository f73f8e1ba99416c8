/** How much of a long link a full resync uses, and what the writing guest notices of it. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { median } from "simple-statistics";
import { startLocal } from "../../../harness/systems/pair/real/start-real.ts";
import { startSim } from "../../../harness/systems/pair/sim/start-sim.ts";
import { type ResyncFigures, timeFullResync, twoSiteSpec } from "../../support/full-resync.ts";
import type { Bench } from "./bench.ts";
import { figure, type Row } from "./row.ts";

const RTT_MS = 11;
/** 1 Gbit/s. */
const LINK_MEGABYTES_PER_SECOND = 125;
/** Most of what the guest's memory holds. */
const MEGABYTES = 48;
/** On real processes the first seconds go to the target's compiler and the window's ramp-up. */
const LONG_COPY = { megabytes: 200, volumeBlocks: 131_072, writesPerSecond: 100 } as const;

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

async function realRows(bench: Bench): Promise<readonly Row[]> {
  const runs: ResyncFigures[] = [];
  for (let turn = 1; turn <= bench.count(3, 5); turn += 1) {
    bench.say(`resync rate: local, turn ${turn}`);
    runs.push(await timeOnProcesses());
  }
  const valuesOf = (key: keyof ResyncFigures): number[] => runs.map((run) => run[key]);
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
  ];
}

async function timeOnProcesses(): Promise<ResyncFigures> {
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

/** How much of a long link a full resync uses, and what the writing guest notices of it. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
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
/** The last release whose resync had a fixed window. */
const FIXED_WINDOW_RELEASE = "86958241";

type RealStart = typeof import("../../../harness/systems/pair/real/start-real.ts");

export async function resyncRate(bench: Bench): Promise<readonly Row[]> {
  return [...(await simulatedRows(bench)), await realRow(bench)];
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
async function realRow(bench: Bench): Promise<Row> {
  const released = await releasedRoot(bench.say, FIXED_WINDOW_RELEASE);
  const ratios: number[] = [];
  const notes: string[] = [];
  for (let turn = 1; turn <= bench.count(1, 5); turn += 1) {
    bench.say(`resync rate: local, turn ${turn}`);
    const before = await timeOnProcesses(released);
    const now = await timeOnProcesses(packageRoot());
    ratios.push(now.megabytesPerSecond / before.megabytesPerSecond);
    notes.push(`${describe(now)} against ${describe(before)}`);
  }
  return figure(
    `\`local\`, ${RTT_MS} ms, 20 writes a second: rate ÷ that of release 0.4.0`,
    ratios,
    {
      unit: "",
      decimals: 1,
      bounds: [{ of: "p50", atLeast: 5 }],
      note: notes.join("; "),
    },
  );
}

/** @param root a built checkout, whose own harness starts its hosts */
async function timeOnProcesses(root: string): Promise<ResyncFigures> {
  const module = pathToFileURL(join(root, "dist/harness/systems/pair/real/start-real.js"));
  const { startLocal } = (await import(module.href)) as RealStart;
  const runDir = mkdtempSync(join(tmpdir(), "faultline-resync-"));
  const options = { runDir, scenario: "bench", env: process.env };
  const rig = await startLocal(twoSiteSpec(RTT_MS, 1), options);
  try {
    return await timeFullResync(rig, { megabytes: MEGABYTES });
  } finally {
    await rig.teardown();
    rmSync(runDir, { recursive: true, force: true });
  }
}

function describe({ megabytesPerSecond, resyncP99Ms }: ResyncFigures): string {
  return `${megabytesPerSecond.toFixed(0)} MB/s (write p99 ${resyncP99Ms.toFixed(0)} ms)`;
}

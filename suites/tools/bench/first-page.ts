/** The time of `npm start` against its single run in 0.7.0, and the page of all failover cases. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import type { Bench } from "./bench.ts";
import { releasedRoot } from "./released-build.ts";
import { figure, type Row } from "./row.ts";
import { withRecords } from "./scenario-batch.ts";

const SINGLE_RUN_RELEASE = "a8640db0";

function secondsOfStart(cwd: string, seed: number): Promise<number> {
  return withRecords(async (out) => {
    const args = ["start", "--", "--seed", String(seed), "--out", out];
    const { durationMs } = await execa("npm", args, { cwd, stdin: "ignore" });
    return durationMs / 1_000;
  });
}

export async function startTime(bench: Bench): Promise<readonly Row[]> {
  const released = await releasedRoot(bench.say, SINGLE_RUN_RELEASE);
  const turns: { readonly before: number; readonly now: number }[] = [];
  // The seed picks the length of the single run's fault.
  for (let seed = 1; seed <= bench.count(3, 9); seed += 1) {
    const before = await secondsOfStart(released, seed);
    turns.push({ before, now: await secondsOfStart(packageRoot(), seed) });
  }
  const seconds = { unit: "s", decimals: 1 };
  const ratios = turns.map(({ before, now }) => now / before);
  return [
    figure(
      "four runs",
      turns.map(({ now }) => now),
      seconds,
    ),
    figure(
      "the single run of 0.7.0",
      turns.map(({ before }) => before),
      seconds,
    ),
    figure("their ratio", ratios, { unit: "×", decimals: 2, bounds: [{ of: "p50", atMost: 2.5 }] }),
  ];
}

export function pageSize(): Promise<readonly Row[]> {
  return withRecords(async (out) => {
    const words = "run level2 level3 --bed sim --reporter html --out".split(" ");
    await execa(process.execPath, ["harness/cli/bin.js", ...words, out]);
    const page = readFileSync(join(out, "report.html"), "utf8");
    const timelines = page
      .split("<article")
      .filter((run) => /level\d\/kill-active<\/h1>/.test(run) && run.includes("<h2>Timeline"));
    return [
      figure("size", [Buffer.byteLength(page) / 1e6], {
        unit: "MB",
        decimals: 2,
        bounds: [{ of: "max", atMost: 3 }],
      }),
      figure("timelines of `kill-active`", [timelines.length], {
        unit: "",
        bounds: [{ of: "max", atLeast: 2 }],
      }),
    ];
  });
}

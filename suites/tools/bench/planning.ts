/** The targets of `faultline limits` for a planner's question. */
import { join } from "node:path";
import { execa } from "execa";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import type { Curve } from "../../../reports/limits/curves.ts";
import type { Bench } from "./bench.ts";
import { PRINT_PEAK, within } from "./limits.ts";
import { fact, type Row } from "./row.ts";

const REQUEST = ["--request", "12 writes, 3 reads, 40ms", "--objective"];

export async function planning(bench: Bench): Promise<readonly Row[]> {
  const question = "--bed sim --distance 365km --loss 0.1% --failure-timeout 1s".split(" ");
  const sim = await runLimits([...question, ...REQUEST, "request p99 < 200ms"]);
  bench.say("planning: local points");
  const flags = ["--level", "2", "--samples", "40", ...REQUEST, "request p50 < 200ms"];
  const swept = await runLimits(["--rtt", "3,3.55,7.1,12", ...flags]);
  const other = await runLimits(["--rtt", "9.5", "--points", "2", ...flags]);
  const { slope = NaN, offsetMs = NaN } = swept.curves[0]?.requestFit ?? {};
  const measured = other.curves[0]?.points[0]?.requestMs?.p50 ?? NaN;
  const points = [swept, other].flatMap(({ curves }) => curves[0]?.points ?? []);
  const errors = points.map(({ rttMs, setRttMs }) => rttMs - setRttMs);
  const miss = 100 * Math.abs((slope * 9.5 + offsetMs) / measured - 1);
  return [
    fact("12 writes, 3 reads and 40 ms at 365 km with 0.1 % loss, `sim`", sim.answer),
    within("Time to that answer, seconds", [sim.seconds], 0, 30),
    within("Measured minus requested round trip at 3, 3.55, 7.1, 12 and 9.5 ms", errors, -0.6, 0.6),
    within("Error of the request p50 predicted for 9.5 ms, %", [miss], 0, 10),
    within("Peak memory, MB (`sim`, then `local`)", [sim.peakMB, swept.peakMB], 0, 500),
  ];
}

export async function answerTime(): Promise<readonly Row[]> {
  const question = ["limits", "--km", "365", "--request", "12 commits", "--guest", "postgres"];
  const command = ["--import", PRINT_PEAK, join(packageRoot(), "harness/cli/bin.js"), ...question];
  const began = performance.now();
  const running = execa(process.execPath, command, { reject: false });
  const seconds = { provisional: NaN, answer: NaN };
  running.stderr.on("data", (text) => {
    if (Number.isNaN(seconds.provisional) && /requests: .* provisional/.test(String(text)))
      seconds.provisional = (performance.now() - began) / 1_000;
  });
  running.stdout.once("data", () => {
    seconds.answer = (performance.now() - began) / 1_000;
  });
  const { stdout, stderr, durationMs } = await running;
  if (stdout === "") throw new Error(`limits failed: ${stderr}`);
  return [
    fact("Answer for 12 commits of PostgreSQL at 365 km", stdout.split("\n")[0] ?? ""),
    within("Time to a provisional median and p95, seconds", [seconds.provisional], 0, 30),
    within("Time to the answer, seconds", [seconds.answer], 0, 180),
    within("Time to the end, seconds", [durationMs / 1_000], 0, 180),
    within("Peak memory, MB", [peakOf(stderr)], 0, 500),
  ];
}

const peakOf = (stderr: string): number => (Number(stderr.split("\n").at(-1)) * 1_024) / 1e6;

export async function runLimits(flags: readonly string[]) {
  const command = [join(packageRoot(), "harness/cli/bin.js"), "limits", "--json", ...flags];
  // Exit status 2, undecided, still has figures.
  const ended = await execa(process.execPath, ["--import", PRINT_PEAK, ...command], {
    reject: false,
  });
  if (ended.stdout === "") throw new Error(`limits failed: ${ended.stderr}`);
  const { answer, curves } = JSON.parse(ended.stdout) as { answer: string; curves: Curve[] };
  return { answer, curves, peakMB: peakOf(ended.stderr), seconds: ended.durationMs / 1_000 };
}

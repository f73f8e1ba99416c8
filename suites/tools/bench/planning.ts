/** The targets of `faultline limits` for a planner's question. */

import { join } from "node:path";
import { execa } from "execa";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import type { Curve } from "../../../reports/limits/curves.ts";
import type { Bench } from "./bench.ts";
import { fact, type Row, within } from "./row.ts";

const PRINT_PEAK =
  "data:text/javascript,process.on('exit',()=>console.error(process.resourceUsage().maxRSS))";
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

const peakOf = (stderr: string): number => (Number(stderr.split("\n").at(-1)) * 1_024) / 1e6;

export async function runLimits(flags: readonly string[], root = packageRoot()) {
  const command = [join(root, "harness/cli/bin.js"), "limits", "--json", ...flags];
  // Exit status 2, undecided, still has figures.
  const ended = await execa(process.execPath, ["--import", PRINT_PEAK, ...command], {
    reject: false,
  });
  if (ended.stdout === "") throw new Error(`limits failed: ${ended.stderr}`);
  const { answer, curves } = JSON.parse(ended.stdout) as { answer: string; curves: Curve[] };
  return { answer, curves, peakMB: peakOf(ended.stderr), seconds: ended.durationMs / 1_000 };
}

/**
 * How fast random plans are simulated with every rule and checker on, and what that time goes to.
 */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as v from "valibot";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import type { Bench } from "./bench.ts";
import { fact, type Row } from "./row.ts";

const TIMES_REAL_MIN = 300;
/** Of one command. Unit: milliseconds. */
const SIMULATED_WITHIN = 1_200_000;

const summary = v.looseObject({
  seeds: v.number(),
  speed: v.looseObject({
    seedsPerSecond: v.number(),
    timesRealTimePerThread: v.number(),
    stepsPerSecondPerThread: v.number(),
  }),
});

const profile = v.object({
  nodes: v.array(
    v.object({
      id: v.number(),
      callFrame: v.object({ url: v.string(), functionName: v.string() }),
    }),
  ),
  samples: v.array(v.number()),
});

/** The first that a file's path begins with. */
const ROOMS = [
  ["node/core/", "host cores, switches, services"],
  ["node/machine/", "machines"],
  ["wasm:", "the guest"],
  ["harness/systems/pair/invariants/", "rules"],
  ["harness/bed/sim/", "clock, links, disks"],
  ["harness/systems/", "simulated drivers"],
  ["harness/check/", "checkers"],
  ["harness/workload/", "clients"],
] as const;

export async function simulator(bench: Bench): Promise<readonly Row[]> {
  const folder = mkdtempSync(join(tmpdir(), "faultline-speed-"));
  try {
    return [...([2, 3] as const).map((level) => speedRow(bench, level, folder)), shareRow(folder)];
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function speedRow(bench: Bench, level: 2 | 3, folder: string): Row {
  const count = bench.count(200, 1_000);
  bench.say(`simulator: ${count} seeds at Level ${level}`);
  const seeds = ["--seeds", `1..${count}`, "--level", String(level), "--keep-going"];
  const { speed } = v.parse(summary, JSON.parse(simulate([], seeds, folder)));
  const { timesRealTimePerThread, seedsPerSecond, stepsPerSecondPerThread } = speed;
  const found = `${timesRealTimePerThread} × real time and ${stepsPerSecondPerThread} steps/s per thread; ${seedsPerSecond} seeds/s (n = ${count}, including JIT warm-up)`;
  return fact(`random plans of \`everything\`, Level ${level}`, found, {
    target: `≥ ${TIMES_REAL_MIN} × real time`,
    isMet: timesRealTimePerThread >= TIMES_REAL_MIN,
    by: `a factor of ${(TIMES_REAL_MIN / timesRealTimePerThread).toFixed(1)}`,
  });
}

/** Self time of the thread that simulates, by folder. */
function shareRow(folder: string): Row {
  const profiles = join(folder, "profiles");
  // The modules instead of the bundle, so that each function has its own file.
  const flags = ["--enable-source-maps", "--cpu-prof", "--cpu-prof-dir", profiles];
  simulate(flags, ["--seeds", "1..60", "--jobs", "1"], folder);
  const [file = ""] = readdirSync(profiles)
    .map((name) => join(profiles, name))
    .sort((one, other) => statSync(other).size - statSync(one).size);
  const { nodes, samples } = v.parse(profile, JSON.parse(readFileSync(file, "utf8")));
  const rooms = new Map(nodes.map(({ id, callFrame }) => [id, roomOf(callFrame)]));
  const counts = new Map<string, number>();
  for (const id of samples) {
    const room = rooms.get(id) ?? "idle";
    if (room !== "idle") counts.set(room, (counts.get(room) ?? 0) + 1);
  }
  const all = [...counts.values()].reduce((sum, count) => sum + count, 0);
  const shares = [...counts]
    .sort(([, one], [, other]) => other - one)
    .map(([room, count]) => `${room} ${((100 * count) / all).toFixed(0)} %`);
  return fact("CPU profile, Level 2", shares.join(", "));
}

function roomOf({
  url,
  functionName,
}: {
  readonly url: string;
  readonly functionName: string;
}): string {
  if (functionName === "(idle)" || functionName === "(program)") return "idle";
  if (functionName === "(garbage collector)") return "garbage";
  const path = url.split("/dist/").at(-1) ?? url;
  return ROOMS.find(([prefix]) => path.startsWith(prefix))?.[1] ?? "Node and the rest";
}

function simulate(flags: readonly string[], args: readonly string[], out: string): string {
  const bin = join(packageRoot(), "harness/cli/bin.js");
  return execFileSync(process.execPath, [...flags, bin, "sim", ...args, "--json", "--out", out], {
    encoding: "utf8",
    stdio: ["ignore", "pipe", "ignore"],
    timeout: SIMULATED_WITHIN,
  });
}

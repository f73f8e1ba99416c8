/** Accuracy, repeatability and cost of `faultline limits`. Needs redis-benchmark on PATH. */
import { join } from "node:path";
import { execa } from "execa";
import { median } from "simple-statistics";
import { findingsOf } from "../../../chaos/experiments/limits/findings.ts";
import { loadSweep } from "../../../chaos/experiments/limits/folder.ts";
import { objectivesOf } from "../../../chaos/experiments/limits/settings.ts";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { startLocal } from "../../../harness/systems/pair/real/start-real.ts";
import type { Curve, Point } from "../../../reports/limits/curves.ts";
import type { Bench } from "./bench.ts";
import { REFERENCE, untilRedundant } from "./pair.ts";
import { fact, type Row } from "./row.ts";
import { withRecords } from "./scenario-batch.ts";

const OBJECTIVE = "write p50 < 10ms";
export const PRINT_PEAK =
  "data:text/javascript,process.on('exit',()=>console.error(process.resourceUsage().maxRSS))";

interface Swept {
  readonly curves: readonly Curve[];
  readonly seconds: number;
  readonly peakMB: number;
}

/** The sweeps stay in `.faultline/limits`, where `--from` can redraw them. */
export async function limits(bench: Bench): Promise<readonly Row[]> {
  const sim = await sweep("sim");
  const local: Swept[] = [];
  const n = bench.count(1, 3);
  for (let nth = 1; nth <= n; nth += 1) {
    bench.say(`limits: local sweep ${nth} of ${n}`);
    local.push(await sweep("local"));
  }
  const slopes = (curves: readonly Curve[]): number[] => curves.map(({ fit }) => fit?.slope ?? NaN);
  const curves = local.flatMap((it) => it.curves);
  const rows = [
    within("Slope of write p50 against round trip, `sim`", slopes(sim.curves), 0.95, 1.05),
    within(`The same in \`local\`, n = ${n} for each level`, slopes(curves), 0.85, 1.15),
  ];
  for (const level of [2, 3] as const) {
    const own = curves.filter((curve) => curve.level === level);
    const reference = await redisBenchmarkP50(level);
    const ratios = own.map(({ fit }) => (fit?.offsetMs ?? NaN) / reference);
    const found = own.map(({ limit }) => limit?.rttMs ?? NaN);
    const spread = Math.max(...found) - Math.min(...found);
    const near = own.flatMap(({ points }) => points.filter(({ miles }) => miles === 150));
    const ms = (read: (point: Point) => number | null): string =>
      `${median(near.map((point) => read(point) ?? NaN)).toFixed(1)} ms`;
    rows.push(
      fact(
        `Level ${level} at 150 miles, median of n = ${n}`,
        `measured round trip ${ms((it) => it.rttMs)}; write p50 ${ms((it) => it.writeMs.p50)}, p99 ${ms((it) => it.writeMs.p99)}; read p50 ${ms((it) => it.readMs.p50)}; downtime ${ms((it) => it.downtimeMs)}`,
      ),
      fact(
        `Level ${level}: limits for \`${OBJECTIVE}\`, miles`,
        own.map(({ limit }) => limit?.miles.toFixed(0) ?? "none").join(", "),
      ),
      within(`Level ${level}: offset over one redis-benchmark client's p50`, ratios, 0, 1.5),
      within(`Level ${level}: spread of the limits for \`${OBJECTIVE}\`, ms`, [spread], 0, 1),
    );
  }
  const [seconds, peaks] = [local.map((it) => it.seconds), [sim, ...local].map((it) => it.peakMB)];
  return [
    ...rows,
    within("Five distances in `sim`, seconds", [sim.seconds], 0, 30),
    within("Five distances in `local`, seconds", seconds, 0, 180),
    within("Peak memory of the harness, MB (`sim`, then `local`)", peaks, 0, 500),
  ];
}

export function within(what: string, values: readonly number[], min: number, max: number): Row {
  return fact(what, values.map((value) => value.toFixed(max < 10 ? 2 : 0)).join(", "), {
    target: min === 0 ? `≤ ${max}` : `${min} to ${max}`,
    isMet: values.every((value) => value >= min && value <= max),
  });
}

async function sweep(bed: string): Promise<Swept> {
  const command = [
    join(packageRoot(), "harness/cli/bin.js"),
    "limits",
    "--bed",
    bed,
    "--points",
    "5",
    "--json",
  ];
  const ended = await execa(process.execPath, ["--import", PRINT_PEAK, ...command]);
  const { folder } = JSON.parse(ended.stdout) as { folder: string };
  const { curves } = findingsOf(loadSweep(folder), objectivesOf([OBJECTIVE]));
  return {
    curves,
    seconds: ended.durationMs / 1_000,
    peakMB: (Number(ended.stderr) * 1_024) / 1e6,
  };
}

/** An independent client on the same cluster at zero distance. */
function redisBenchmarkP50(level: 2 | 3): Promise<number> {
  return withRecords(async (runDir) => {
    const spec = { ...REFERENCE, switches: "two", level } as const;
    const rig = await startLocal(spec, { runDir, scenario: "bench", env: process.env });
    try {
      await untilRedundant(rig);
      const [vm] = rig.clients();
      if (vm === undefined) throw new Error("the cluster has no client address");
      const flags = `-h ${vm.address} -p ${vm.port} -t set -d 100 -c 1 -n 4000 -q`;
      const { stdout } = await execa("redis-benchmark", flags.split(" "), { timeout: 60_000 });
      return Number(/p50=([\d.]+)/.exec(stdout)?.[1]);
    } finally {
      await rig.teardown();
    }
  });
}

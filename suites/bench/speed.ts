/** This build against the released one. They run in turns, so that other load affects both. */
import { median } from "simple-statistics";
import { packageRoot } from "../../harness/support/package-paths.ts";
import type { Bench } from "./bench.ts";
import { RELEASED, releasedRoot } from "./released-build.ts";
import { fact, type Row, unmeasured } from "./row.ts";
import { withRecords } from "./scenario-batch.ts";
import {
  type Build,
  type Measure,
  pairSets,
  redisSets,
  type Samples,
  wholeRun,
  writeLatency,
} from "./speed-probes.ts";

type Probe = (build: Build) => Promise<Samples>;
type Side = "now" | "released" | "reference";

/** Bounds apply to this build's median divided by the reference's, or else the released one's. */
interface Target {
  readonly measure: Measure;
  readonly what: string;
  readonly atMost?: number;
}

interface Case {
  readonly probe: Probe;
  readonly reference?: { readonly name: string; readonly probe: Probe };
  readonly targets: readonly Target[];
}

const runCase = (what: string, line: string): Case => ({
  probe: (build) => wholeRun(build, line),
  targets: [
    { measure: "seconds", what: `${what}, wall time, s`, atMost: 1.1 },
    { measure: "peak", what: "… peak RSS of the harness, MiB", atMost: 1.1 },
  ],
});

const CASES: Readonly<Record<string, Case>> = {
  local: runCase("`level2/kill-active` in `local`", "level2/kill-active"),
  sim: runCase(
    "`level?/kill-active` in `sim`, two seeds each",
    "level2/kill-active level3/kill-active --bed sim --seeds 1..2 --jobs 1",
  ),
  throughput: {
    probe: pairSets,
    reference: { name: "Redis with `appendfsync always`", probe: redisSets },
    targets: [{ measure: "set", what: "durable SETs a second, 32 clients, Level 2" }],
  },
  latency: {
    probe: writeLatency,
    targets: [
      { measure: "write", what: "write p50, reference workload, Level 2, ms" },
      { measure: "rss", what: "… RSS of the larger host, MiB", atMost: 1.1 },
    ],
  },
};

export async function speed(bench: Bench): Promise<readonly Row[]> {
  const released = await releasedRoot(bench.say);
  const rows: Row[] = [];
  for (const [name, each] of Object.entries(CASES)) {
    bench.say(`speed: ${name}`);
    const measured = measureCase(each, released, bench.count(2, 8));
    rows.push(...(await measured.catch((error: unknown) => [unmeasured(name, error)])));
  }
  return rows;
}

function measureCase(each: Case, released: string, rounds: number): Promise<readonly Row[]> {
  const { probe, reference, targets } = each;
  return withRecords(async (out) => {
    const found: Record<Side, Samples[]> = { now: [], released: [], reference: [] };
    const order: Side[] = ["released", "reference", "now"];
    for (let round = 0; round < rounds; round += 1) {
      for (const side of order) {
        const run = side === "reference" ? reference?.probe : probe;
        const root = side === "released" ? released : packageRoot();
        found[side].push((await run?.({ root, out })) ?? {});
      }
      order.reverse();
    }
    return targets.map((target) => rowOf(target, found, reference?.name));
  });
}

function rowOf(target: Target, found: Record<Side, Samples[]>, reference?: string): Row {
  const { measure, what, atMost } = target;
  const valuesOf = (side: Side): number[] => found[side].flatMap((it) => it[measure] ?? []);
  const shown = (value: number): string => value.toFixed(value < 100 ? 1 : 0);
  const [now, released] = [median(valuesOf("now")), median(valuesOf("released"))];
  const base = reference === undefined ? released : median(valuesOf("reference"));
  const ratio = now / base;
  const own = `${shown(now)}: ${ratio.toFixed(2)} × ${reference ?? RELEASED} (${shown(base)})`;
  const former = reference === undefined ? "" : `; ${RELEASED}: ${(released / base).toFixed(2)} ×`;
  const text = `${own}${former}; n = ${valuesOf("now").length} each`;
  if (atMost === undefined) return fact(what, text);
  return fact(what, text, { target: `≤ ${atMost} ×`, isMet: ratio <= atMost });
}

/** This build against the released one. They run in turns, so that other load affects both. */
import { median } from "simple-statistics";
import { packageRoot } from "../../harness/support/package-paths.ts";
import type { Bench } from "./bench.ts";
import { RELEASED, releasedRoot } from "./released-build.ts";
import { fact, type Row, unmeasured } from "./row.ts";
import { withRecords } from "./scenario-batch.ts";
import {
  type Build,
  bareCopy,
  fullResync,
  lockstepDowntime,
  type Measure,
  pairSets,
  redisSets,
  type Samples,
  simulation,
  writeLatency,
} from "./speed-probes.ts";

type Probe = (build: Build) => Promise<Samples>;
type Side = "now" | "released" | "reference";

/** Bounds apply to this build's median divided by the reference's, or else the released one's. */
interface Target {
  readonly measure: Measure;
  readonly what: string;
  readonly atMost?: number;
  readonly atLeast?: number;
}

interface Case {
  readonly probe: Probe;
  readonly reference?: { readonly name: string; readonly probe: Probe };
  readonly targets: readonly Target[];
}

const CASES: Readonly<Record<string, Case>> = {
  throughput: {
    probe: pairSets,
    reference: { name: "Redis with `appendfsync always`", probe: redisSets },
    targets: [
      { measure: "set", what: "durable SETs a second, 32 clients, Level 2", atLeast: 0.25 },
    ],
  },
  latency: {
    probe: writeLatency,
    targets: [
      { measure: "write", what: "write p50, reference workload, Level 2, ms", atMost: 0.5 },
      { measure: "cpu", what: "… CPU not idle, %" },
      { measure: "rss2", what: "… RSS of the larger host, MiB", atMost: 1 },
    ],
  },
  downtime: {
    probe: lockstepDowntime,
    targets: [
      { measure: "downtime", what: "Level 3 downtime after SIGKILL, p50, ms", atMost: 0.65 },
      { measure: "rss3", what: "… RSS of the larger host, MiB", atMost: 1 },
    ],
  },
  resync: {
    probe: fullResync,
    reference: { name: "the bare copy loop", probe: bareCopy },
    targets: [{ measure: "resync", what: "full resync of 64 MiB, MiB/s", atLeast: 0.7 }],
  },
  simulator: {
    probe: simulation,
    targets: [
      { measure: "sim", what: "`sim`, `everything`, one thread, × real time", atLeast: 2.5 },
    ],
  },
};

export async function speed(bench: Bench): Promise<readonly Row[]> {
  const released = await releasedRoot(bench.say);
  const rows: Row[] = [];
  for (const [name, each] of Object.entries(CASES)) {
    bench.say(`speed: ${name}`);
    const measured = measureCase(each, released, bench.count(4, 8));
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
  const { measure, what, atMost, atLeast } = target;
  const valuesOf = (side: Side): number[] => found[side].flatMap((it) => it[measure] ?? []);
  const shown = (value: number): string => value.toFixed(value < 100 ? 1 : 0);
  const [now, released] = [median(valuesOf("now")), median(valuesOf("released"))];
  const base = reference === undefined ? released : median(valuesOf("reference"));
  const ratio = now / base;
  const own = `${shown(now)}: ${ratio.toFixed(2)} × ${reference ?? RELEASED} (${shown(base)})`;
  const former = reference === undefined ? "" : `; ${RELEASED}: ${(released / base).toFixed(2)} ×`;
  const text = `${own}${former}; n = ${valuesOf("now").length} each`;
  if (atMost !== undefined)
    return fact(what, text, { target: `≤ ${atMost} ×`, isMet: ratio <= atMost });
  if (atLeast === undefined) return fact(what, text);
  return fact(what, text, { target: `≥ ${atLeast} ×`, isMet: ratio >= atLeast });
}

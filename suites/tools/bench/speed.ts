/** This build against the released one. They run in turns, so that other load affects both. */
import { median } from "simple-statistics";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import type { Bench } from "./bench.ts";
import { RELEASED, releasedRoot } from "./released-build.ts";
import { fact, type Row, unmeasured } from "./row.ts";
import { withRecords } from "./scenario-batch.ts";
import { oneFailover, quickTests, realBatch, simulation } from "./speed-commands.ts";
import { type Build, type Measure, pairSets, type Samples } from "./speed-probes.ts";

type Probe = (build: Build) => Promise<Samples>;
/** `control` is this build again. Its ratio shows the noise. */
type Side = "now" | "released" | "control";

/** Bounds apply to this build's median divided by the release's. */
interface Target {
  readonly measure: Measure;
  readonly what: string;
  readonly atMost?: number;
  readonly atLeast?: number;
}

interface Case {
  readonly probe: Probe;
  /** Without and with `--full`. */
  readonly rounds: readonly [number, number];
  readonly targets: readonly Target[];
}

const PEAK: Target = { measure: "peak", what: "… peak RSS of the harness, MiB", atMost: 1.1 };

const CASES: Readonly<Record<string, Case>> = {
  batch: {
    probe: realBatch,
    rounds: [1, 1],
    targets: [
      { measure: "seconds", what: "`level2/*` and `level3/*` in `local`, s a run", atMost: 1.1 },
      { measure: "passed", what: "… runs that passed, %" },
    ],
  },
  failover: {
    probe: oneFailover,
    rounds: [3, 8],
    targets: [
      { measure: "cpu", what: "`level2/kill-active` in `local`, CPU s", atMost: 1.1 },
      { measure: "seconds", what: "… wall time, s" },
      { measure: "write", what: "… write p50 before the fault, ms" },
      { measure: "resolution", what: "… resolution of the downtime, ms" },
      PEAK,
    ],
  },
  throughput: {
    probe: pairSets,
    rounds: [2, 8],
    targets: [
      { measure: "set", what: "durable SETs a second, 32 clients, Level 2", atLeast: 0.9 },
      { measure: "rss", what: "… RSS of the larger host, MiB", atMost: 1.1 },
    ],
  },
  simulator: {
    probe: simulation,
    rounds: [1, 4],
    targets: [{ measure: "cpu", what: "the same random plans in `sim`, CPU s", atMost: 1.1 }, PEAK],
  },
};

const TESTS: Case = {
  probe: quickTests,
  rounds: [1, 2],
  targets: [
    { measure: "seconds", what: "`npm test`, wall time, s" },
    { measure: "cpu", what: "… CPU s", atMost: 1.2 },
    { measure: "assertions", what: "… assertions passed" },
  ],
};

export const speed = (bench: Bench): Promise<readonly Row[]> => measureAll(CASES, bench);
export const testTime = (bench: Bench): Promise<readonly Row[]> => measureAll({ TESTS }, bench);

async function measureAll(cases: typeof CASES, bench: Bench): Promise<readonly Row[]> {
  const released = await releasedRoot(bench.say);
  const rows: Row[] = [];
  for (const [name, each] of Object.entries(cases)) {
    bench.say(`speed: ${name}`);
    const measured = measureCase(each, released, bench);
    rows.push(...(await measured.catch((error: unknown) => [unmeasured(name, error)])));
  }
  return rows;
}

function measureCase(each: Case, released: string, bench: Bench): Promise<readonly Row[]> {
  const { probe, targets } = each;
  return withRecords(async (out) => {
    const found: Record<Side, Samples[]> = { now: [], released: [], control: [] };
    const order: Side[] = ["released", "now", "control"];
    for (let round = 0; round < bench.count(...each.rounds); round += 1) {
      for (const side of order) {
        const root = side === "released" ? released : packageRoot();
        found[side].push(await probe({ root, released, out, isFull: bench.isFull }));
      }
      order.reverse();
    }
    return targets.map((target) => rowOf(target, found));
  });
}

function rowOf(target: Target, found: Record<Side, Samples[]>): Row {
  const { measure, what, atMost, atLeast } = target;
  const valuesOf = (side: Side): number[] => found[side].flatMap((it) => it[measure] ?? []);
  const shown = (value: number): string => value.toFixed(value < 100 ? 1 : 0);
  const [now, released] = [median(valuesOf("now")), median(valuesOf("released"))];
  const ratio = now / released;
  const own = `${shown(now)}: ${ratio.toFixed(2)} × ${RELEASED} (${shown(released)})`;
  const control = now / median(valuesOf("control"));
  const text = `${own}, ${control.toFixed(2)} × the same build; n = ${valuesOf("now").length} each`;
  if (atMost !== undefined)
    return fact(what, text, { target: `≤ ${atMost} ×`, isMet: ratio <= atMost });
  if (atLeast === undefined) return fact(what, text);
  return fact(what, text, { target: `≥ ${atLeast} ×`, isMet: ratio >= atLeast });
}

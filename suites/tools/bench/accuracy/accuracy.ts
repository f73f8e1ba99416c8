/**
 * Compares the test beds' emulated links with real packets. Needs root, cc, iproute2, iptables and
 * PostgreSQL.
 *
 * A cell is one combination of system, test bed, round trip and packet loss. It makes single
 * writes, one after another, and every 12 in a row are one request. Each write is corrected by the
 * difference between the link's ping and the round trip that was asked for. A bed's own offset is
 * its request p50 on a reference link, and is replaced by that of the packets.
 */
import { quantile, sum } from "simple-statistics";
import type { Measurement } from "../../../../reports/limits/sweep.ts";
import type { Bench } from "../bench.ts";
import { fact, type Row } from "../row.ts";
import { withRecords } from "../scenario-batch.ts";
import type { Cell } from "./cell.ts";
import { cellRunnerIn } from "./run-cell.ts";

const WRITES_PER_REQUEST = 12;
const LOSSES = [0, 0.1, 1];
const TOLERANCE = { p50: 10, p99: 30 } as const;
const CELLS_WANTED = 8;
const DISTANCES_MS = [2, 5, 20];
/** At zero distance the processors never sleep, and a write is cheaper than on any real link. */
const REFERENCE_MS = 3;
const WRITES = { usual: 7_200, simulated: 24_000 } as const;
/** How long a cell waits for its link at most. Without loss there is no tail to wait for. */
const WAIT_MS = { clean: 10_000, lossy: 48_000 } as const;

const BEDS = { pair: ["packets", "sim", "local"], postgres: ["packets", "local"] } as const;
const NAMES = { pair: "Level 2", postgres: "PostgreSQL" } as const;
const SYSTEMS = ["pair", "postgres"] as const;

type Place = Omit<Cell, "writes">;
type Figures = Readonly<Record<keyof typeof TOLERANCE, number>>;
type Table = ReadonlyMap<string, Figures>;

const UNKNOWN: Figures = { p50: Number.NaN, p99: Number.NaN };
const keyOf = ({ system, bed, rttMs, lossPercent }: Place): string =>
  `${system} ${bed} ${rttMs} ms ${lossPercent} %`;

function placesAt(rttMs: number, losses: readonly number[]): Place[] {
  return losses.flatMap((lossPercent) =>
    SYSTEMS.flatMap((system) => BEDS[system].map((bed) => ({ system, bed, rttMs, lossPercent }))),
  );
}

export async function accuracy(bench: Bench): Promise<readonly Row[]> {
  const table = await withRecords((folder) => measureAll(folder, bench));
  return SYSTEMS.flatMap((system) => rowsOf(system, table));
}

async function measureAll(folder: string, bench: Bench): Promise<Table> {
  const runCell = await cellRunnerIn(folder);
  const table = new Map<string, Figures>();
  const measure = async (place: Place): Promise<void> => {
    const waitMs = place.lossPercent > 0 ? WAIT_MS.lossy : WAIT_MS.clean;
    const usual = Math.min(WRITES.usual, Math.round(waitMs / place.rttMs));
    const writes = place.bed === "sim" && place.lossPercent > 0 ? WRITES.simulated : usual;
    try {
      const figures = figuresOf(
        await runCell({ ...place, writes: bench.count(writes, 4 * writes) }),
      );
      table.set(keyOf(place), figures);
      bench.say(
        `accuracy: ${keyOf(place)}: ${figures.p50.toFixed(1)}, ${figures.p99.toFixed(1)} ms`,
      );
    } catch (error: unknown) {
      bench.say(`accuracy: ${keyOf(place)} was not measured: ${String(error)}`);
    }
  };
  const isReal = ({ bed }: Place): boolean => bed !== "sim";
  const places = DISTANCES_MS.flatMap((rttMs) => placesAt(rttMs, LOSSES));
  const all = [...placesAt(REFERENCE_MS, [0]), ...places];
  // Side by side, cells measure their competition for the processors, even on the longest link.
  for (const place of all.filter(isReal)) await measure(place);
  await Promise.all(all.filter((place) => !isReal(place)).map(measure));
  return table;
}

/** @throws Error unless every write was replicated */
function figuresOf(measured: Measurement): Figures {
  const { requests, incomplete, falseFailovers, setRttMs, rttBeforeMs, rttAfterMs } = measured;
  if (incomplete !== null || falseFailovers > 0) throw new Error(incomplete ?? "a false failover");
  const excessMs = Math.min(rttBeforeMs, rttAfterMs) - setRttMs;
  const writes = (requests?.ms ?? []).map((ms) => ms - excessMs);
  const times = writes
    .slice(WRITES_PER_REQUEST - 1)
    .map((_, index) => sum(writes.slice(index, index + WRITES_PER_REQUEST)));
  return { p50: quantile(times, 0.5), p99: quantile(times, 0.99) };
}

function rowsOf(system: Cell["system"], table: Table): readonly Row[] {
  const at = (bed: Cell["bed"], rttMs = REFERENCE_MS, lossPercent = 0): Figures =>
    table.get(keyOf({ system, bed, rttMs, lossPercent })) ?? UNKNOWN;
  const agreeing = { sim: 0, local: 0 };
  const rows = DISTANCES_MS.flatMap((rttMs) =>
    LOSSES.map((loss): Row => {
      const real = at("packets", rttMs, loss);
      const beds = (["sim", "local"] as const).map((bed) => {
        if (!BEDS[system].some((it) => it === bed)) return "–";
        const ranks = (["p50", "p99"] as const).map((rank) => {
          const ms = at(bed, rttMs, loss)[rank] - at(bed).p50 + at("packets").p50;
          const error = Math.round(100 * (ms / real[rank] - 1));
          const text = `${ms.toFixed(0)} (${error > 0 ? "+" : ""}${error} %)`;
          return { text, agrees: Math.abs(error) <= TOLERANCE[rank] };
        });
        agreeing[bed] += Number(ranks.every(({ agrees }) => agrees));
        return ranks.map(({ text }) => text).join(", ");
      });
      const cells = [`${real.p50.toFixed(0)}, ${real.p99.toFixed(0)} ms`, ...beds];
      const found = `packets ${cells[0]}; sim ${cells[1]}; local ${cells[2]}`;
      return { ...fact(`${NAMES[system]}, ${rttMs} ms, ${loss} %`, found), cells };
    }),
  );
  const verdicts = BEDS[system].flatMap((bed) =>
    bed === "packets"
      ? []
      : fact(
          `Cells of ${NAMES[system]} in \`${bed}\` with p50 within ${TOLERANCE.p50} % and p99 within ${TOLERANCE.p99} %`,
          `${agreeing[bed]} of ${rows.length}`,
          { target: `≥ ${CELLS_WANTED}`, isMet: agreeing[bed] >= CELLS_WANTED },
        ),
  );
  return [...rows, ...verdicts];
}

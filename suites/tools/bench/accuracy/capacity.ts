/**
 * Compares the bandwidth and resync time that `faultline limits` predicts with real packets, and
 * times the whole prediction. A cell is one measurement on one link (cell.ts). Needs root, cc,
 * iproute2 and iptables.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { resyncTimesOf } from "../../../../chaos/uses/distance/decision/capacity.ts";
import type { Measurement } from "../../../../reports/limits/sweep.ts";
import { describeBitRate, describeBytes, describeTime } from "../../../../reports/limits/units.ts";
import { pingFile } from "../../../chaos/uses/distance/slow/support.ts";
import type { Bench } from "../bench.ts";
import { runLimits } from "../planning.ts";
import { fact, type Row, within } from "../row.ts";
import { withRecords } from "../scenario-batch.ts";
import type { Cell } from "./cell.ts";
import { cellRunnerIn } from "./run-cell.ts";

const LOAD = { bandwidth: "50Mbit", rate: "100", valueBytes: "8KiB", dataSize: "2TB" } as const;
const DISTANCES_MS = [5, 20];
const TOLERANCE_PERCENT = 20;
const QUESTION = [
  ..."--bed sim --bandwidth 200Mbit --rate 100 --value-bytes 8KiB --flush 2ms --data-size 2TB".split(
    " ",
  ),
  ...[
    "--request",
    "10 writes",
    "--objective",
    "request p99 < 200ms",
    "--objective",
    "resync < 24h",
  ],
];

export const CAPACITY_COLUMNS = [
  "Round trip and link",
  "Bandwidth needed",
  `First copy of ${LOAD.dataSize}`,
];

interface Need {
  readonly needed: number;
  readonly copyMs: number;
}

/** @param real what real packets gave, if `found` is a prediction of it */
function rowOf(what: string, found: Need, real?: Need): Row {
  const cells = [describeBitRate(found.needed), describeTime(found.copyMs)];
  if (real === undefined) return { ...fact(what, cells.join("; ")), cells };
  const isMet = [found.needed / real.needed, found.copyMs / real.copyMs].every(
    (ratio) => 100 * Math.abs(ratio - 1) <= TOLERANCE_PERCENT,
  );
  const target = `within ${TOLERANCE_PERCENT} % of real packets`;
  return { ...fact(what, cells.join("; "), { target, isMet }), cells };
}

export function capacity(bench: Bench): Promise<readonly Row[]> {
  return withRecords(async (folder) => {
    const runCell = await cellRunnerIn(folder);
    const rows: Row[] = [];
    for (const rttMs of DISTANCES_MS) {
      const measure = async (bed: Cell["bed"]): Promise<Need> => {
        bench.say(`capacity: ${bed} at ${rttMs} ms`);
        const point = await runCell({ bed, requests: 100, flags: { ...LOAD, rtt: `${rttMs}ms` } });
        return {
          needed: point.resync?.needed ?? NaN,
          copyMs: resyncTimesOf(point)?.firstCopyMs ?? NaN,
        };
      };
      const real = await measure("packets");
      rows.push(rowOf(`${rttMs} ms, real packets`, real));
      for (const bed of ["sim", "local"] as const)
        rows.push(rowOf(`${rttMs} ms, \`${bed}\``, await measure(bed), real));
    }
    const ping = join(folder, "ping.txt");
    writeFileSync(
      ping,
      pingFile(3_000, (index) => 4 + (index % 3) / 10),
    );
    const { answer, seconds, peakMB } = await runLimits([
      ...QUESTION,
      "--ping",
      ping,
      "--out",
      folder,
    ]);
    return [
      ...rows,
      await longCopy(runCell),
      fact("Latency, bandwidth, disks and resync at once, `sim`", answer),
      within("Time to that answer, seconds", [seconds], 0, 20),
      within("Peak memory, MB", [peakMB], 0, 500),
    ];
  });
}

/** The rate that a short copy predicts, against the whole time of one that is ten times as long. */
async function longCopy(runCell: (cell: Cell) => Promise<Measurement>): Promise<Row> {
  const flags = { rtt: "10ms", bandwidth: "1Gbit", flush: ["8ms"], dataSize: "2TB" };
  const cell = { bed: "sim", requests: 100, flags } as const;
  const rate = resyncTimesOf(await runCell(cell))?.bytesPerSecond ?? NaN;
  const { resync } = await runCell({ ...cell, scale: 10 });
  const bytes = resync?.copiedBytes ?? NaN;
  const predictedMs = (1_000 * bytes) / rate;
  const tookMs = resync?.ms ?? NaN;
  return fact(
    `Copy of ${describeBytes(bytes)} at 1 Gbit/s and 10 ms in \`sim\`: predicted from a tenth of it; timed`,
    `${describeTime(predictedMs)}; ${describeTime(tookMs)}`,
    { target: "within 10 %", isMet: Math.abs(predictedMs / tookMs - 1) <= 0.1 },
  );
}

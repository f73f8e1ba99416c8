/**
 * Compares the bandwidth and resync time that `faultline limits` predicts with real packets, and
 * times the whole prediction. A cell is one measurement on one link (cell.ts). Needs root, cc,
 * iproute2 and iptables.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { resyncTimesOf } from "../../../../reports/limits/capacity.ts";
import { describeBitRate, describeTime } from "../../../../reports/limits/units.ts";
import { pingFile } from "../../../chaos/limits/support.ts";
import type { Bench } from "../bench.ts";
import { within } from "../limits.ts";
import { runLimits } from "../planning.ts";
import { fact, type Row } from "../row.ts";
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

export function capacity(bench: Bench): Promise<readonly Row[]> {
  return withRecords(async (folder) => {
    const runCell = await cellRunnerIn(folder);
    const rows: Row[] = [];
    for (const rttMs of DISTANCES_MS) {
      const measure = async (bed: Cell["bed"]) => {
        bench.say(`capacity: ${bed} at ${rttMs} ms`);
        const point = await runCell({
          system: "pair",
          bed,
          rttMs,
          lossPercent: 0,
          writes: 100,
          load: LOAD,
        });
        return {
          needed: point.resync?.needed ?? NaN,
          copyMs: resyncTimesOf(point)?.firstCopyMs ?? NaN,
        };
      };
      const real = await measure("packets");
      const found = `${describeBitRate(real.needed)}; ${describeTime(real.copyMs)}`;
      rows.push(
        fact(`Packets at ${rttMs} ms: bandwidth needed; first copy of ${LOAD.dataSize}`, found),
      );
      for (const bed of ["sim", "local"] as const) {
        const own = await measure(bed);
        const errors = [own.needed / real.needed, own.copyMs / real.copyMs].map(
          (ratio) => 100 * (ratio - 1),
        );
        rows.push(
          within(`… their errors in \`${bed}\`, %`, errors, -TOLERANCE_PERCENT, TOLERANCE_PERCENT),
        );
      }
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
      fact("Latency, bandwidth, disks and resync at once, `sim`", answer),
      within("Time to that answer, seconds", [seconds], 0, 20),
      within("Peak memory, MB", [peakMB], 0, 500),
    ];
  });
}

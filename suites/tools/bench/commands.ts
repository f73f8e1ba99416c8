/** What somebody waits for who works with the command line and keeps clusters by hand. */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { startCluster } from "../../../chaos/index.ts";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import type { Bench } from "./bench.ts";
import { figure, type Row } from "./row.ts";
import { withRecords } from "./scenario-batch.ts";

/** At once: ten hosts, each pair with a quorum service, a switch and a proxy of its own. */
const PAIRS = 5;

export function commands(bench: Bench): Promise<readonly Row[]> {
  return withRecords(async (out) => {
    const up: number[] = [];
    const down: number[] = [];
    for (let round = 1; round <= bench.count(5, 20); round += 1) {
      bench.say(`commands: ${PAIRS} pairs, round ${round}`);
      const start = performance.now();
      const clusters = await Promise.all(
        Array.from({ length: PAIRS }, (_, nth) => startCluster({ name: `pair/${nth}`, out })),
      );
      up.push(performance.now() - start);
      for (const cluster of clusters) {
        const began = performance.now();
        await cluster.close();
        down.push(performance.now() - began);
      }
    }
    return [
      figure("`--help`, whole process", helpMs(bench.count(20, 50)), {
        unit: "ms",
        bounds: [{ of: "p95", atMost: 250 }],
      }),
      figure(`${PAIRS} pairs with quorum, started at once, until all are redundant`, up, {
        unit: "ms",
        bounds: [{ of: "p50", atMost: 4_000 }],
      }),
      figure("stop a cluster and all its processes", down, {
        unit: "ms",
        bounds: [{ of: "max", atMost: 1_000 }],
      }),
    ];
  });
}

/** Unit: milliseconds. */
function helpMs(count: number): readonly number[] {
  return Array.from({ length: count }, () => {
    const start = performance.now();
    execFileSync(process.execPath, [join(packageRoot(), "harness/cli/bin.js"), "--help"], {
      timeout: 10_000,
    });
    return performance.now() - start;
  });
}

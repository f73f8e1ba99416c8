/**
 * Measures one cell of the accuracy table: one system on one test bed, at a given round trip and
 * packet loss. It prints the `Measurement`.
 * Usage: unshare --net --mount node cell.js <Cell as JSON> <built packet-link.c> <empty folder>
 */
import { execFileSync } from "node:child_process";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import type { SweepFlags } from "../../../../chaos/experiments/limits/flags.ts";
import { resyncSpecOf } from "../../../../chaos/experiments/limits/resync-trial.ts";
import { runPoint } from "../../../../chaos/experiments/limits/run-point.ts";
import { settingsOf } from "../../../../chaos/experiments/limits/settings.ts";
import { planOf } from "../../../../chaos/run/suite/options.ts";
import { startPacketLink } from "./packet-link.ts";

export interface Cell {
  readonly system: "pair" | "postgres";
  readonly bed: "packets" | "sim" | "local";
  readonly rttMs: number;
  readonly lossPercent: number;
  /** Single writes, one after another. */
  readonly writes: number;
  /** Times a resync beside this load instead. */
  readonly load?: SweepFlags;
}

const [json = "", program = "", folder = ""] = process.argv.slice(2);
const { system, bed, rttMs, lossPercent, writes, load } = JSON.parse(json) as Cell;
if (Object.keys(networkInterfaces()).length > 0) throw new Error("needs a new network namespace");
execFileSync("ip", ["link", "set", "lo", "up"]);
// The table is about the network. Cells that run side by side must not share a disk's queue.
execFileSync("mount", ["-t", "tmpfs", "-o", "mode=1777", "cell", folder]);
const proxy = bed === "packets" ? await startPacketLink(program) : undefined;
const settings = settingsOf({
  system,
  rtt: String(rttMs),
  loss: String(lossPercent),
  failureTimeout: "5s",
  request: "1 write",
  samples: String(writes),
  ...load,
});
const { dataBytes } = settings.description;
const { topology } = planOf({ seed: 1, level: 2 });
const spec = { ...topology, ...settings.sites[0], ...settings.system };
const { measurement } = await runPoint(
  {
    ...settings.method,
    // Leaves only a few samples to the phases before the requests. So few requests cannot decide
    // this objective, so all of them are made.
    isAdaptive: true,
    objectives: [
      { text: "", metric: { kind: "request", percentile: 99.999 }, bound: 1, isInclusive: false },
    ],
    // A real bed takes twice this many while it is undecided.
    samples: bed === "sim" ? writes : Math.ceil(writes / 2),
    isLatencyOnly: true,
    bed: bed === "sim" ? "sim" : "local",
    spec,
    ...(dataBytes !== undefined && { trial: { dataBytes }, spec: resyncSpecOf(spec) }),
    replay: "",
  },
  join(folder, "run"),
  {
    env: { ...process.env, ...(proxy && { FAULTLINE_TOXIPROXY: proxy }) },
    signal: new AbortController().signal,
    onProgress: () => undefined,
  },
);
process.stdout.write(JSON.stringify(measurement), () => process.exit(0));

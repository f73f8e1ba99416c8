/**
 * Measures one cell of the capacity table: one system on one test bed, with a given link and
 * load. It prints the `Measurement`.
 * Usage: unshare --net --mount node cell.js <Cell as JSON> <built packet-link.c> <empty folder>
 */
import { join } from "node:path";
import { planOf } from "../../../../chaos/run/suite/options.ts";
import { resyncSpecOf } from "../../../../chaos/uses/distance/measurement/resync-trial.ts";
import { runPoint } from "../../../../chaos/uses/distance/measurement/run-point.ts";
import type { SweepFlags } from "../../../../chaos/uses/distance/question/flags.ts";
import { settingsOf } from "../../../../chaos/uses/distance/question/settings.ts";
import { prepareNamespaces, startPacketLink } from "./packet-link.ts";

export interface Cell {
  readonly bed: "packets" | "sim" | "local";
  /** The system, its link and its load. With `dataSize`, a resync is timed instead of requests. */
  readonly flags: SweepFlags;
  readonly requests: number;
  /** Copies this many times as much in a resync. */
  readonly scale?: number;
}

const [json = "", program = "", folder = ""] = process.argv.slice(2);
const { bed, flags, requests, scale = 1 } = JSON.parse(json) as Cell;
prepareNamespaces(folder);
const proxy = bed === "packets" ? await startPacketLink(program) : undefined;
const settings = settingsOf({ failureTimeout: "5s", request: "1 write", guest: "kv", ...flags });
const realBed = bed === "sim" ? "sim" : "local";
const { dataBytes } = settings.description;
const { topology } = planOf({ seed: 1, level: flags.level === "3" ? 3 : 2 });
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
    samples: Math.ceil(requests / 2),
    isLatencyOnly: true,
    bed: realBed,
    spec,
    ...(dataBytes !== undefined && {
      trial: { dataBytes, scale },
      spec: resyncSpecOf(spec, realBed, scale),
    }),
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

/** Measures every point of a sweep on a cluster of its own. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { HarnessError } from "../../harness/errors.ts";
import { makeFolder } from "../../harness/record/make-folder.ts";
import { RUN_FILES } from "../../harness/record/run-folder.ts";
import { type LineWriter, openEvents, openHistory } from "../../harness/record/writer.ts";
import type { ClusterSpec } from "../../harness/rig/rig.ts";
import { describeDistance } from "../../reports/limits/answer.ts";
import type { Sweep } from "../../reports/limits/sweep.ts";
import { interruptibleRig } from "../interruptible-rig.ts";
import { planOf } from "../suite/options.ts";
import { saveSweep } from "./folder.ts";
import { Load } from "./load.ts";
import { measurePoint } from "./point.ts";
import type { Settings } from "./settings.ts";
import type { StartTestbed } from "./testbed.ts";

export interface SweepRun {
  readonly settings: Settings;
  readonly origin: Pick<Sweep, "commit" | "environment" | "bed" | "seed">;
  readonly folder: string;
  readonly start: StartTestbed;
  readonly signal: AbortSignal;
  readonly onProgress: (line: string) => void;
}

/** Saves the sweep after each point. An interruption or a `failure` keeps the points so far. */
export async function runSweep(run: SweepRun): Promise<{ sweep: Sweep; failure: unknown }> {
  const { sites, levels, objectives, routeFactor, unit, conditions } = run.settings;
  const sweep: Sweep = {
    schema: 1,
    ...run.origin,
    proxy: "not started",
    routeFactor,
    unit,
    conditions,
    levels,
    objectives: objectives.map(({ text }) => text),
    rttsMs: sites.map(({ linkDelayMs }) => 2 * linkDelayMs),
    measurements: [],
  };
  // The levels take turns, so that a change in the machine's speed affects both alike.
  const specs = sites.flatMap((site) =>
    levels.map((level) => ({ ...planOf({ seed: sweep.seed, level }).topology, ...site })),
  );
  try {
    for (const [index, spec] of specs.entries()) {
      // A simulated point never yields to the event loop, which delivers signals.
      await setImmediate(undefined, { signal: run.signal });
      const rtt = 2 * spec.linkDelayMs;
      const where = `${describeDistance(rtt, sweep)} (${rtt.toFixed(1)} ms round trip)`;
      run.onProgress(`point ${index + 1} of ${specs.length}: Level ${spec.level} at ${where}`);
      await addPoint(sweep, spec, run);
    }
    return { sweep, failure: null };
  } catch (failure: unknown) {
    return { sweep, failure: run.signal.aborted ? null : failure };
  }
}

async function addPoint(sweep: Sweep, spec: ClusterSpec, run: SweepRun): Promise<void> {
  const runDir = join(run.folder, "points", `level${spec.level}-${2 * spec.linkDelayMs}ms`);
  makeFolder(runDir);
  const started = await run.start(spec, runDir);
  const bed = { ...started, rig: interruptibleRig(started.rig, run.signal) };
  const load = new Load(bed);
  const { impairment, samples } = run.settings;
  sweep.proxy = bed.rig.proxy;
  let leftovers: readonly string[];
  try {
    sweep.measurements.push(await measurePoint({ bed, load, spec, impairment, samples }));
    saveSweep(run.folder, sweep);
  } finally {
    leftovers = await bed.rig.teardown();
    writeLines(openEvents(join(runDir, RUN_FILES.events)), bed.rig.events());
    writeLines(openHistory(join(runDir, RUN_FILES.history)), load.history);
  }
  if (leftovers.length > 0) {
    throw new HarnessError("LEFTOVERS", `still running: ${leftovers.join("; ")}`, {
      hint: "Stop them by hand, so that they do not disturb the next sweep.",
    });
  }
  if (sweep.measurements.at(-1)?.violations.length === 0) {
    rmSync(join(runDir, "disks"), { recursive: true, force: true });
  }
}

function writeLines<Line>(writer: LineWriter<Line>, lines: readonly Line[]): void {
  for (const line of lines) writer.write(line);
  writer.close();
}

/** Starts a cluster, measures one point on it, and records its events and history. */
import { join } from "node:path";
import { makeFolder } from "../../../harness/record/make-folder.ts";
import { RUN_FILES } from "../../../harness/record/run-folder.ts";
import { type LineWriter, openEvents, openHistory } from "../../../harness/record/writer.ts";
import type { Measurement } from "../../../reports/limits/sweep.ts";
import type { BedName } from "../../plan/choices.ts";
import { interruptibleRig } from "../../run/interruptible-rig.ts";
import { Load } from "./load.ts";
import { type Experiment, measurePoint } from "./point.ts";
import { type Context, startTestbed } from "./testbed.ts";

export interface PointJob extends Omit<Experiment, "bed" | "load"> {
  readonly bed: BedName;
}

export interface PointResult {
  readonly measurement: Measurement;
  readonly proxy: string;
  /** What the teardown could not stop. */
  readonly leftovers: readonly string[];
}

export async function runPoint(
  job: PointJob,
  runDir: string,
  context: Context,
): Promise<PointResult> {
  makeFolder(runDir);
  const started = await startTestbed(job.bed, job.spec, { ...context, runDir });
  const rig = interruptibleRig(started.rig, context.signal);
  const bed = { ...started, rig };
  const load = new Load(bed);
  try {
    const measurement = await measurePoint({ ...job, bed, load });
    return { measurement, proxy: rig.proxy, leftovers: await rig.teardown() };
  } finally {
    await rig.teardown();
    writeLines(openEvents(join(runDir, RUN_FILES.events)), rig.events());
    writeLines(openHistory(join(runDir, RUN_FILES.history)), load.history);
  }
}

function writeLines<Line>(writer: LineWriter<Line>, lines: readonly Line[]): void {
  for (const line of lines) writer.write(line);
  writer.close();
}

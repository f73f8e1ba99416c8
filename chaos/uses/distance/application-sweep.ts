/** Measures all points of a whole application on one cluster, so that its stack starts only once. */

import { join } from "node:path";
import { applicationSiteOf } from "../../../harness/guests/compose/project/application.ts";
import type { Sweep } from "../../../reports/limits/sweep.ts";
import { saveSweep } from "./folder.ts";
import type { PointJob } from "./measurement/run-point.ts";
import { runPointInCompose, type SweepRun } from "./point-runner.ts";
import { specOf } from "./sweeper.ts";

export async function sweepApplication(sweep: Sweep, run: SweepRun): Promise<void> {
  const { method, levels, sites, system, stretch, timeLimitMs } = run.settings;
  const site = applicationSiteOf(system);
  const spec = { ...specOf(run, Math.max(...levels), sites[0]), preferred: site };
  const { rttsMs } = sweep;
  const isAsked = rttsMs.length === 1;
  const allowedMs = Number.isFinite(timeLimitMs) ? timeLimitMs : undefined;
  const job: PointJob = {
    ...method,
    bed: run.origin.bed,
    spec,
    isAsked,
    replay: run.replayOf(spec),
    placements: { rttsMs, stretch: isAsked ? stretch : undefined, allowedMs },
  };
  const runDir = join(run.folder, "points", "application");
  sweep.application = { site, series: [] };
  const {
    measurement: checks,
    series = [],
    proxy,
  } = await runPointInCompose(job, runDir, run, () => 0);
  const [writes, ...others] = series;
  const [first = checks, ...rest] = writes?.measurements ?? [];
  const { violations, lostWrites, divergentBlocks, incomplete, isUnchecked, overload } = checks;
  const stopped = incomplete !== null && { incomplete, isUnchecked, overload };
  sweep.measurements = [{ ...first, violations, lostWrites, divergentBlocks, ...stopped }, ...rest];
  sweep.stretchMeasurements = writes?.stretchMeasurements;
  sweep.application = { site, series: others };
  sweep.proxy = proxy;
  saveSweep(run.folder, sweep);
  if (violations.length > 0) run.onFailed(runDir, job.replay);
}

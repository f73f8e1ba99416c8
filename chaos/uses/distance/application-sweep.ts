/** Measures all points of a whole application on one cluster, so that its stack starts only once. */

import { join } from "node:path";
import { applicationSiteOf } from "../../../harness/guests/compose/project/application.ts";
import type { SiteName } from "../../../harness/rig/rig.ts";
import type { Sweep } from "../../../reports/limits/sweep.ts";
import { saveSweep } from "./folder.ts";
import type { PointJob, PointResult } from "./measurement/run-point.ts";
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
  const take = (result: PointResult): void => {
    Object.assign(sweep, partsOf(result, site));
    saveSweep(run.folder, sweep);
  };
  const onAnswer = (result: PointResult): void => {
    take(result);
    run.onAnswer(sweep);
  };
  const result = await runPointInCompose(job, runDir, run, () => 0, onAnswer);
  take(result);
  if (result.measurement.violations.length > 0) run.onFailed(runDir, job.replay);
}

/** The first point also carries the checks of the failover. */
function partsOf(
  { measurement: checks, series = [], proxy }: PointResult,
  site: SiteName,
): Pick<Sweep, "measurements" | "stretchMeasurements" | "application" | "proxy"> {
  const [writes, ...others] = series;
  const [first = checks, ...rest] = writes?.measurements ?? [];
  const { violations, lostWrites, divergentBlocks, incomplete, isUnchecked, overload } = checks;
  const stopped = incomplete !== null && { incomplete, isUnchecked, overload };
  return {
    measurements: [{ ...first, violations, lostWrites, divergentBlocks, ...stopped }, ...rest],
    stretchMeasurements: writes?.stretchMeasurements,
    application: { site, series: others },
    proxy,
  };
}

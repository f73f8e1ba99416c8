/** Measures every point of a sweep on a cluster of its own. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { usesContainers } from "../../../harness/record/beds.ts";
import type { ClusterSpec } from "../../../harness/rig/rig.ts";
import { systemOf } from "../../../harness/systems/registry.ts";
import { describeDistance } from "../../../reports/limits/answer.ts";
import type { Sweep } from "../../../reports/limits/sweep.ts";
import { subjectOf } from "../../../reports/limits/sweep.ts";
import { planOf } from "../../run/suite/options.ts";
import { startSession } from "../compose/session.ts";
import { saveSweep } from "../limits/folder.ts";
import { type PointJob, type PointResult, runPoint } from "../limits/run-point.ts";
import type { Settings } from "../limits/settings.ts";
import type { Context } from "../limits/testbed.ts";

export interface SweepRun extends Context {
  readonly settings: Settings;
  readonly origin: Pick<Sweep, "commit" | "environment" | "seed"> & Pick<PointJob, "bed">;
  readonly folder: string;
  readonly replayOf: (spec: ClusterSpec) => string;
  /** Called for each point that fails a safety check. */
  readonly onFailed: (runDir: string, replay: string) => void;
}

/** Saves the sweep after each point. An interruption or a `failure` keeps the points so far. */
export async function runSweep(run: SweepRun): Promise<{ sweep: Sweep; failure: unknown }> {
  const { sites, levels, objectives, routeFactor, unit, conditions } = run.settings;
  const { system } = run.settings;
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
    ...(systemOf(system).level === 0 ? await describeSystem(run) : {}),
  };
  // The levels take turns, so that a change in the machine's speed affects both alike.
  const specs = sites.flatMap((site) =>
    sweep.levels.map((level) => ({
      ...planOf({ seed: sweep.seed, ...(level === 0 ? {} : { level }) }).topology,
      ...site,
      ...system,
    })),
  );
  if (run.settings.hasDr) {
    const { topology } = planOf({ seed: sweep.seed, level: levels[0] === 3 ? 3 : 2 });
    specs.push(...sweep.rttsMs.map((dr) => ({ ...topology, ...system, dr })));
    specs.sort((left, right) => rttOf(left) - rttOf(right));
  }
  try {
    for (const [index, spec] of specs.entries()) {
      // A simulated point never yields to the event loop, which delivers signals.
      await setImmediate(undefined, { signal: run.signal });
      const rtt = rttOf(spec);
      const where = `${describeDistance(rtt, sweep)} (${rtt.toFixed(1)} ms round trip)`;
      run.onProgress(
        `point ${index + 1} of ${specs.length}: ${subjectOf(spec.level, sweep)}${spec.dr === undefined ? "" : " with DR"} at ${where}`,
      );
      await addPoint(sweep, spec, run);
    }
    return { sweep, failure: null };
  } catch (failure: unknown) {
    return { sweep, failure: run.signal.aborted ? null : failure };
  }
}

async function describeSystem({
  settings,
  env,
}: SweepRun): Promise<Pick<Sweep, "system" | "levels" | "conditions">> {
  const system = systemOf(settings.system);
  const version = `${system.name} ${(await system.installed?.(env)) ?? ""}`.trim();
  const options = Object.entries(settings.system.options ?? {}).map((it) => it.join("="));
  return {
    system: system.name,
    levels: [0],
    conditions: [version, ...options, ...settings.conditions],
  };
}

const rttOf = ({ dr, linkDelayMs }: ClusterSpec): number => dr ?? 2 * linkDelayMs;

async function addPoint(sweep: Sweep, spec: ClusterSpec, run: SweepRun): Promise<void> {
  const runDir = join(
    run.folder,
    "points",
    `${sweep.system ?? `level${spec.level}`}${spec.dr === undefined ? "" : "-dr"}-${rttOf(spec)}ms`,
  );
  const { impairment, samples } = run.settings;
  const job = { bed: run.origin.bed, spec, impairment, samples, replay: run.replayOf(spec) };
  // Only the first start has news, such as the installation of Toxiproxy.
  const context = sweep.measurements.length === 0 ? run : { ...run, onProgress: () => undefined };
  const measure = usesContainers(job.bed) ? runPointInCompose : runPoint;
  const { measurement, proxy } = await measure(job, runDir, context);
  sweep.proxy = proxy;
  if (spec.dr === undefined) sweep.measurements.push(measurement);
  else sweep.drMeasurements = [...(sweep.drMeasurements ?? []), measurement];
  saveSweep(run.folder, sweep);
  if (measurement.violations.length > 0) run.onFailed(runDir, job.replay);
  else rmSync(join(runDir, "disks"), { recursive: true, force: true });
}

async function runPointInCompose(
  job: PointJob,
  runDir: string,
  context: Context,
): Promise<PointResult> {
  const session = await startSession(job.spec, context);
  try {
    return await session.worker.measure(job);
  } finally {
    await session.end(runDir);
  }
}

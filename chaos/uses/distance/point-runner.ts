/** Runs one point of a sweep on the right bed, within its time, and tidies its folder. */

import { rmSync } from "node:fs";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { isSimulated, usesContainers } from "../../../harness/record/beds.ts";
import { makeFolder } from "../../../harness/record/make-folder.ts";
import type { ClusterSpec } from "../../../harness/rig/rig.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { hasSecrets } from "../../../harness/support/secrets.ts";
import { describeDistance } from "../../../reports/limits/answer.ts";
import { type Measurement, type Sweep, subjectOf } from "../../../reports/limits/sweep.ts";
import { startSession } from "../../run/compose/session.ts";
import { isBeyondRealHosts, LIGHT_LOAD } from "./load/load.ts";
import { type PointJob, type PointResult, runPoint } from "./measurement/run-point.ts";
import type { Context } from "./measurement/testbed.ts";
import type { Method } from "./question/method.ts";
import type { Settings } from "./question/settings.ts";
import type { TimeLimit } from "./time-limit.ts";

export interface SweepRun extends Context {
  readonly settings: Settings;
  readonly origin: Pick<Sweep, "commit" | "environment" | "seed" | "startedAt"> &
    Pick<PointJob, "bed">;
  readonly folder: string;
  /** Set for the points of slower disks than the sweep's own. */
  readonly slowerFlushMs?: number;
  readonly replayOf: (spec: ClusterSpec) => string;
  /** Called once the distance that was asked about is measured, before any other point. */
  readonly onAnswer: (sweep: Sweep) => void;
  /** Called for each point that fails a safety check. */
  readonly onFailed: (runDir: string, replay: string) => void;
}

/** The simulator's part of a point's time, where real processes follow it. */
const MODEL_SHARE = 0.5;

/** A method, which may name another bed than the sweep's. */
export type Job = Method & Partial<Pick<PointJob, "bed">>;

const rttOf = ({ dr, linkDelayMs }: ClusterSpec): number => dr ?? 2 * linkDelayMs;

export class PointRunner {
  readonly #sweep: Sweep;
  readonly #run: SweepRun;
  readonly #clock: TimeLimit;

  constructor(sweep: Sweep, run: SweepRun, clock: TimeLimit) {
    this.#sweep = sweep;
    this.#run = run;
    this.#clock = clock;
  }

  /** On real processes, a guest that can be simulated is measured in the simulator first. */
  async measureWithModel(
    spec: ClusterSpec,
    method: Method,
    label: string,
    suffix: string,
  ): Promise<Measurement | null> {
    const { bed, measurements, system } = this.#sweep;
    if (isSimulated(bed)) return this.measure(spec, method, label, suffix);
    const earlier = measurements.find(
      ({ level, counts }) => counts && (system !== undefined || level === spec.level),
    );
    const counted = { ...method, counts: earlier?.counts };
    if (method.basis?.source !== "simulated") return this.measure(spec, counted, label, suffix);
    const real = { ...counted, countsFromOtherSite: false };
    const endsAt = method.endsAt && Date.now() + MODEL_SHARE * (method.endsAt - Date.now());
    const model = await this.measure(
      spec,
      { ...method, endsAt, bed: "sim" },
      `${label}, simulated`,
      `${suffix}-sim`,
    );
    const isLightened = isBeyondRealHosts(method);
    const runnable = isLightened ? { ...real, ...LIGHT_LOAD } : real;
    const point = model && (await this.measure(spec, runnable, label, suffix));
    if (model === null || point === null) return null;
    return {
      ...point,
      model,
      ...(isLightened && { isLightened }),
      violations: [...point.violations, ...model.violations],
    };
  }

  /** Null if the time ran out before there was anything to keep. */
  async measure(
    spec: ClusterSpec,
    method: Job,
    label: string,
    suffix: string,
  ): Promise<Measurement | null> {
    const sweep = this.#sweep;
    const run = this.#run;
    // A simulated point never yields to the event loop, which delivers signals.
    await setImmediate(undefined, { signal: run.signal });
    const endsAt = method.endsAt ?? this.#clock.endOf(1);
    const isLate = (): boolean => Date.now() >= (endsAt ?? Infinity) && !run.signal.aborted;
    const rtt = rttOf(spec);
    const where = `${describeDistance(rtt, sweep)} (${rtt.toFixed(1)} ms round trip)`;
    const subject = `${subjectOf(spec.level, sweep)}${spec.dr === undefined ? "" : " with DR"}`;
    const { slowerFlushMs } = run;
    const disks = slowerFlushMs === undefined ? "" : `-flush${slowerFlushMs}ms`;
    const name = `${sweep.system ?? `level${spec.level}`}${suffix}${disks}-${rtt}ms`;
    const runDir = join(run.folder, "points", name);
    const job = { bed: run.origin.bed, ...method, endsAt, spec, replay: run.replayOf(spec) };
    // Only the first start has progress worth printing, such as the installation of Toxiproxy.
    const onProgress = sweep.measurements.length === 0 ? run.onProgress : () => undefined;
    const context = { ...run, onProgress, onStep: run.onProgress };
    // The first start builds the images, which can take longer than the whole limit.
    const excuse = (startMs: number): number =>
      sweep.measurements.length === 0 ? this.#clock.extend(startMs) : 0;
    const measure = (): Promise<PointResult> =>
      usesContainers(job.bed)
        ? runPointInCompose(job, runDir, context, excuse)
        : runPoint(job, runDir, context);
    let result: PointResult | null = null;
    try {
      if (!isLate()) {
        run.onProgress(`${label}: ${subject} at ${where}`);
        rmSync(runDir, { recursive: true, force: true });
        result = await this.#clock.timed(measure);
      }
    } catch (error: unknown) {
      // The time limit aborts a cluster's start. A failure of the harness still counts.
      if (!isLate() || error instanceof HarnessError) throw error;
    }
    // A point that was stopped before its round trip was measured has no place on a curve.
    const isEmpty =
      method.trial === undefined &&
      result?.measurement.isOutOfTime === true &&
      result.measurement.rttBeforeMs === 0;
    if (result === null || isEmpty) {
      sweep.isOutOfTime = true;
      return null;
    }
    if (job.bed === sweep.bed) sweep.proxy = result.proxy;
    const hasFailed = result.measurement.violations.length > 0;
    if (hasFailed) run.onFailed(runDir, job.replay);
    const unwanted = method.trial && !hasFailed ? runDir : join(runDir, "disks");
    // Secrets cannot be removed from a disk.
    if (!hasFailed || hasSecrets()) rmSync(unwanted, { recursive: true, force: true });
    return result.measurement;
  }
}

/**
 * @param excuse takes the start-up time, and returns how much of it extends the deadline
 * @param answer gets an application's result at the asked distance, before its limit is tried
 */
export async function runPointInCompose(
  job: PointJob,
  runDir: string,
  context: Context,
  excuse: (startMs: number) => number,
  answer: (result: PointResult) => void = () => undefined,
): Promise<PointResult> {
  const began = Date.now();
  const workload = job.placements && job.workload?.name;
  const session = await startSession<PointJob, PointResult>(job.spec, {
    ...context,
    workload,
    answer,
  });
  let result: PointResult | undefined;
  try {
    const excusedMs = excuse(Date.now() - began);
    result = await session.worker.measure({ ...job, endsAt: job.endsAt && job.endsAt + excusedMs });
    return result;
  } finally {
    makeFolder(runDir);
    await session.end(runDir, result === undefined);
  }
}

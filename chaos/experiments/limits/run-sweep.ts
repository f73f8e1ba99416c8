/**
 * Runs the sweep of `faultline limits`. A sweep is a series of points, each one distance at one
 * protection level, measured on a fresh cluster. `runSweep` measures the planned points, and then
 * adds points near the limit, the distance at which the first objective fails.
 */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { isSimulated, usesContainers } from "../../../harness/record/beds.ts";
import type { ClusterSpec } from "../../../harness/rig/rig.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { systemOf } from "../../../harness/systems/registry.ts";
import { describeDistance } from "../../../reports/limits/answer.ts";
import { isLinkFull } from "../../../reports/limits/capacity.ts";
import { brokenRequirement, meets } from "../../../reports/limits/limit.ts";
import { samplesNeeded } from "../../../reports/limits/objective.ts";
import {
  askedRtt,
  isUsable,
  type Measurement,
  type Sweep,
  subjectOf,
} from "../../../reports/limits/sweep.ts";
import type { Sites } from "../../plan/sites.ts";
import { startSession } from "../../run/compose/session.ts";
import { planOf } from "../../run/suite/options.ts";
import type { Method } from "./experiment.ts";
import { saveSweep } from "./folder.ts";
import { objectivesOfStretch } from "./link-decision.ts";
import { resyncSpecOf } from "./resync-trial.ts";
import { type PointJob, type PointResult, runPoint } from "./run-point.ts";
import { nextRtt } from "./search.ts";
import type { Settings } from "./settings.ts";
import type { Context } from "./testbed.ts";
import { TimeLimit } from "./time-limit.ts";

export interface SweepRun extends Context {
  readonly settings: Settings;
  readonly origin: Pick<Sweep, "commit" | "environment" | "seed" | "startedAt"> &
    Pick<PointJob, "bed">;
  readonly folder: string;
  readonly replayOf: (spec: ClusterSpec) => string;
  /** Called once the distance that was asked about is measured, before any other point. */
  readonly onAnswer: (sweep: Sweep) => void;
  /** Called for each point that fails a safety check. */
  readonly onFailed: (runDir: string, replay: string) => void;
}

/** A point that a busy machine disturbed is repeated, until this many repeats in a row fail too. */
const FUTILE_REPEATS_MAX = 2;
/** Enough for a median, which is all that a line through two points needs. */
const BRIEF_SAMPLES = 100;
/** The most outage and stall lengths to replay, longest first. Shorter ones cost no more. */
const REPLAYS_MAX = 8;

type CurveName = "measurements" | "drMeasurements" | "stretchMeasurements";

/** Saves the sweep after each point. An interruption or a `failure` keeps the points so far. */
export async function runSweep(run: SweepRun): Promise<{ sweep: Sweep; failure: unknown }> {
  const { sites, levels, method, system, description } = run.settings;
  const sweep: Sweep = {
    schema: 1,
    ...run.origin,
    proxy: "not started",
    ...description,
    levels,
    objectives: method.objectives.map(({ text }) => text),
    rttsMs: sites.map(({ linkDelayMs }) => 2 * linkDelayMs),
    measurements: [],
    ...(systemOf(system).vms !== undefined ? {} : await describeSystem(run)),
    isCutShort: true,
  };
  try {
    const sweeper = new Sweeper(sweep, run);
    await sweeper.measurePlanned();
    // Other distances say nothing about a link that changes.
    const isSteady = sweep.link?.stretch === undefined;
    if (run.settings.isSearch && isSteady) await sweeper.search();
    sweep.isCutShort = false;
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
  const version = `${system.name} ${(await system.servers?.installed?.(env)) ?? ""}`.trim();
  const options = Object.entries(settings.system.options ?? {}).map((option) => option.join("="));
  return {
    system: system.name,
    levels: [0],
    conditions: [version, ...options, ...settings.description.conditions],
  };
}

const rttOf = ({ dr, linkDelayMs }: ClusterSpec): number => dr ?? 2 * linkDelayMs;

class Sweeper {
  readonly #sweep: Sweep;
  readonly #run: SweepRun;
  readonly #clock: TimeLimit;
  #futileRepeats = 0;

  constructor(sweep: Sweep, run: SweepRun) {
    this.#sweep = sweep;
    this.#run = run;
    this.#clock = new TimeLimit(run.settings.timeLimitMs);
  }

  /** The levels take turns, so that a change in the machine's speed affects both alike. */
  async measurePlanned(): Promise<void> {
    const { sites, hasDr, method } = this.#run.settings;
    const { levels } = this.#sweep;
    const isAsked = sites.length === 1;
    const count = sites.length * (levels.length + Number(hasDr));
    let number = 0;
    const label = (): string => `point ${++number} of ${count}`;
    for (const site of sites) {
      for (const [index, level] of levels.entries()) {
        // Each level gets an equal part of the time that is left.
        const share = isAsked ? 1 / (levels.length - index) : 1;
        await this.#addLevel(this.#specOf(level, site), { ...method, isAsked }, label(), share);
      }
      // A URL is known to cross the link only after a second distance.
      if (isAsked && this.#sweep.isExternal !== true) this.#run.onAnswer(this.#sweep);
      if (!hasDr) continue;
      const spec = { ...this.#specOf(levels[0] ?? 2), dr: 2 * site.linkDelayMs };
      await this.#add("drMeasurements", spec, { ...method, objectives: [] }, label());
    }
  }

  /** Adds points to each level until `nextRtt` has located its limit or the time is up. */
  async search(): Promise<void> {
    const { method, sitesAt } = this.#run.settings;
    const sweep = this.#sweep;
    const isLatency = method.objectives.every(
      ({ metric }) => metric.kind !== "downtime" && metric.kind !== "throughput",
    );
    const isBrief =
      askedRtt(sweep) !== null && !isSimulated(sweep.bed) && method.isAdaptive === true;
    const needed = method.objectives.map(({ metric }) => samplesNeeded(metric));
    const samples = isBrief ? Math.max(BRIEF_SAMPLES, ...needed) : method.samples;
    const searching = new Set(sweep.levels);
    while (searching.size > 0) {
      for (const level of searching) {
        const rtt = nextRtt(sweep, level, method.objectives);
        const sites = rtt === null ? null : sitesAt(rtt);
        if (sites === null || !this.#clock.hasTimeForPoint()) {
          // For a single distance the limit is optional, so the answer is complete without it.
          if (sites !== null && askedRtt(sweep) === null) sweep.isOutOfTime = true;
          searching.delete(level);
          continue;
        }
        // For a range, the HTML report gives the cost of a site loss at the farthest passing point.
        const isCovered = sweep.measurements.some(
          (point) =>
            point.level === level &&
            point.setRttMs > 2 * sites.linkDelayMs &&
            point.downtimeMs !== null &&
            (askedRtt(sweep) !== null ||
              method.objectives.every((objective) => meets(point, objective))),
        );
        const isSound = sweep.measurements.every((point) => brokenRequirement(point) === null);
        const isLatencyOnly = isLatency && isSound && (isCovered || isBrief);
        const own = { ...method, samples, isLatencyOnly, ...(isBrief && { isAdaptive: false }) };
        await this.#addLevel(
          this.#specOf(level, sites),
          own,
          isBrief ? "a brief look for the limit" : "search",
        );
      }
    }
  }

  #specOf(level: number, sites?: Sites): ClusterSpec {
    const { topology } = planOf({ seed: this.#sweep.seed, level: level === 3 ? 3 : 2 });
    const { system, description } = this.#run.settings;
    return { ...topology, ...sites, ...system, bootDelayMs: description.bootMs ?? 0 };
  }

  /**
   * Measures a point, and then the extras that its answer needs, each on a fresh cluster: the
   * trials (see `Trial`) and the worst stretch of the `--ping` file.
   * @param share the fraction of the remaining time that all of this may take
   */
  async #addLevel(spec: ClusterSpec, method: Method, label: string, share = 1): Promise<void> {
    const { stretch } = this.#run.settings;
    const { dataBytes, link } = this.#sweep;
    const { isAsked = false, objectives = [] } = method;
    const hasStretch = isAsked && stretch !== undefined;
    const lengthsMs = [...new Set(isAsked ? link?.interruptions.map(({ forMs }) => forMs) : [])];
    const trials = Number(dataBytes !== undefined) + Number(lengthsMs.length > 0);
    // A trial takes no samples, so it needs a third of a point's time.
    const parts = 1 + Number(hasStretch) + trials / 3;
    const timed = { ...method, endsAt: this.#clock.endOf(share / parts) };
    const point = await this.#addUndisturbed(spec, timed, label);
    if (point === null || point.violations.length > 0) return;
    if (isAsked && isLinkFull(point)) await this.#recount(point, spec, method);
    if (link !== undefined && lengthsMs.length > 0) {
      const outages = { lengthsMs: lengthsMs.slice(0, REPLAYS_MAX), timeoutMs: link.timeoutMs };
      await this.#addTrial(point, spec, { ...method, trial: { outages } }, "replaying outages");
    }
    if (dataBytes !== undefined && brokenRequirement(point) === null) {
      // Every resync runs at Level 2, so the levels share one.
      const { resync } =
        this.#sweep.measurements.find(
          (other) => other.setRttMs === point.setRttMs && other.resync,
        ) ?? {};
      const trial = { ...method, trial: { dataBytes } };
      if (resync !== undefined) point.resync = resync;
      else await this.#addTrial(point, resyncSpecOf(spec), trial, "timing a resync");
    }
    if (!hasStretch) return;
    // The stretch is the last part of this level's share, and the later levels keep theirs.
    const ownShare = share / parts;
    const endsAt = this.#clock.endOf(ownShare / (ownShare + 1 - share));
    const own = objectivesOfStretch(objectives);
    const isLatencyOnly = own.every(({ metric }) => "percentile" in metric);
    const impairment = { ...stretch, hasHandshake: method.impairment?.hasHandshake };
    const worst = { ...method, objectives: own, impairment, isLatencyOnly, endsAt };
    await this.#add("stretchMeasurements", spec, worst, "the link's worst stretch");
  }

  /**
   * Measures a point, and once more if the machine was busy, since a range's limit needs
   * undisturbed points. A single distance keeps its first samples.
   */
  async #addUndisturbed(
    spec: ClusterSpec,
    method: Method,
    label: string,
  ): Promise<Measurement | null> {
    const first = await this.#add("measurements", spec, method, label);
    if (first === null || askedRtt(this.#sweep) !== null) return first;
    const isFinal = isUsable(first) || first.violations.length > 0;
    const isFutile = this.#futileRepeats >= FUTILE_REPEATS_MAX || !this.#clock.hasTimeForPoint();
    if (isFinal || isFutile) return first;
    const again = `repeating (${first.overload.join(", ")})`;
    const second = await this.#add("measurements", spec, method, again);
    this.#futileRepeats = second !== null && isUsable(second) ? 0 : this.#futileRepeats + 1;
    return second ?? first;
  }

  /** Measures a point and saves it, replacing any earlier measurement of the same point. */
  async #add(
    curve: CurveName,
    spec: ClusterSpec,
    method: Method,
    label: string,
  ): Promise<Measurement | null> {
    const suffix = { measurements: "", drMeasurements: "-dr", stretchMeasurements: "-stretch" };
    const measurement = await this.#measure(spec, method, label, suffix[curve]);
    if (measurement === null) return null;
    const isOther = ({ level, setRttMs }: Measurement): boolean =>
      level !== measurement.level || setRttMs !== measurement.setRttMs;
    this.#sweep[curve] = [...(this.#sweep[curve] ?? []).filter(isOther), measurement];
    saveSweep(this.#run.folder, this.#sweep);
    return measurement;
  }

  /**
   * Counts the load's bytes again without the bandwidth limit, to give a figure to size a link by.
   * The count on a saturated link includes its backlog and the writes that were sent again.
   */
  async #recount(point: Measurement, spec: ClusterSpec, method: Method): Promise<void> {
    const link = point.bandwidth?.link ?? null;
    if (link === null || method.impairment === null) return;
    const impairment = { ...method.impairment, rateKBps: 0 };
    const unlimited = { ...method, impairment, trial: { isCountOnly: true } } as const;
    const result = await this.#measure(spec, unlimited, "counting the load's bytes", "-trial");
    point.violations.push(...(result?.violations ?? []));
    const needed = result?.bandwidth?.needed ?? 0;
    // The link was seen to be full, which a second, shorter count does not overturn.
    if (needed >= link) point.bandwidth = { needed, link };
    saveSweep(this.#run.folder, this.#sweep);
  }

  /** Runs a trial and copies its results into `point`. */
  async #addTrial(
    point: Measurement,
    spec: ClusterSpec,
    method: Method,
    label: string,
  ): Promise<void> {
    const result = await this.#measure(spec, method, label, "-trial");
    if (result === null || result.isOutOfTime === true) point.isOutOfTime = true;
    if (result === null) return;
    const { resync, replays, violations, overload, incomplete } = result;
    Object.assign(point, resync && { resync }, replays && { replays });
    point.violations.push(...violations);
    if (isUsable(point)) point.overload = overload;
    if (result.isOutOfTime !== true) point.incomplete ??= incomplete;
    saveSweep(this.#run.folder, this.#sweep);
  }

  /** Null if the time ran out before there was anything to keep. */
  async #measure(
    spec: ClusterSpec,
    method: Method,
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
    const name = `${sweep.system ?? `level${spec.level}`}${suffix}-${rtt}ms`;
    const runDir = join(run.folder, "points", name);
    const job = { ...method, endsAt, bed: run.origin.bed, spec, replay: run.replayOf(spec) };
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
    sweep.proxy = result.proxy;
    if (result.measurement.violations.length > 0) run.onFailed(runDir, job.replay);
    else rmSync(method.trial ? runDir : join(runDir, "disks"), { recursive: true, force: true });
    return result.measurement;
  }
}

/** @param excuse takes the start-up time, and returns how much of it extends the deadline */
async function runPointInCompose(
  job: PointJob,
  runDir: string,
  context: Context,
  excuse: (startMs: number) => number,
): Promise<PointResult> {
  const began = Date.now();
  const session = await startSession<PointJob, PointResult>(job.spec, context);
  try {
    const excusedMs = excuse(Date.now() - began);
    return await session.worker.measure({ ...job, endsAt: job.endsAt && job.endsAt + excusedMs });
  } finally {
    await session.end(runDir);
  }
}

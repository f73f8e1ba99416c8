/** Measures every point of a sweep on a cluster of its own, and adds points near the limit. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { isSimulated, usesContainers } from "../../../harness/record/beds.ts";
import type { ClusterSpec } from "../../../harness/rig/rig.ts";
import { hasCapability, systemOf } from "../../../harness/systems/registry.ts";
import { describeDistance } from "../../../reports/limits/answer.ts";
import { type Curve, DOUBTS } from "../../../reports/limits/curves.ts";
import { brokenRequirement } from "../../../reports/limits/limit.ts";
import { type Objective, samplesNeeded } from "../../../reports/limits/objective.ts";
import {
  askedRtt,
  isUsable,
  type Measurement,
  type Sweep,
  subjectOf,
} from "../../../reports/limits/sweep.ts";
import { samplesTaken, samplesWanted } from "../../../reports/limits/warnings.ts";
import type { Sites } from "../../plan/sites.ts";
import { startSession } from "../../run/compose/session.ts";
import { planOf } from "../../run/suite/options.ts";
import { decide } from "./decision.ts";
import type { Method } from "./experiment.ts";
import { curveOf } from "./findings.ts";
import { saveSweep } from "./folder.ts";
import { type PointJob, type PointResult, runPoint } from "./run-point.ts";
import type { Settings } from "./settings.ts";
import type { Context } from "./testbed.ts";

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

/** After this many repeats that were disturbed too, the machine is taken to stay busy. */
const FUTILE_REPEATS_MAX = 2;
/** Bounds the time that an undecided point gets without `--samples`. */
const MORE_OPERATIONS_MAX = 60_000;
const BRIEF_SAMPLES = 100;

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
    ...(hasCapability(system, "vm") ? {} : await describeSystem(run)),
    isCutShort: true,
  };
  try {
    const sweeper = new Sweeper(sweep, run);
    await sweeper.measurePlanned();
    if (run.settings.isSearch) await sweeper.search();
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
  const options = Object.entries(settings.system.options ?? {}).map((it) => it.join("="));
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
  #futileRepeats = 0;

  constructor(sweep: Sweep, run: SweepRun) {
    this.#sweep = sweep;
    this.#run = run;
  }

  /** The levels take turns, so that a change in the machine's speed affects both alike. */
  async measurePlanned(): Promise<void> {
    const { sites, hasDr, method } = this.#run.settings;
    const { levels } = this.#sweep;
    const specs = sites.flatMap((site) => [
      ...levels.map((level) => this.#specOf(level, site)),
      ...(hasDr ? [{ ...this.#specOf(levels[0] ?? 2), dr: 2 * site.linkDelayMs }] : []),
    ]);
    for (const [index, spec] of specs.entries()) {
      const own = spec.dr === undefined ? method : { ...method, objectives: [] };
      const point = await this.#addUndisturbed(spec, own, `point ${index + 1} of ${specs.length}`);
      const samples = spec.dr === undefined ? this.#moreSamples(point) : null;
      if (samples !== null) {
        const more = { ...own, samples, isRepeat: true };
        await this.#addUndisturbed(spec, more, `undecided, so ${samples} samples`);
      }
      // A URL is known to cross the link only after a second distance.
      const isAnswered = sites.length === 1 && index + 1 === levels.length;
      if (isAnswered && this.#sweep.isExternal !== true) this.#run.onAnswer(this.#sweep);
    }
  }

  async search(): Promise<void> {
    const { method, sitesAt } = this.#run.settings;
    const sweep = this.#sweep;
    const isLatency = method.objectives.every(({ metric }) => "percentile" in metric);
    const isBrief =
      askedRtt(sweep) !== null && !isSimulated(sweep.bed) && method.isAdaptive === true;
    const needed = method.objectives.map(({ metric }) => samplesNeeded(metric));
    const samples = isBrief ? Math.max(BRIEF_SAMPLES, ...needed) : method.samples;
    const searching = new Set(sweep.levels);
    while (searching.size > 0) {
      for (const level of searching) {
        const rtt = nextRtt(sweep, level, method.objectives);
        const sites = rtt === null ? null : sitesAt(rtt);
        if (sites === null) {
          searching.delete(level);
          continue;
        }
        // A site loss need not be tried again below a distance at which it went well.
        const isCovered = sweep.measurements.some(
          (it) =>
            it.level === level && it.setRttMs > 2 * sites.linkDelayMs && it.downtimeMs !== null,
        );
        const isSound = sweep.measurements.every((it) => brokenRequirement(it) === null);
        const isLatencyOnly = isLatency && isSound && (isCovered || isBrief);
        const own = { ...method, samples, isLatencyOnly };
        if (isBrief) await this.#add(this.#specOf(level, sites), own, "a brief look for the limit");
        else await this.#addUndisturbed(this.#specOf(level, sites), own, "search");
      }
    }
  }

  #specOf(level: number, sites?: Sites): ClusterSpec {
    const { topology } = planOf({ seed: this.#sweep.seed, level: level === 3 ? 3 : 2 });
    const { system, description } = this.#run.settings;
    return { ...topology, ...sites, ...system, bootDelayMs: description.bootMs ?? 0 };
  }

  /** The samples with which to repeat the asked distance. Null if more would not help. */
  #moreSamples(point: Measurement): number | null {
    const { objectives, isAdaptive, request, samples: usual } = this.#run.settings.method;
    const { why } = decide(point, objectives);
    if (isAdaptive !== true || askedRtt(this.#sweep) === null) return null;
    if (why !== DOUBTS.few && why !== DOUBTS.close) return null;
    const wanted = Math.max(
      4 * Math.min(usual, samplesTaken(point)),
      2 * samplesWanted(point, objectives),
    );
    const samples = Math.min(wanted, MORE_OPERATIONS_MAX / (request?.operations.length ?? 1));
    const isEnough =
      samples > Math.max(1.5 * samplesTaken(point), samplesWanted(point, objectives));
    return isEnough ? Math.floor(samples) : null;
  }

  /** Measures a point, and once more if other work on the machine disturbed it. */
  async #addUndisturbed(spec: ClusterSpec, method: Method, label: string): Promise<Measurement> {
    const first = await this.#add(spec, method, label);
    // The limit needs undisturbed points, but the answer for one distance may not.
    const isDecided =
      askedRtt(this.#sweep) !== null &&
      decide(first, method.objectives ?? []).answer !== "undecided";
    const isFinal = isUsable(first) || first.violations.length > 0 || isDecided;
    if (isFinal || this.#futileRepeats >= FUTILE_REPEATS_MAX) return first;
    const second = await this.#add(spec, method, "the machine was busy, so again");
    this.#futileRepeats = isUsable(second) ? 0 : this.#futileRepeats + 1;
    return second;
  }

  /** Replaces an earlier measurement of the same point. */
  async #add(spec: ClusterSpec, method: Method, label: string): Promise<Measurement> {
    const [sweep, run] = [this.#sweep, this.#run];
    // A simulated point never yields to the event loop, which delivers signals.
    await setImmediate(undefined, { signal: run.signal });
    const [rtt, isDr] = [rttOf(spec), spec.dr !== undefined];
    const where = `${describeDistance(rtt, sweep)} (${rtt.toFixed(1)} ms round trip)`;
    run.onProgress(
      `${label}: ${subjectOf(spec.level, sweep)}${isDr ? " with DR" : ""} at ${where}`,
    );
    const name = `${sweep.system ?? `level${spec.level}`}${isDr ? "-dr" : ""}-${rtt}ms`;
    const runDir = join(run.folder, "points", name);
    rmSync(runDir, { recursive: true, force: true });
    const job = { ...method, bed: run.origin.bed, spec, replay: run.replayOf(spec) };
    // Only the first start has news, such as the installation of Toxiproxy.
    const onProgress = sweep.measurements.length === 0 ? run.onProgress : () => undefined;
    const context = { ...run, onProgress, onStep: run.onProgress };
    const measure = usesContainers(job.bed) ? runPointInCompose : runPoint;
    const { measurement, proxy } = await measure(job, runDir, context);
    const isOther = (it: Measurement): boolean =>
      it.level !== measurement.level || it.setRttMs !== measurement.setRttMs;
    const key = isDr ? "drMeasurements" : "measurements";
    sweep[key] = [...(sweep[key] ?? []).filter(isOther), measurement];
    sweep.proxy = proxy;
    saveSweep(run.folder, sweep);
    if (measurement.violations.length > 0) run.onFailed(runDir, job.replay);
    else rmSync(join(runDir, "disks"), { recursive: true, force: true });
    return measurement;
  }
}

async function runPointInCompose(
  job: PointJob,
  runDir: string,
  context: Context,
): Promise<PointResult> {
  const session = await startSession<PointJob, PointResult>(job.spec, context);
  try {
    return await session.worker.measure(job);
  } finally {
    await session.end(runDir);
  }
}

/** For one distance the limit is an aside, for which nobody should wait minutes. */
const ADDED_MAX = { range: 6, simulated: 2, real: 1 } as const;
/** An interval is tight at this share of the range. */
const TIGHT = 0.05;
/** Toxiproxy delays in whole milliseconds. */
const RESOLUTION_MS = { real: 0.75, simulated: 0.1 } as const;

/**
 * Chooses the next distance of a level from the points so far.
 * The round trip to measure next. Null when the search has ended.
 */
export function nextRtt(
  sweep: Sweep,
  level: number,
  objectives: readonly Objective[],
): number | null {
  const curve = curveOf(sweep, level, objectives);
  const { points } = curve;
  const asked = askedRtt(sweep);
  const added = points.length - sweep.rttsMs.length;
  const time = isSimulated(sweep.bed) ? "simulated" : "real";
  if (added >= ADDED_MAX[asked === null ? "range" : time]) return null;
  if (curve.outcome === "unknown" || points.some(({ violations }) => violations.length > 0))
    return null;
  const resolution = RESOLUTION_MS[time];
  // The bed adds to the round trip that is set, but limits are in measured round trips.
  const excess = points.reduce((sum, it) => sum + it.rttMs - it.setRttMs, 0) / points.length;
  const toSet = (rttMs: number): number => Math.max(0, rttMs - excess);
  const candidates =
    asked === null ? inRange(sweep, curve, objectives, toSet) : around(asked, curve, toSet);
  const isNew = (rtt: number): boolean =>
    points.every(({ setRttMs }) => Math.abs(setRttMs - rtt) >= resolution);
  return candidates.map((rtt) => Number(rtt.toFixed(2))).find(isNew) ?? null;
}

type ToSet = (measuredMs: number) => number;

function inRange(
  sweep: Sweep,
  curve: Curve,
  objectives: readonly Objective[],
  toSet: ToSet,
): number[] {
  const [from = 0, to = 0] = [sweep.rttsMs[0], sweep.rttsMs.at(-1)];
  const { limit, points, level } = curve;
  // Two points cannot show a bend, or noise.
  if (limit === null) return points.length < 3 ? [(from + to) / 2] : [];
  const tight = TIGHT * (to - from);
  const width = limit.high - limit.low;
  const isConfirmed = points.some(({ rttMs }) => Math.abs(rttMs - limit.rttMs) <= 2 * tight);
  const added = points.length - sweep.rttsMs.length;
  if (isConfirmed && added >= 1 && width <= tight) return [];
  const below = points.findLast(({ rttMs }) => rttMs <= limit.rttMs);
  const above = points.find(({ rttMs }) => rttMs > limit.rttMs);
  const [near = 0, far = 0] = [below?.setRttMs, above?.setRttMs];
  // On a bend, interpolation keeps landing on one side of the limit.
  const isClear = below?.answer === "yes" && above?.answer === "no";
  if (added >= 2 && isClear && far - near > 4 * tight) return [(near + far) / 2];
  if (isConfirmed && added >= 2) {
    const last = sweep.measurements.findLast((point) => point.level === level);
    const measurements = sweep.measurements.filter((point) => point !== last);
    const before = curveOf({ ...sweep, measurements }, level, objectives).limit;
    // The last point hardly helped: what remains is noise.
    if (before === null || width > 0.7 * (before.high - before.low)) return [];
  }
  return [limit.rttMs, (limit.low + limit.high) / 2, limit.low, limit.high]
    .map(toSet)
    .filter((rtt) => rtt > from && rtt < to);
}

/** Finds how much farther a yes holds, or whether a shorter distance would turn a no. */
function around(asked: number, { decision, limit, points }: Curve, toSet: ToSet): number[] {
  if (points.length > 1 && limit !== null) return [limit.rttMs, limit.low].map(toSet);
  if (decision === null) return [];
  const farthest = Math.max(...points.map(({ setRttMs }) => setRttMs));
  if (decision.answer === "no") return points.length > 1 ? [] : [0, asked + 2];
  if (decision.answer === "undecided") return points.length > 1 ? [] : [asked < 2 ? asked + 5 : 0];
  // A latency grows at most in proportion to the round trip.
  const factor = Math.min(4, Math.max(2, 1.25 / (1 - (decision.margin ?? 0))));
  return [Math.max(farthest * factor, farthest + 3)];
}

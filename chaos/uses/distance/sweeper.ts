/** Measures the points of a sweep for one flush time: the planned ones, and those of the search. */

import type { ClusterSpec } from "../../../harness/rig/rig.ts";
import { askedRtt, isUsable, type Measurement, type Sweep } from "../../../reports/limits/sweep.ts";
import type { Sites } from "../../plan/sites.ts";
import { planOf } from "../../run/suite/options.ts";
import { afterFailoverOf } from "./decision/after-failover.ts";
import { isLinkFull } from "./decision/capacity.ts";
import { curveOf } from "./decision/curve.ts";
import { unmetRequirement } from "./decision/decision.ts";
import { deciding } from "./decision/latency-parts.ts";
import { isOnCurve, meets } from "./decision/limit.ts";
import { objectivesOfStretch } from "./decision/link-decision.ts";
import { isBeyondRealHosts, LIGHT_LOAD } from "./load/load.ts";
import { resyncSpecOf } from "./measurement/resync-trial.ts";
import { type Job, PointRunner, type SweepRun } from "./point-runner.ts";
import type { Method } from "./question/method.ts";
import { withNativeDefaults } from "./question/native-defaults.ts";
import { nextRtt } from "./search.ts";
import type { TimeLimit } from "./time-limit.ts";

/** A point that a busy machine disturbed is repeated, until this many repeats in a row fail too. */
const FUTILE_REPEATS_MAX = 2;
/** The most outage and stall lengths to replay, longest first. Shorter ones cost no more. */
const REPLAYS_MAX = 8;

/** Rates depend on this machine's processors, so a guest that can be simulated is timed there. */
function onDecidingBed(method: Method): Job {
  return method.basis?.source === "simulated" ? { ...method, bed: "sim" } : method;
}

export function specOf({ origin, settings }: SweepRun, level: number, sites?: Sites): ClusterSpec {
  const { topology } = planOf({ seed: origin.seed, level: level === 3 ? 3 : 2 });
  const { system, description } = settings;
  return withNativeDefaults({
    ...topology,
    ...sites,
    ...system,
    bootDelayMs: description.bootMs ?? 0,
  });
}

type CurveName = "measurements" | "drMeasurements" | "stretchMeasurements";

export class Sweeper {
  readonly #sweep: Sweep;
  readonly #run: SweepRun;
  readonly #clock: TimeLimit;
  readonly #runner: PointRunner;
  readonly #save: () => void;
  #futileRepeats = 0;

  /** @param save called after each change of the sweep */
  constructor(sweep: Sweep, run: SweepRun, clock: TimeLimit, save: () => void) {
    this.#sweep = sweep;
    this.#run = run;
    this.#clock = clock;
    this.#save = save;
    this.#runner = new PointRunner(sweep, run, this.#clock);
  }

  /** @param share the fraction of the remaining time that it may take */
  async addPlanned(level: number, sites: Sites, label: string, share: number): Promise<void> {
    const { settings, slowerFlushMs } = this.#run;
    const { method } = settings;
    const { system, isExternal, measurements } = this.#sweep;
    // One count serves all distances and flush times. Real sites have no clients at site b.
    const countsFromOtherSite =
      (system ?? isExternal ?? this.#sweep.sites ?? slowerFlushMs) === undefined &&
      measurements.every((point) => point.level !== level);
    const planned = { ...method, isAsked: settings.sites.length === 1, countsFromOtherSite };
    await this.#addLevel(specOf(this.#run, level, sites), planned, this.#labelled(label), share);
  }

  /** Adds a point of the DR curve. */
  async addRecoverySite({ linkDelayMs }: Sites, label: string): Promise<void> {
    const { method } = this.#run.settings;
    const spec = { ...specOf(this.#run, this.#sweep.levels[0] ?? 2), dr: 2 * linkDelayMs };
    const job = isBeyondRealHosts(method) ? onDecidingBed(method) : method;
    await this.#add("drMeasurements", spec, { ...job, objectives: [], basis: undefined }, label);
  }

  #labelled(label: string): string {
    const { slowerFlushMs } = this.#run;
    return slowerFlushMs === undefined ? label : `${label}, ${slowerFlushMs} ms flush`;
  }

  /** Counts what a named guest or workload sends to a recovery site. A full link would hide that. */
  async countShipped(): Promise<void> {
    const { method } = this.#run.settings;
    if (method.isDatabase || method.isBytesOnly || this.#sweep.shipped !== undefined) return;
    const job = { ...method, impairment: null, isCounted: true };
    const result = await this.#countBytes({ ...specOf(this.#run, 2), dr: 0 }, job);
    this.#sweep.shipped = result?.bandwidth?.needed;
  }

  /** Adds points to each level until `nextRtt` has located its limit or the time is up. */
  async search(levels: readonly number[]): Promise<void> {
    const { method, sitesAt } = this.#run.settings;
    const sweep = this.#sweep;
    const isLatency = method.objectives.every(
      ({ metric }) => metric.kind !== "downtime" && metric.kind !== "throughput",
    );
    const searching = new Set(levels);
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
        const curve = curveOf(sweep, level, method.objectives);
        const planMs = afterFailoverOf(curve, sweep, method.objectives)?.limitRttMs ?? Infinity;
        const isCovered = sweep.measurements.some(
          (point) =>
            point.level === level &&
            point.setRttMs > 2 * sites.linkDelayMs &&
            point.downtimeMs !== null &&
            (askedRtt(sweep) !== null ||
              (point.setRttMs <= planMs &&
                method.objectives.every((objective) => meets(point, objective, sweep.basis)))),
        );
        const isSound = sweep.measurements.every((point) => !unmetRequirement(point, sweep.basis));
        const isLatencyOnly = isLatency && isSound && isCovered;
        await this.#addLevel(
          specOf(this.#run, level, sites),
          { ...method, isLatencyOnly },
          this.#labelled("search"),
        );
      }
    }
  }

  #countBytes(spec: ClusterSpec, method: Method): Promise<Measurement | null> {
    const job = { ...onDecidingBed(method), trial: { isCountOnly: true } } as const;
    return this.#runner.measure(spec, job, "counting the load's bytes", "-trial");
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
    if (isAsked && isLinkFull(point) && method.bytes === undefined)
      await this.#recount(point, spec, method);
    if (link !== undefined && lengthsMs.length > 0) {
      const outages = { lengthsMs: lengthsMs.slice(0, REPLAYS_MAX), timeoutMs: link.timeoutMs };
      await this.#addTrial(point, spec, { ...method, trial: { outages } }, "replaying outages");
    }
    if (dataBytes !== undefined && !unmetRequirement(point, method.basis)) {
      // Every resync runs at Level 2, so the levels share one.
      const { resync } =
        this.#sweep.measurements.find(
          (other) => other.setRttMs === point.setRttMs && other.resync,
        ) ?? {};
      const trial = {
        ...onDecidingBed(method),
        ...(method.bytes && LIGHT_LOAD),
        trial: { dataBytes },
      };
      if (resync !== undefined) point.resync = resync;
      else
        await this.#addTrial(
          point,
          resyncSpecOf(spec, trial.bed ?? this.#sweep.bed),
          trial,
          "timing a resync",
        );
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
    const isFinal = isUsable(first) || isOnCurve(first, method.objectives ?? [], method.basis);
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
    const measurement = await this.#runner.measureWithModel(spec, method, label, suffix[curve]);
    if (measurement === null) return null;
    const isOther = ({ level, setRttMs }: Measurement): boolean =>
      level !== measurement.level || setRttMs !== measurement.setRttMs;
    this.#sweep[curve] = [...(this.#sweep[curve] ?? []).filter(isOther), measurement];
    this.#save();
    return measurement;
  }

  /**
   * Counts the load's bytes again without the bandwidth limit, to give a figure to size a link by.
   * The count on a saturated link includes its backlog and the writes that were sent again.
   */
  async #recount(point: Measurement, spec: ClusterSpec, method: Method): Promise<void> {
    const link = deciding(point).bandwidth?.link ?? null;
    if (link === null || method.impairment === null) return;
    const impairment = { ...method.impairment, rateKBps: 0 };
    const result = await this.#countBytes(spec, { ...method, impairment });
    point.violations.push(...(result?.violations ?? []));
    const needed = result?.bandwidth?.needed ?? 0;
    // The link was seen to be full, which a second, shorter count does not overturn.
    if (needed >= link) deciding(point).bandwidth = { needed, link };
    this.#save();
  }

  /** Runs a trial and copies its results into `point`. */
  async #addTrial(
    point: Measurement,
    spec: ClusterSpec,
    method: Method,
    label: string,
  ): Promise<void> {
    const result = await this.#runner.measure(spec, method, label, "-trial");
    if (result === null || result.isOutOfTime === true) point.isOutOfTime = true;
    if (result === null) return;
    const { resync, replays, violations, overload, incomplete } = result;
    Object.assign(point, resync && { resync }, replays && { replays });
    point.violations.push(...violations);
    if (isUsable(point)) point.overload = overload;
    if (result.isOutOfTime !== true) point.incomplete ??= incomplete;
    this.#save();
  }
}

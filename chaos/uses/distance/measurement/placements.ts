/**
 * Measures a whole application on one cluster, whose links move from distance to distance. Its
 * database first runs at the application's site. A crash of that host then moves it to the other.
 */

import {
  applicationSiteOf,
  limitsOfApplication,
} from "../../../../harness/guests/compose/project/application.ts";
import type { VerdictDocument } from "../../../../harness/record/types.ts";
import { has, type LinkDelay } from "../../../../harness/rig/rig.ts";
import { assumedDistance } from "../../../../harness/rig/sites.ts";
import type { Measurement, RequestSeries } from "../../../../reports/limits/sweep.ts";
import { describeTime } from "../../../../reports/limits/units.ts";
import { unroundedTrips } from "../decision/round-trips.ts";
import { samplesNeeded, samplesWanted } from "../decision/samples.ts";
import { triedLimitOf } from "../decision/tried-limit.ts";
import { type ApplicationRequests, openApplication, warmUp } from "./application-requests.ts";
import { RAMP_MS, timeWithoutDistance } from "./calibration.ts";
import { Incomplete } from "./clients.ts";
import { applyFlushTimes, impaired } from "./conditions.ts";
import { countRequest, type Turns } from "./count.ts";
import type { Experiment } from "./experiment.ts";
import { countFailovers } from "./failovers.ts";
import { measureRequests } from "./latency.ts";
import { emptyPoint } from "./measure-point.ts";
import { driftOf, MachineWatch } from "./overload.ts";
import { addFigures, addStarvation } from "./point-checks.ts";
import { loseActiveSite, untilRedundant } from "./site-loss.ts";
import { unlessStalled } from "./stalls.ts";
import { spanOf } from "./testbed.ts";
import { linkRoundTrip, watchedBy } from "./watched.ts";
import type { RequestSource } from "./workload-requests.ts";

export interface PlacementsJob {
  /** The first is the cluster's own. */
  readonly rttsMs: readonly number[];
  /** The link in the worst stretch of a `--ping` file, at the only distance. */
  readonly stretch: LinkDelay | undefined;
  /** From when the application serves. Undefined: no limit. */
  readonly allowedMs: number | undefined;
}

/** Of the time that is left: for the first placement, and for a request's count. */
const SHARES = { beside: 0.4, count: 0.5 } as const;
/** A request can take seconds, so a clear miss is not sampled further than this. */
const FIRST_LOOK = 20;
/** The application has served the failover's clients by then, or has failed that check. */
const SERVED_WITHIN_MS = 5_000;
/** The count only has to show a quick request's round trips, since the limit is tried. */
const TURNS: Turns = { fewest: 1, most: 12, near: 12, far: 12, ms: 1_250 };
/** The most links that are tried for one placement's limit. */
export const TRIES_MAX = 8;

/** This machine has stalled a host, so that a placement could not be measured. */
class Stalled extends Incomplete {}

export interface PlacementsResult {
  /** Gets the results of the failover. */
  readonly measurement: Measurement;
  /** Gets each series as it begins. */
  readonly series: RequestSeries[];
}

/**
 * Runs the experiment and ends its session. One distance is answered before any limit is tried.
 * After that, only a failed safety check changes the results of the failover.
 */
export async function measurePlacements(
  experiment: Experiment,
  job: PlacementsJob,
  { measurement: checks, series }: PlacementsResult,
  onAnswer: () => void,
): Promise<void> {
  const { session, onStep, objectives = [] } = experiment;
  await session.untilRedundant();
  const requests = await openApplication(experiment);
  const whole = {
    ...experiment,
    samplingEndsAt: job.allowedMs && Date.now() + job.allowedMs,
    firstLook: Math.max(FIRST_LOOK, ...objectives.map(({ metric }) => samplesNeeded(metric))),
  };
  const isAsked = job.rttsMs.length === 1;
  /** The last placement comes first, since the guest is still there. */
  const searches: (() => Promise<void>)[] = [];
  const place = (part: Experiment, isAfterFailover: boolean): Promise<boolean> =>
    unlessIncomplete(checks, async () => {
      const placement = { ...job, requests, isAfterFailover };
      const measured = await measurePlacement(part, placement, series);
      if (isAsked) searches.unshift(() => tryLimit(whole, placement, measured));
      else await tryLimit(part, placement, measured);
    });
  await applyFlushTimes(experiment);
  await place(within(whole, SHARES.beside), false);
  onStep?.("crashing the active host, then checking the data");
  const site = applicationSiteOf(session.plan.topology);
  const hasMoved = await unlessIncomplete(checks, () =>
    impaired(experiment, async () => {
      await restorePlacement(experiment, false);
      await loseActiveSite(session, { fault: "restart-host", site });
    }),
  );
  // The crash's load was sized beside the database. Across the distance it may exceed what a small
  // pool serves, which is no failure to recover, and not the load in question.
  const { real } = session.rig;
  await real?.move({ ...session.plan.topology, linkDelayMs: 0 });
  /** Gets the final verdict. */
  let last = checks;
  const run = await session.judge("redundant", async () => {
    await real?.move(session.plan.topology);
    if (!hasMoved) return;
    await place(whole, true);
    const soFar = isAsked ? session.verdictSoFar() : undefined;
    // Any other result leaves no limit to try.
    if (soFar?.checks.every(({ verdict }) => verdict === "pass") !== true) return;
    addChecks(checks, soFar, experiment);
    last = emptyPoint(experiment);
    onAnswer();
    for (const search of searches) await search();
  });
  addChecks(last, run, experiment);
  await addStarvation(last, run, session);
  checks.violations = last.violations;
}

/** Returns whether the work was completed, and otherwise notes in `checks` why not. */
async function unlessIncomplete(checks: Measurement, work: () => Promise<void>): Promise<boolean> {
  try {
    await work();
    return true;
  } catch (error: unknown) {
    if (!(error instanceof Incomplete)) throw error;
    if (error instanceof Stalled && checks.incomplete === null)
      checks.overload = ["a host stalled"];
    checks.incomplete ??= error.message;
    return false;
  }
}

function addChecks(checks: Measurement, run: VerdictDocument, { session }: Experiment): void {
  addFigures(checks, run, session, 0);
  // The timeouts were chosen for the count's long links, so this is not the user's downtime.
  checks.downtimeMs = null;
}

/** The same with this share of the remaining time. */
function within(experiment: Experiment, share: number): Experiment {
  const { samplingEndsAt } = experiment;
  const now = Date.now();
  return { ...experiment, samplingEndsAt: samplingEndsAt && now + share * (samplingEndsAt - now) };
}

interface Placement extends PlacementsJob {
  readonly requests: ApplicationRequests;
  readonly isAfterFailover: boolean;
}

/** @param all gets each series as it begins */
async function measurePlacement(
  experiment: Experiment,
  placement: Placement,
  all: RequestSeries[],
): Promise<readonly Measured[]> {
  const { requests, isAfterFailover } = placement;
  const where = isAfterFailover ? "after the failover" : "beside the database";
  const measured: Measured[] = [];
  for (const request of ["write", "read"] as const) {
    const source = requests[request];
    if (source === undefined) continue;
    const series = { request, isAfterFailover, measurements: [], stretchMeasurements: [] };
    all.push(series);
    const isFirstOfTwo = request === "write" && requests.read !== undefined;
    const onStep = (line: string): void => experiment.onStep?.(`${request}s ${where}: ${line}`);
    const own = { ...within(experiment, isFirstOfTwo ? 0.6 : 1), onStep };
    await measureSeries(own, placement, source, series);
    measured.push({ source, points: series.measurements, onStep });
  }
  return measured;
}

interface Measured extends Pick<Experiment, "onStep"> {
  readonly source: RequestSource;
  readonly points: Measurement[];
}

/** The sampling of a link that is tried as the limit. */
export function samplingOfTry(
  point: Measurement,
  { objectives = [] }: Pick<Experiment, "objectives">,
) {
  const samples = Math.max(100, 2 * samplesWanted(point, objectives));
  return { samples, isAdaptive: true, isAsked: false };
}

/** Adds points until the limit is one of them, or the time is up. */
async function tryLimit(
  experiment: Experiment,
  placement: Placement,
  measured: readonly Measured[],
): Promise<void> {
  const { session, basis, objectives = [], samplingEndsAt = Infinity } = experiment;
  const { rttsMs, stretch, isAfterFailover } = placement;
  if (stretch !== undefined || basis?.isEmulated === true) return;
  const requests = measured.map(({ points }) => points);
  // The limit after a failover is the nearer one, so only that is looked for beyond the question.
  const canExceed = isAfterFailover && rttsMs.length === 1;
  const rttMaxMs = Math.max(...rttsMs, canExceed ? assumedDistance(session.plan.topology).peer : 0);
  for (let tried = 0; tried < TRIES_MAX && Date.now() < samplingEndsAt; tried += 1) {
    const { next } = triedLimitOf(requests, { objectives, basis, rttMaxMs });
    const request = next && measured[next.request];
    const first = request?.points[0];
    if (!next || !request || !first) return;
    const { source, points, onStep } = request;
    const { counts, withoutDistance } = first;
    const fastestMs = (counts?.request ? unroundedTrips([counts.request]) : 0) * next.rttMs;
    const neededMs =
      experiment.rate === undefined ? samplesWanted(first, objectives) * fastestMs : 0;
    if (Date.now() + neededMs > samplingEndsAt) {
      onStep?.(`trying the limit would take over ${describeTime(neededMs)}: raise --time-limit`);
      return;
    }
    onStep?.(`trying a round trip of ${describeTime(next.rttMs)}`);
    const own = { ...experiment, ...samplingOfTry(first, experiment), onStep };
    const known = {
      isAfterFailover,
      counts,
      ...(withoutDistance && { withoutDistance }),
      setRttMs: next.rttMs,
      isTriedLimit: true,
    };
    try {
      await enterPlacement(experiment, source, isAfterFailover);
      points.push(await pointAt(own, source, known));
    } catch (error: unknown) {
      // The answer stands without its limit.
      if (error instanceof Incomplete) return;
      throw error;
    }
  }
}

/**
 * Moves the guest to the placement's site, as after a stall, and returns whether it had to.
 * @throws Stalled if the guest stays at the wrong site
 */
async function restorePlacement(
  { session }: Experiment,
  isAfterFailover: boolean,
): Promise<boolean> {
  const { rig, plan } = session;
  await untilRedundant(session, "the load");
  const beside = rig.resolve(`site-${applicationSiteOf(plan.topology)}`);
  const isPlaced = (): boolean =>
    rig.hosts().some(({ host, runs }) => runs && (host !== beside) === isAfterFailover);
  if (isPlaced()) return false;
  const active = rig.hosts().find(({ runs }) => runs);
  if (active !== undefined && has(rig, "pair"))
    await rig.operator(active.host, { op: "switch-over" });
  if (
    await rig.waitFor(
      () => isPlaced() && rig.isRedundant(),
      rig.now() + 1_000 * limitsOfApplication(plan.topology.options).startMs,
    )
  )
    return true;
  throw new Stalled("the guest changed its site without a fault");
}

async function enterPlacement(
  experiment: Experiment,
  source: RequestSource,
  isAfterFailover: boolean,
): Promise<void> {
  const { startMs } = limitsOfApplication(experiment.session.plan.topology.options);
  if (await restorePlacement(experiment, isAfterFailover))
    await warmUp(experiment, source, startMs);
}

/** @throws Stalled after a second stall */
async function undisturbed<Result>(
  experiment: Experiment,
  source: RequestSource,
  isAfterFailover: boolean,
  work: () => Promise<Result>,
): Promise<Result> {
  const result = await unlessStalled(experiment, work, () =>
    enterPlacement(experiment, source, isAfterFailover),
  );
  if (result === null) throw new Stalled("the pair twice lost its redundancy without a fault");
  return result;
}

async function measureSeries(
  experiment: Experiment,
  { rttsMs, stretch, isAfterFailover }: Placement,
  source: RequestSource,
  series: RequestSeries,
): Promise<void> {
  const { session, basis, rate, impairment } = experiment;
  const spec = session.plan.topology;
  const count = await undisturbed(experiment, source, isAfterFailover, async () => {
    await warmUp(experiment, source, SERVED_WITHIN_MS);
    experiment.onStep?.("counting round trips");
    if (basis?.isEmulated === true) return countRequest(experiment, source);
    return countRequest(within(experiment, SHARES.count), source, TURNS);
  });
  const shared: Partial<Measurement> = { isAfterFailover, counts: count && { request: count } };
  // For one client on a clean link, the count already separates the distance from the rest.
  if ((basis?.stated ?? rate ?? impairment ?? null) !== null)
    shared.withoutDistance = await timeWithoutDistance(experiment, source, () => {
      shared.isSaturatedWithoutDistance = true;
    });
  const links = [
    ...rttsMs.map((rttMs) => ({ rttMs, impairment, points: series.measurements })),
    ...(stretch === undefined
      ? []
      : [{ rttMs: 2 * spec.linkDelayMs, impairment: stretch, points: series.stretchMeasurements }]),
  ];
  for (const [index, link] of links.entries()) {
    const own = { ...within(experiment, 1 / (links.length - index)), impairment: link.impairment };
    link.points.push(await pointAt(own, source, { ...shared, setRttMs: link.rttMs }));
  }
}

/** Moves the links to the point's distance while it is sampled. */
async function pointAt(
  experiment: Experiment,
  source: RequestSource,
  known: Partial<Measurement> & Pick<Measurement, "setRttMs">,
): Promise<Measurement> {
  const {
    bed: { rig },
    session,
    impairment,
  } = experiment;
  const spec = session.plan.topology;
  const { setRttMs, isAfterFailover = false } = known;
  const sample = () => sampleAt(experiment, source, { ...emptyPoint(experiment), ...known });
  for (let rttMs = 2 * spec.linkDelayMs + RAMP_MS; rttMs < setRttMs; rttMs += RAMP_MS) {
    await rig.real?.move({ ...spec, linkDelayMs: rttMs / 2 });
    await rig.until(rig.now() + 1_000 * rttMs);
  }
  await rig.real?.move({ ...spec, linkDelayMs: setRttMs / 2 });
  try {
    // On the user's own link, a false failover is a result.
    return await (impairment === null
      ? undisturbed(experiment, source, isAfterFailover, sample)
      : sample());
  } finally {
    if (setRttMs !== 2 * spec.linkDelayMs) await rig.real?.move(spec);
  }
}

async function sampleAt(
  experiment: Experiment,
  source: RequestSource,
  point: Measurement,
): Promise<Measurement> {
  const { rig } = experiment.bed;
  const machine = new MachineWatch();
  const began = rig.now();
  point.rttBeforeMs = await linkRoundTrip(experiment, machine, point.setRttMs);
  point.rttAfterMs = point.rttBeforeMs;
  if (point.isTriedLimit === true) point.proxyDelayMs = rig.real?.delayOf(spanOf(rig));
  try {
    const watched = watchedBy(machine, experiment, point);
    await impaired(experiment, () => measureRequests(watched, point, source));
  } catch (error: unknown) {
    if (!(error instanceof Incomplete)) throw error;
    point.incomplete = error.message;
  }
  point.falseFailovers = countFailovers(rig, began);
  point.rttAfterMs = await linkRoundTrip(experiment, machine, point.setRttMs);
  point.overload = machine.overload(driftOf(point, rig.bed));
  return point;
}

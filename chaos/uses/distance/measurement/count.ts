/**
 * Counts the round trips of a request, from its latencies on two links. The request may take one
 * trip or hundreds, and its own time may vary by hundreds of milliseconds. The far link is therefore
 * made just long enough for the trips to stand out from that noise.
 */

import { median, min, quantile } from "simple-statistics";
import { assumedDistance } from "../../../../harness/rig/sites.ts";
import {
  type Count,
  FAILED_REQUEST_MS,
  type Measurement,
} from "../../../../reports/limits/sweep.ts";
import { samplesToBound } from "../decision/confidence.ts";
import { isCountSettled } from "../decision/round-trips.ts";
import { isBaseReplaced, isPlain, kindsOf, sourceOf, time, withAddedRtt } from "./calibration.ts";
import type { Experiment } from "./experiment.ts";
import { unlessStalled } from "./stalls.ts";
import type { RequestSource, Source } from "./workload-requests.ts";

/** The round trip that a count adds first. It outlasts a local flush, which could hide a trip. */
const NEAR_MS = 10;
/**
 * By how much the far link is longer. The usual step dwarfs the scheduling delays of each trip. A
 * slow request may have hundreds of trips, and would time out with it.
 */
const STEP = { usualMs: 40, slowMs: 10, slowFromMs: 500, growth: 4, leastGrowth: 1.25 } as const;
/** The far link adds at most this to a request, to stay within the application's own timeouts. */
const ADDED_MAX_MS = 4_000;
/** The error that a count may have: less than its rounding, or a share of a large count. */
const RESOLUTION = { trips: 0.2, share: 0.04 } as const;
/** Occasional extra round trips are looked for down to this percentile, unless `--samples` is given. */
const EXTRA_TRIPS_PERCENTILE = 99;

/** The links take turns, so that a change in the machine's speed affects both alike. */
export interface Turns {
  /** After the fewest turns, the count goes on only while it is unsettled. */
  readonly fewest: number;
  readonly most: number;
  /** The requests of a turn on each link, of which half of `near` come first. */
  readonly near: number;
  readonly far: number;
  /** A turn of slow requests ends after this time, with at least `TURN_REQUESTS_MIN`. */
  readonly ms: number;
}

const TURNS: Turns = { fewest: 4, most: 4, near: 24, far: 16, ms: 1_250 };
const TURN_REQUESTS_MIN = 4;

/** Undefined if the requests fail on the far link, or the cluster twice loses its redundancy. */
export async function countRoundTrips(
  experiment: Experiment,
  requests: RequestSource | null,
): Promise<Measurement["counts"]> {
  const kinds = kindsOf(experiment).flatMap((kind) =>
    kind === "request" ? (experiment.request?.operations ?? kind) : kind,
  );
  experiment.onStep?.("counting round trips");
  const counts: Measurement["counts"] = {};
  for (const kind of new Set(kinds)) {
    const source = sourceOf(experiment, kind, requests);
    const count = await unlessStalled(experiment, () => countRequest(experiment, source));
    if (!count) return undefined;
    counts[kind] = count;
  }
  return counts;
}

/** Counts a workload's round trips from the standby's site. A failover leaves its clients like that. */
export async function countFromOtherSite(
  experiment: Experiment,
  requests: RequestSource | null,
): Promise<Count | undefined> {
  const seat = experiment.countsFromOtherSite === true ? requests?.otherSeat : undefined;
  if (requests === null || seat === undefined) return undefined;
  experiment.onStep?.("counting round trips from the other site");
  const source = { seat, next: () => requests.next() };
  return (await unlessStalled(experiment, () => countRequest(experiment, source))) ?? undefined;
}

function turnsOf(experiment: Experiment): Turns {
  const { bed, workload, samples, isAdaptive, objectives = [] } = experiment;
  // The simulator's speed does not change, so fixed operations need one turn there.
  if (!bed.isRealTime && workload === undefined) return { ...TURNS, fewest: 1, most: 1 };
  if (!isPlain(experiment) || !isBaseReplaced(experiment)) return TURNS;
  // The estimate then takes its tail from the count.
  const percentiles = objectives.map(({ metric }) =>
    "percentile" in metric ? metric.percentile : 0,
  );
  const highest = Math.min(EXTRA_TRIPS_PERCENTILE, Math.max(0, ...percentiles));
  const wanted = isAdaptive === true ? samplesToBound(highest / 100) : samples;
  const far = Math.max(TURNS.far, Math.ceil(wanted / TURNS.most));
  // `--samples` must be able to narrow the noise on the near link too.
  const near = isAdaptive === true ? TURNS.near : Math.max(TURNS.near, far);
  return { ...TURNS, near, far, ms: Infinity };
}

/** Undefined if the requests fail on the far link. */
export async function countRequest(
  experiment: Experiment,
  source: Source,
  turns = turnsOf(experiment),
): Promise<Count | undefined> {
  const { bed, session, samplingEndsAt = Infinity } = experiment;
  const spec = session.plan.topology;
  const nearRttMs = 2 * spec.linkDelayMs + NEAR_MS;
  const isLate = (): boolean => Date.now() > samplingEndsAt;
  const timeAt = (stepMs: number, count: number): Promise<number[]> => {
    const endsAt = bed.rig.now() + 1_000 * turns.ms;
    const isOver = (taken: number): boolean =>
      taken >= TURN_REQUESTS_MIN && (bed.rig.now() > endsAt || isLate());
    return withAddedRtt(experiment, NEAR_MS + stepMs, () =>
      time(experiment, source, { count, isOver }),
    );
  };
  const half = Math.ceil(turns.near / 2);
  const nearMs = await timeAt(0, half);
  const longestMs = assumedDistance(spec).peer - nearRttMs;
  const stepMs = await chooseStep(nearMs, longestMs, (ms) => timeAt(ms, 2));
  const count: Count = { nearRttMs, farRttMs: nearRttMs + stepMs, nearMs, farMs: [] };
  for (let turn = 1; turn <= turns.most; turn += 1) {
    count.farMs.push(...(await timeAt(stepMs, turns.far)));
    if (median(count.farMs) >= FAILED_REQUEST_MS) return undefined;
    count.nearMs.push(...(await timeAt(0, turn === turns.fewest ? half : turns.near)));
    if (turn >= turns.fewest && (isCountSettled(count) || isLate())) break;
  }
  return count;
}

/** @param longestMs the longest step that the pair's timeouts allow */
export async function chooseStep(
  nearMs: readonly number[],
  longestMs: number,
  timeAt: (stepMs: number) => Promise<readonly number[]>,
): Promise<number> {
  const fastestMs = min([...nearMs]);
  const noiseMs = quantile([...nearMs], 0.75) - fastestMs;
  const firstMs = fastestMs < STEP.slowFromMs ? STEP.usualMs : STEP.slowMs;
  if (longestMs <= STEP.usualMs || noiseMs <= RESOLUTION.trips * firstMs) return firstMs;
  let servedMs: number = STEP.slowMs;
  for (let stepMs: number = firstMs; ; ) {
    const farMs = min([...(await timeAt(stepMs))]);
    if (farMs >= FAILED_REQUEST_MS) return servedMs;
    servedMs = stepMs;
    const addedMs = Math.max(0, farMs - fastestMs);
    const resolvedMs = Math.max(RESOLUTION.trips * stepMs, RESOLUTION.share * addedMs);
    const wantedMs = Math.max(STEP.usualMs, (stepMs * noiseMs) / resolvedMs);
    const affordableMs = (stepMs * ADDED_MAX_MS) / Math.max(1, addedMs + noiseMs);
    // Toxiproxy delays each direction in whole milliseconds.
    const nextMs =
      2 * Math.floor(Math.min(wantedMs, affordableMs, longestMs, STEP.growth * stepMs) / 2);
    if (nextMs < STEP.leastGrowth * stepMs) return Math.max(stepMs, nextMs);
    stepMs = nextMs;
  }
}

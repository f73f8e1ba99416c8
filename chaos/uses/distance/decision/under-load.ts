/**
 * The figures that follow from the load's rate and the mean time of its requests: the requests in
 * flight, the ceiling of one row and the bytes on the link. They agree because they share those two.
 */
import { mean } from "simple-statistics";
import type { Concurrency, Cost, Curve, LinkUse } from "../../../../reports/limits/curves.ts";
import { type Metric, meanOf, type Objective } from "../../../../reports/limits/objective.ts";
import type { Basis, Measurement, Sweep } from "../../../../reports/limits/sweep.ts";
import { partsOf, roundTripsOf } from "./batch.ts";
import { isLinkFull, linkUseOf } from "./capacity.ts";
import { merge } from "./cases.ts";
import { costOf } from "./cost.ts";
import { judge } from "./decision.ts";
import {
  closedLoopOf,
  countedUnitOf,
  figureOf,
  requestBytesOf,
  throughputWithoutDistance,
} from "./estimate.ts";
import { type Figure, intervalOf, mapped, round } from "./figure.ts";
import { deciding } from "./latency-parts.ts";

/** The clients of a throughput objective, which never pause. */
interface ClosedLoop {
  readonly metric: Extract<Metric, { kind: "throughput" }>;
  /** Requests a second: those that are reached, and those that the objective asks for. */
  readonly reached: number;
  readonly wanted: number;
  readonly time: Figure;
}

type Figures = Pick<Curve, "concurrency" | "throughput" | "linkUse">;

/** On a busy log a commit waits for half of the flush in progress, and then for its own. */
const FLUSHES_OF_A_COMMIT = 1.5;

/** For the objective of throughput with the worst answer. */
function loopOf(
  point: Measurement,
  objectives: readonly Objective[],
  basis: Basis,
): ClosedLoop | null {
  const rates = objectives.filter(({ metric }) => metric.kind === "throughput");
  const worst = merge(rates.map((objective) => judge(point, objective, basis)));
  const { metric, bound = 0 } = rates.find(({ text }) => text === worst?.objective) ?? {};
  if (metric?.kind !== "throughput") return null;
  const { kind, inFlight } = metric;
  const rate = figureOf({ kind, inFlight }, point, basis);
  if (rate === null) return null;
  const wanted = metric.isInMegabytes ? (1e6 * bound) / requestBytesOf(basis) : bound;
  return {
    metric,
    reached: rate.value,
    wanted,
    time: mapped(rate, (each) => (1_000 * inFlight) / each),
  };
}

/** The parts of a request's mean time under the clients of a throughput objective. */
export function closedLoopCostOf(
  point: Measurement,
  objectives: readonly Objective[],
  basis: Basis,
): Cost | null {
  const loop = loopOf(point, objectives, basis);
  const cost = loop && costOf(meanOf(countedUnitOf(point, basis)), null, point, basis);
  if (loop === null || !cost?.baseMs) return null;
  const { bandwidthMs: _ofOneClient, unlimitedMs: _unlimited, ...parts } = cost;
  const { baseMs, distanceMs } = cost;
  const clients = loop.metric.inFlight;
  const tailMs = intervalOf(mapped(loop.time, (ms) => ms - baseMs.value - distanceMs.value));
  const observed =
    point.isLightened === true
      ? undefined
      : point.throughputs?.find((run) => run.clients === clients);
  // The clients wait for each other and for the link's bandwidth without distance too.
  const near = throughputWithoutDistance({ kind: "throughput", inFlight: clients }, point, basis);
  const waitsMs =
    near === null ? tailMs.value : loop.time.value - (1_000 * clients) / near - distanceMs.value;
  return {
    ...parts,
    clients,
    tailMs,
    totalMs: intervalOf(loop.time),
    addedMs: round(distanceMs.value + Math.max(0, waitsMs)),
    observedMs: observed === undefined ? null : round((1_000 * clients) / observed.perSecond),
  };
}

export function figuresUnderLoad(
  point: Measurement,
  objectives: readonly Objective[],
  sweep: Sweep,
): Figures {
  const { basis } = sweep;
  const use = linkUseOf(point);
  if (basis === undefined) return use === null ? {} : { linkUse: use };
  const loop = loopOf(point, objectives, basis);
  const throughput = loop && throughputOf(loop, point, basis);
  const mainLoop = deciding(point).openLoop === undefined ? loop : null;
  const hasOneLog = sweep.isDatabase === true || sweep.guest?.isNative === true;
  const concurrency = concurrencyOf(point, basis, mainLoop, hasOneLog);
  const linkUse =
    mainLoop === null || mainLoop.metric.inFlight === 1
      ? use
      : linkUseOfLoop(mainLoop, point, basis);
  return {
    ...(concurrency && { concurrency }),
    ...(throughput && { throughput }),
    ...(linkUse && { linkUse }),
  };
}

function linkUseOfLoop(
  { metric, reached }: ClosedLoop,
  point: Measurement,
  basis: Basis,
): LinkUse | null {
  const needed = Math.round(
    reached * (closedLoopOf(metric.inFlight, point, basis)?.bytesEach ?? 0),
  );
  return needed === 0 ? null : { needed, link: linkUseOf(point)?.link ?? null, share: null };
}

function throughputOf(
  { metric, time }: ClosedLoop,
  point: Measurement,
  basis: Basis,
): Curve["throughput"] {
  const figure = figureOf(metric, point, basis);
  const near = throughputWithoutDistance(metric, point, basis);
  if (figure === null || near === null) return undefined;
  return {
    metric,
    value: round(figure.value),
    withoutDistance: round(near),
    requestMs: round(time.value),
  };
}

/** By Little's law. Null without a rate, or if the requests have no steady latency. */
function concurrencyOf(
  point: Measurement,
  basis: Basis,
  loop: ClosedLoop | null,
  hasOneLog: boolean,
): Concurrency | null {
  const { openLoop, requests } = deciding(point);
  const rate = loop?.reached ?? openLoop?.perSecond;
  if (rate === undefined || isLinkFull(point) || basis.batch !== undefined) return null;
  const kind = countedUnitOf(point, basis);
  const parts = partsOf(meanOf(kind), point, basis);
  if (parts === null || parts.total.isQueueing === true || (requests?.failed ?? 0) > 0) return null;
  const totalMs = (loop?.time ?? parts.total).value;
  const inFlight = {
    inFlight: round((rate * totalMs) / 1_000),
    inFlightWithoutDistance: round((rate * parts.base.value) / 1_000),
  };
  const commits = basis.operations?.filter((operation) => operation === "write").length ?? 1;
  if (commits === 0) return { ...inFlight, hotRowPerSecond: null };
  const { idleMs, meanMs } = commitTimeOf(point, basis, {
    baseMs: parts.base.value,
    totalMs,
    commits,
  });
  // A row stays locked until its commit is durable. If another commit has arrived by then, its flush
  // starts first, and the row's next commit waits for all of it.
  const others = rate * commits * (loop === null ? 1 : 1 - 1 / loop.metric.inFlight);
  const flushMs = Math.max(idleMs, loop === null ? meanMs / FLUSHES_OF_A_COMMIT : 0);
  const behindMs = flushMs * (2 - Math.exp((-others * flushMs) / 1_000));
  const lockedMs = Math.max(0.001, meanMs, hasOneLog ? behindMs : 0);
  const commitsPerSecond = round(commits * (loop?.wanted ?? rate));
  return {
    ...inFlight,
    hotRowPerSecond: round(1_000 / lockedMs),
    spread: { commitsPerSecond, rows: Math.ceil((commitsPerSecond * lockedMs) / 1_000) },
  };
}

/** A commit without its statement on an idle log, and a whole one with its share of the waits. */
function commitTimeOf(
  point: Measurement,
  basis: Basis,
  { baseMs, totalMs, commits }: Record<"baseMs" | "totalMs" | "commits", number>,
): Record<"idleMs" | "meanMs", number> {
  const kind = countedUnitOf(point, basis);
  const allTrips = roundTripsOf(kind, point, basis)?.value ?? 1;
  // A workload's commit takes at least one trip.
  const tripsMs =
    point.setRttMs * (roundTripsOf("write", point, basis)?.value ?? Math.min(1, allTrips));
  const statements = basis.operations?.length ?? 1;
  const localMs = baseMs - (deciding(point).requests?.ownMs ?? 0);
  const isAssumed = basis.source !== "measured" && basis.stated?.kind !== kind;
  const writeMs = isAssumed
    ? (localMs - (statements - commits) * basis.processingMs) / commits
    : localMs / statements;
  const meanMs = writeMs + tripsMs + (totalMs - baseMs - allTrips * point.setRttMs) / commits;
  return { idleMs: Math.min(meanMs, tripsMs + Math.min(writeMs, mean(basis.flushMs))), meanMs };
}

/** Judges `rpo` by a recovery site's lag under the load that was asked about. */
import { max, sum } from "simple-statistics";
import { PAYLOAD_SHARE } from "../../../../harness/record/tcp.ts";
import { WINDOW_BLOCKS } from "../../../../node/core/dr/shipper.ts";
import { BLOCK_SIZE } from "../../../../node/core/units.ts";
import {
  type Decision,
  DOUBTS,
  type Judgement,
  type Lag,
  type LagSample,
  type Point,
  type Recovery,
} from "../../../../reports/limits/curves.ts";
import { describeGaps, describeMoment, type Series } from "../../../../reports/limits/load.ts";
import type { Objective } from "../../../../reports/limits/objective.ts";
import { isProbeLoad, type Sweep } from "../../../../reports/limits/sweep.ts";
import { describeBytesAtMost, describeTime, floored } from "../../../../reports/limits/units.ts";
import { longestSampleMs } from "../load/series.ts";
import { merge } from "./cases.ts";
import { acrossUnits, loadDoubt } from "./coverage.ts";
import { isMet, ofRequirement } from "./decision.ts";
import { round } from "./figure.ts";
import { backlogOf, openEndOf } from "./lag.ts";
import {
  bottleneckOf,
  estimateOf,
  evenLagOf,
  floorOf,
  longestWaitOf,
  meanCapacityOf,
  type Path,
  pathOf,
  requestRateOf,
  upShareOf,
  withoutHistory,
  withoutRewrites,
} from "./lag-estimate.ts";
import { edgeOf, FINE, leastLinkOf, linkAloneOf } from "./link-size.ts";
import { FLUSH_REMEDY } from "./remedies.ts";

const TIMELINE_POINTS = 360;
const FLUSH_DOUBT = { doubt: "flush", why: DOUBTS.flush, remedy: FLUSH_REMEDY } as const;
const CAUSES = {
  bandwidth: ["the link's bandwidth", "Get a faster link, or write less"],
  loss: ["packet loss, which slows TCP", "Get a link with less loss"],
  window: [
    `the ${(WINDOW_BLOCKS * BLOCK_SIZE) / 2 ** 20} MiB that Faultline's copy has in flight`,
    "Move the sites closer, or write less",
  ],
  delay: [
    "the link's delay and the copy's batches",
    "Move the sites closer, or allow a longer lag",
  ],
} as const;

function follow(path: Path): { readonly lag: Lag; readonly timeline: readonly LagSample[] } {
  const { series, rttMs, sweep } = path;
  const [limitedBy, capacity] = bottleneckOf(path);
  const waitsMs = new Float32Array(series.lengthsMs.length);
  const { worstMs, worstAtMs, mostBytes } = backlogOf(series, capacity, waitsMs);
  const floorMs = floorOf(path) + longestWaitOf(path, capacity) - worstMs;
  const timeline = timelineOf(series, waitsMs, floorMs);
  const rates = {
    rttMs,
    limitedBy,
    needed: Math.round(path.mean / PAYLOAD_SHARE),
    capacity: Math.round(meanCapacityOf(path) / PAYLOAD_SHARE),
  };
  if (path.mean >= meanCapacityOf(path) && evenLagOf(path) === Infinity)
    return { timeline, lag: { ...rates, worstMs: null, p95Ms: null, backlogBytes: null } };
  const lag = {
    ...rates,
    ...(openEndOf(sweep.recording, capacity) !== undefined && { isOpenEnded: true }),
    worstMs: round(floorMs + worstMs),
    p95Ms: round(floorMs + (waitsMs.sort()[Math.floor(0.95 * waitsMs.length)] ?? 0)),
    backlogBytes: Math.round(mostBytes),
    ...(sweep.recording !== undefined &&
      worstMs > 0 && {
        worstAt: describeMoment(worstAtMs, series),
        behindSince: describeMoment(Math.round(worstAtMs - worstMs), series),
      }),
  };
  return { lag, timeline };
}

function timelineOf(series: Series, waitsMs: Float32Array, floorMs: number): readonly LagSample[] {
  const size = Math.ceil(waitsMs.length / TIMELINE_POINTS);
  const timeline: LagSample[] = [];
  let atMs = 0;
  for (let from = 0; from < waitsMs.length; from += size) {
    atMs += sum(series.lengthsMs.slice(from, from + size));
    const load = Math.round(max(series.bytesPerSecond.slice(from, from + size)) / PAYLOAD_SHARE);
    timeline.push({
      atMs,
      load,
      lagMs: round(floorMs + max([...waitsMs.subarray(from, from + size)])),
    });
  }
  return timeline;
}

function meets(path: Path, objective: Objective): boolean {
  return isMet(estimateOf(path)?.high ?? Infinity, objective);
}

function misses(path: Path, objective: Objective): boolean {
  return !isMet(evenLagOf(path), objective);
}

/** The link that Faultline's copy needs, and the one that a copy of writes in order needs. */
function bandwidthsOf(
  path: Path,
  objective: Objective,
): Pick<Recovery, "leastBandwidth" | "missedBelow" | "linkAlone"> {
  const { sweep, series, mean: meanRate, rttMs } = path;
  const [, most] = bottleneckOf({ ...path, link: Infinity });
  const range = { meanRate, most };
  const longestOutageMs = sweep.link?.interruptions[0]?.atMostMs ?? 0;
  const delayMs = rttMs + (sweep.wan?.lateMs ?? 0) + longestOutageMs;
  const load = { series, recording: sweep.recording, meanRate };
  return {
    leastBandwidth: leastLinkOf(range, (link) => meets({ ...path, link }, objective)),
    missedBelow: leastLinkOf(range, (link) => !misses({ ...path, link }, objective), FINE),
    linkAlone: linkAloneOf(load, objective.bound - delayMs, upShareOf(sweep)),
  };
}

/** The input that would turn a no. A faster link is the remedy only if it is enough. */
function causeOf(path: Path, objective: Objective): readonly [cause: string, remedy: string] {
  const unlimited = { ...path, link: Infinity };
  if (!isMet(floorOf(unlimited), objective)) return CAUSES.delay;
  if (!misses(unlimited, objective)) return CAUSES.bandwidth;
  const { sweep } = path;
  const wan = sweep.wan && { ...sweep.wan, lossPercent: 0 };
  const clean = { ...unlimited, sweep: { ...sweep, wan } };
  const [first] = bottleneckOf(path);
  const [last] = bottleneckOf(unlimited);
  const isLoss = !misses(clean, objective);
  if (!isLoss && misses({ ...clean, rttMs: 0, flushMs: path.slowFlushMs }, objective)) {
    const causes = new Set([first, last, "window"] as const);
    const cause = [...causes].map((limit) => CAUSES[limit][0]).join(", and ");
    return [cause, "Write less, or use another product on the link alone"];
  }
  const [cause, remedy] = CAUSES[isLoss ? "loss" : "window"];
  const enough = isLoss ? clean : { ...clean, rttMs: 0 };
  if (!misses({ ...enough, link: path.link }, objective)) return [cause, remedy];
  const both = isLoss ? "Get a faster link with less loss" : "Get a faster link to a closer site";
  return [`${CAUSES.bandwidth[0]}, and ${cause}`, `${both}, or write less`];
}

function withGapsOf(bytes: number, path: Path): Path {
  return { ...path, hidden: new Map([...path.hidden.keys()].map((sample) => [sample, bytes])) };
}

/** The most that each gap may hide. Undefined without gaps, or if empty ones give no yes either. */
function gapBytesOf(path: Path, objective: Objective): number | undefined {
  const holds = (bytes: number): boolean => meets(withGapsOf(bytes, path), objective);
  if (path.hidden.size === 0 || !holds(1)) return undefined;
  const [, capacity] = bottleneckOf(path);
  return Math.floor(edgeOf({ good: 1, bad: (capacity * objective.bound) / 1_000 }, holds));
}

/** Takes the unknowns away one by one, until the upper bound meets the objective. */
function doubtOfYes(path: Path, objective: Objective): Partial<Decision> {
  const { recording, link } = path.sweep;
  const openEnd = openEndOf(recording, bottleneckOf(path)[1]);
  if (openEnd !== undefined) return { ...loadDoubt("gap"), why: `a backlog meets ${openEnd}` };
  const gaps = recording && path.hidden.size > 0 ? describeGaps(recording) : undefined;
  const gapBytes = gapBytesOf(path, objective);
  if (gapBytes !== undefined)
    return {
      ...loadDoubt("gap"),
      condition: `yes if ${gaps} hides under ${describeBytesAtMost(gapBytes)}`,
    };
  const andGaps = gaps === undefined ? "" : `, and ${gaps} hides no writes`;
  const covered = withGapsOf(0, path);
  const onFastDisks = { ...covered, slowFlushMs: path.flushMs };
  if (meets(onFastDisks, objective)) {
    const yesWithinFlushMs = longestFlushOf(covered, objective);
    const condition = `yes if your disks flush within ${describeTime(yesWithinFlushMs)}${andGaps}`;
    return { ...FLUSH_DOUBT, yesWithinFlushMs, condition };
  }
  if (meets(withoutHistory(onFastDisks), objective)) return loadDoubt("link");
  const isSteady = (link?.interruptions[0] ?? link?.stretch) === undefined;
  if (
    recording === undefined ||
    !isSteady ||
    misses({ ...path, flushMs: path.slowFlushMs }, objective)
  )
    return loadDoubt("burst");
  const sample = describeTime(longestSampleMs(recording));
  return {
    ...loadDoubt("burst"),
    condition: `yes if the load is even within each ${sample}${andGaps}`,
  };
}

/** For a lag that misses the objective as it was estimated, but not at best. */
function doubtOfNo(path: Path, objective: Objective): Partial<Judgement> {
  return misses(withoutRewrites(path), objective) ? FLUSH_DOUBT : loadDoubt("rewrites");
}

function judgeLag(path: Path, objective: Objective): Judgement {
  const estimate = estimateOf(path);
  const { text, bound } = objective;
  const figures = {
    objective: text,
    estimate,
    margin: estimate && (bound - estimate.value) / bound,
    why: null,
  };
  const at = (isMissed: boolean): Judgement => ({ ...figures, answer: isMissed ? "no" : "yes" });
  const { basis, recording } = path.sweep;
  const flushMs = basis?.slowFlushMs === undefined ? path.flushMs : 0;
  const isMissed = estimate === null || !isMet(estimate.value, objective);
  const isMissedAtBest = (unit: number): boolean =>
    isMissed && misses({ ...withoutRewrites(path, unit), flushMs }, objective);
  if (!isMissed && basis?.load?.isSizeAssumed === true)
    return { ...figures, answer: "undecided", ...loadDoubt("size") };
  const ends = [at(isMissedAtBest(1)), at(isMissed || !isMet(estimate.high, objective))] as const;
  const open = () => (isMissed ? doubtOfNo : doubtOfYes)(path, objective);
  const judgement = acrossUnits(merge([{ ends, open }]), recording, isMissedAtBest);
  if (judgement.answer !== "no") return judgement;
  const [cause, remedy] = causeOf(path, objective);
  return { ...judgement, cause, remedy };
}

/** For a lag that only the flush time leaves undecided. */
function longestFlushOf(path: Path, objective: Objective): number {
  const holds = (slowFlushMs: number): boolean => meets({ ...path, slowFlushMs }, objective);
  return floored(edgeOf({ good: path.flushMs, bad: path.slowFlushMs }, holds), 1);
}

/** For a range whose farthest distance misses the objective: the farthest that meets it. */
function reachOf(path: Path, objective: Objective): number | null {
  const good = Math.max(0.001, Math.min(...path.sweep.rttsMs));
  const holds = (rttMs: number): boolean => meets({ ...path, rttMs }, objective);
  return good < path.rttMs && holds(good) && !holds(path.rttMs)
    ? edgeOf({ good, bad: path.rttMs }, holds)
    : null;
}

/** The answer for a nearer distance than the farthest. Undefined if the load is not known. */
export function judgeLagAt(rttMs: number, sweep: Sweep, goal: Objective): Judgement | undefined {
  const path = pathOf(sweep, rttMs, goal.bound);
  return path === null ? undefined : judgeLag(path, goal);
}

/** Undefined unless an objective, or a DR curve under a stated load, asks for it. */
export function recoveryOf(sweep: Sweep, objectives: readonly Objective[]): Recovery | undefined {
  const [strictest] = objectives
    .filter(({ metric }) => metric.kind === "rpo")
    .sort((left, right) => left.bound - right.bound);
  if (strictest === undefined && (sweep.drMeasurements === undefined || isProbeLoad(sweep)))
    return undefined;
  const path = pathOf(sweep, Math.max(0, ...sweep.rttsMs), strictest?.bound);
  if (strictest === undefined)
    return path === null ? undefined : { ...follow(path), decision: null, leastBandwidth: null };
  if (path === null) {
    const open = ofRequirement(strictest.text, "undecided", "the load's bytes were not counted");
    const remedy = "Measure again in bed sim or local, or record the load for --load";
    return {
      lag: null,
      timeline: [],
      leastBandwidth: null,
      decision: { ...open, doubt: "missing", remedy, holdsUpToRttMs: null },
    };
  }
  const { lag, timeline } = follow(path);
  const decision = { ...judgeLag(path, strictest), holdsUpToRttMs: reachOf(path, strictest) };
  const gapBytes = gapBytesOf(path, strictest);
  return {
    lag,
    timeline,
    decision,
    boundMs: strictest.bound,
    ...(gapBytes !== undefined && { gapBytes }),
    ...bandwidthsOf(path, strictest),
  };
}

/** Replaces what the probe of a DR point saw by the estimate for the load that was asked about. */
export function withAskedLag(point: Point, sweep: Sweep): Point {
  if (isProbeLoad(sweep)) return point;
  const path = pathOf(sweep, point.setRttMs);
  const lag = path && follow(path).lag;
  const rpoMs = lag?.worstMs ?? null;
  const rate = requestRateOf(sweep);
  const lostWrites =
    rate === null || rpoMs === null
      ? null
      : Math.ceil((rate * (sweep.basis?.load?.commits ?? 1) * rpoMs) / 1_000);
  return {
    ...point,
    lag,
    dr: { lagP95Ms: lag?.p95Ms ?? null, rpoMs },
    lostWrites,
    peakBlocks: undefined,
  };
}

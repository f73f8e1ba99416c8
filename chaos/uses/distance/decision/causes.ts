/** Names the cause of a no, and what would turn it. remedies.ts does that for an undecided answer. */

import { PAYLOAD_SHARE } from "../../../../harness/record/tcp.ts";
import { DEFAULT_POLICY } from "../../../../node/core/pair/contract/policy.ts";
import type { Cost, Curve, Judgement } from "../../../../reports/limits/curves.ts";
import type { Objective } from "../../../../reports/limits/objective.ts";
import {
  FAILED_REQUEST_MS,
  type Measurement,
  type Sweep,
} from "../../../../reports/limits/sweep.ts";
import { describeBitRate } from "../../../../reports/limits/units.ts";
import { linkUseOf, loadBesideResync, payloadRateOf, tcpRateOf } from "./capacity.ts";
import { REQUIREMENTS } from "./decision.ts";
import { requestBytesOf, throughputWithoutDistance } from "./estimate.ts";
import { deciding } from "./latency-parts.ts";

type Explanation = readonly [cause: string, remedy: string];

interface Case {
  readonly point: Measurement;
  readonly sweep: Sweep;
  readonly objectives: readonly Objective[];
  readonly cost: Curve["cost"] | null;
}

const BANDWIDTH: Explanation = ["the link's bandwidth", "Get a faster link, or write less"];
const LOSS: Explanation = ["packet loss, which slows TCP", "Get a link with less loss"];
const HARDWARE: Explanation = [
  "the time without distance",
  "Use faster disks, or fewer statements",
];

export function explained<Judged extends Judgement>(judgement: Judged, of: Case): Judged {
  if (judgement.answer !== "no") return judgement;
  const objective = of.objectives.find(({ text }) => text === judgement.objective);
  const [cause, remedy] =
    objective === undefined ? ofRequirement(judgement, of) : ofObjective(judgement, objective, of);
  return { ...judgement, cause, remedy };
}

function ofRequirement(
  { objective, isMissedWithoutDistance }: Judgement,
  { point, sweep }: Case,
): Explanation {
  if (objective === REQUIREMENTS.safety)
    return ["a failed safety check", "Trace the point that failed"];
  if (objective === REQUIREMENTS.stability) return ofLostRedundancy(point, sweep);
  if (objective === REQUIREMENTS.service)
    return ["an interrupted service", "Trace the point's record, in its folder under points"];
  if (objective === REQUIREMENTS.bandwidth) return BANDWIDTH;
  if (objective === REQUIREMENTS.room) return bottleneckOf(point);
  if (isMissedWithoutDistance === true)
    return ["the application's own capacity", "Lower the rate, or use faster hardware"];
  if (isMostlySending((linkUseOf(point)?.needed ?? 0) * PAYLOAD_SHARE, point))
    return bottleneckOf(point);
  return [
    "requests that wait for each other's round trips",
    "Lower the rate, or let them share commits",
  ];
}

/** Without a fault, a host drops its disk only for a stall, or for being much the slower one. */
function ofLostRedundancy(point: Measurement, { basis }: Sweep): Explanation {
  const { slowestMs = Infinity, timeoutMs = 0 } = basis?.disk ?? {};
  if (deciding(point).isDiskDropped !== true || slowestMs >= timeoutMs)
    return ["a stall that outlasts a timeout", "Remove it, or raise the timeout"];
  return [
    `the policy slowDiskMs, which drops a disk that flushes in ${DEFAULT_POLICY.slowDiskMs} ms or more if the other is twice as fast`,
    "Use a faster disk at that site, or raise the policy in your cluster",
  ];
}

/** Whether this payload a second keeps the link busy for most of the time. */
function isMostlySending(bytes: number, point: Measurement): boolean {
  return bytes > payloadRateOf(point) / 2;
}

function bottleneckOf(point: Measurement): Explanation {
  return tcpRateOf(point).usual < (linkUseOf(point)?.link ?? Infinity) * PAYLOAD_SHARE
    ? LOSS
    : BANDWIDTH;
}

function ofObjective(judgement: Judgement, { metric, bound }: Objective, of: Case): Explanation {
  const { point, sweep } = of;
  if (metric.kind === "resync") return ofResync((1_000 * (sweep.dataBytes ?? 0)) / bound, point);
  if (metric.kind === "downtime")
    return point.level === 2 && (sweep.bootMs ?? 0) > (point.downtimeMs ?? 0) / 2
      ? ["the guest's boot", "Shorten it, or use Level 3"]
      : ["the failure timeout and the takeover", "Lower --failure-timeout, if the link allows it"];
  if (metric.kind === "throughput") {
    const bytes = bound * (metric.isInMegabytes ? 1e6 : requestBytesOf(sweep.basis));
    const { bytesEach = 0, perSecond = 0 } =
      deciding(point).throughputs?.find(({ clients }) => clients === metric.inFlight) ?? {};
    if (bytes > payloadRateOf(point) || isMostlySending(bytesEach * perSecond, point))
      return bottleneckOf(point);
    const near = sweep.basis && throughputWithoutDistance(metric, point, sweep.basis);
    const isDistance = (near ?? Infinity) > bound;
    // Each client's request waits until the link has sent one request of every client.
    const sendingShare = (bytesEach * PAYLOAD_SHARE * perSecond) / payloadRateOf(point);
    const unlimited = (judgement.estimate?.value ?? 0) / (1 - sendingShare);
    if (!isDistance && unlimited > bound) return bottleneckOf(point);
    const other = isDistance ? "closer sites" : "faster disks";
    return [
      `each client's wait for its ${sweep.request === undefined ? "commit" : "request"}`,
      `Use more clients (throughput@${2 * metric.inFlight}), or ${metric.isInMegabytes ? "a larger --value-bytes" : other}`,
    ];
  }
  if (judgement.estimate === null) return ["the link's outages", "Get a steadier link"];
  return judgement.isMissedWithoutDistance === true ? HARDWARE : ofLatency(bound, of);
}

/** @param bytes the payload a second that the objective takes */
function ofResync(bytes: number, point: Measurement): Explanation {
  const loadBytes = loadBesideResync(point);
  const neededBytes = bytes / PAYLOAD_SHARE + loadBytes;
  if (neededBytes > (linkUseOf(point)?.link ?? Infinity))
    return [BANDWIDTH[0], `Get a link of over ${describeBitRate(neededBytes)}, or copy less data`];
  if (isMostlySending(neededBytes * PAYLOAD_SHARE, point)) return bottleneckOf(point);
  return ["the copy's waits for round trips and disks", "Copy less data, or move the sites closer"];
}

/** Null unless a faster link is needed, or gains more than closer sites do. */
function ofBandwidth(bound: number, cost: Cost): Explanation | null {
  const { baseMs, unlimitedMs, addedMs, bandwidthMs = 0 } = cost;
  if (baseMs === null || unlimitedMs === undefined) return null;
  const isNeeded = baseMs.value + bandwidthMs >= bound;
  if (unlimitedMs < bound) return isNeeded || bandwidthMs > addedMs ? BANDWIDTH : null;
  if (!isNeeded) return null;
  return [
    "the link's bandwidth and the round trips",
    "Get a faster link, and move the sites closer",
  ];
}

function ofLatency(bound: number, { point, sweep, cost }: Case): Explanation {
  const { openLoop, clients, isPlain, requests } = deciding(point);
  if ((requests?.failed ?? 0) > 0 && (cost?.observedMs ?? 0) >= FAILED_REQUEST_MS)
    return ["requests that failed", "Lower the rate, or see the application's log"];
  const ofLink = cost && ofBandwidth(bound, cost);
  if (ofLink) return ofLink;
  // On a clean link, only round trips slow an application's one client, however many the count saw.
  const isOnlyTrips =
    isPlain ?? (sweep.application && !sweep.isImpaired && !openLoop && !sweep.wan?.bytesPerSecond);
  if (!cost?.baseMs || isOnlyTrips === true || cost.baseMs.value + cost.distanceMs.value >= bound) {
    const fewer =
      point.level === 3 || point.isAfterFailover ? "send fewer statements" : "commit less often";
    return [
      "the round trips",
      `Move the sites closer${(cost?.roundTrips.value ?? 1) > 1 ? `, or ${fewer}` : ""}`,
    ];
  }
  const isTimedOnLink = deciding(point).withoutDistanceOnLink !== undefined;
  const isSending = isMostlySending((linkUseOf(point)?.needed ?? 0) * PAYLOAD_SHARE, point);
  if (isSending && (!isTimedOnLink || bottleneckOf(point) === LOSS)) return bottleneckOf(point);
  if ((openLoop ?? clients) === undefined && sweep.isImpaired === true)
    return ["jitter and loss", "Get a steadier link"];
  if ((openLoop ?? clients) === undefined)
    return ["requests that send more, or more often", "Commit less often, or get a faster link"];
  const waits = sweep.isDatabase === true ? "waits for the log" : "waits for other requests";
  return [
    sweep.isImpaired === true ? `jitter, loss and ${waits}` : waits,
    "Lower the rate, or move the sites closer",
  ];
}

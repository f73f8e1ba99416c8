/**
 * Describes what one fault cost the clients of one site (a `Recovery`): downtime and its stages,
 * time until redundancy returned, and write latency. summary.ts builds its views from this.
 * `isStack` means that the run tested a compose file's services.
 */

import type { Latency, Recovery, VerdictDocument } from "../../harness/record/types.ts";
import { faultLabel } from "../trace/stack-words.ts";
import { type Fact, minor, optional, unknown } from "./fact.ts";
import { faultWriteP99Of } from "./figures.ts";
import { counted, instant, ms, type TimeFormat, whole } from "./format.ts";
import { describeReplies } from "./requests.ts";
import { type Stage, stagesOf } from "./stages.ts";

/** A record names a site by its switch. */
const SITES: ReadonlyMap<string, string> = new Map([
  ["s1", "site a"],
  ["s2", "site b"],
]);

export interface RecoveryView {
  readonly fault: string;
  /** The parts of `downtime` that stand before it. Empty unless an emulator had one. */
  readonly shares: readonly Fact[];
  readonly downtime: Fact;
  /** Empty if no failover took place. */
  readonly stages: readonly Stage[];
  /** All figures, including `downtime` and `stages`. */
  readonly facts: readonly Fact[];
}

export function recoveryView(
  entry: Recovery,
  isStack = false,
  isCold = false,
  time: TimeFormat = ms,
): RecoveryView {
  const site =
    entry.site === undefined ? "" : `, clients at ${SITES.get(entry.site) ?? entry.site}`;
  const vm = entry.vm === undefined ? "" : `; slowest VM: ${entry.vm}`;
  const stages = stagesOf(entry, time);
  return {
    fault: `${faultLabel(entry.fault, entry.target, isStack)}${site}${vm}`,
    shares: sharesOf(entry, time),
    downtime: downtime(entry, time),
    stages,
    facts: [
      ...sharesOf(entry, time),
      downtime(entry, time),
      ...optional("stages", stages.map(({ text }) => text).join(" + ")),
      ...applicationFacts(entry, time),
      isStack ? readiness(entry, time) : redundancy(entry, time),
      ...optional("other stalls", otherStalls(entry, time)),
      ...minor(latencies(entry, isCold, time)),
    ],
  };
}

function sharesOf({ measuredMs, pairMs, emulatorMs }: Recovery, time: TimeFormat): readonly Fact[] {
  if (pairMs === undefined) return [];
  const afterMs = (measuredMs ?? pairMs) - pairMs;
  return [
    { label: "pair's time", value: time(pairMs, 1), detail: "until the VM ran again" },
    emulatorMs === undefined
      ? { label: "after that", value: time(afterMs, 1), detail: "includes the warm-up under KVM" }
      : {
          label: "emulator",
          value: time(emulatorMs, 1),
          detail: "warm-up; a real server has none",
        },
  ];
}

/** What the downtime is the sum of. */
function sumText({ measuredMs, pairMs, emulatorMs }: Recovery, time: TimeFormat): string {
  if (pairMs === undefined || measuredMs === null) return "";
  const restMs = emulatorMs === undefined ? 0 : measuredMs - pairMs - emulatorMs;
  return restMs < 1
    ? "; their sum"
    : `; their sum, and ${time(restMs, 1)} between writes or in an idle VM`;
}

function applicationFacts(entry: Recovery, time: TimeFormat): readonly Fact[] {
  const { applicationWaitMs: waitMs = null, replies = [], resolutionMs } = entry;
  const wait = waitMs === null ? "" : time(waitMs, resolutionMs);
  const added = optional("application", wait && `added ${wait} after the service was back`);
  const misleading = replies.filter(({ isMisleading }) => isMisleading).map(({ status }) => status);
  const warning = `During the outage the application replied with ${misleading.join(" and ")}, which no healthy request got. A client takes a 4xx for its own mistake, and does not retry.`;
  return [
    // The stages include it.
    ...(stagesOf(entry, time).length > 0 ? minor(added) : added),
    ...optional("replies", describeReplies(replies)).map((fact) => ({
      ...fact,
      detail: "during this fault",
    })),
    ...optional("warning", misleading.length > 0 ? warning : "", "unknown"),
  ];
}

function otherStalls({ otherGaps, resolutionMs }: Recovery, time: TimeFormat): string {
  const [longest] = otherGaps.toSorted((left, right) => right.gapMs - left.gapMs);
  if (longest === undefined) return "";
  const stall = `${time(longest.gapMs, resolutionMs)} at ${instant(longest.atMs)}`;
  return otherGaps.length === 1 ? stall : `${whole(otherGaps.length)}, the longest ${stall}`;
}

function latencies(
  { writeLatencyMs }: Recovery,
  isCold: boolean,
  time: TimeFormat,
): readonly Fact[] {
  if (writeLatencyMs === undefined) return [];
  return (["before", "during", "after"] as const).flatMap((period) => {
    const { n, p50, p99, failed } = writeLatencyMs[period];
    if (n + failed === 0) return [];
    const value =
      p50 === null || p99 === null ? "none succeeded" : `p50 ${time(p50)}, p99 ${time(p99)}`;
    const counts = [counted(n + failed, "write"), ...unsuccessful(writeLatencyMs[period])];
    if (isCold && period === "before") counts.push("cold");
    return { label: `writes ${period}`, value, detail: counts.join(", ") };
  });
}

function unsuccessful({ unanswered, failed }: Latency): readonly string[] {
  return Object.entries({ unanswered, "refused or cut off": failed })
    .filter(([, count]) => count > 0)
    .map(([outcome, count]) => `${whole(count)} ${outcome}`);
}

/** The highest write latency during any fault. Empty if none was measured. */
export function worstLatency(
  { recovery, isCold }: VerdictDocument,
  time: TimeFormat = ms,
): readonly Fact[] {
  if (recovery.some((entry) => faultWriteP99Of(entry) === Infinity))
    return [unknown("write latency", "no write succeeded during a fault")];
  const [worst] = recovery
    .flatMap(({ writeLatencyMs }) => writeLatencyMs ?? [])
    .sort((left, right) => (right.during.p99 ?? 0) - (left.during.p99 ?? 0));
  if (worst === undefined || worst.during.p99 === null) return [];
  const { before, during } = worst;
  const parts = [
    "p99 during the fault",
    ...(before.p99 === null ? [] : [`${time(before.p99)} before it${isCold ? ", cold" : ""}`]),
    ...unsuccessful(during),
  ];
  return [{ label: "write latency", value: time(worst.during.p99), detail: parts.join("; ") }];
}

function downtime(entry: Recovery, time: TimeFormat): Fact {
  const { interruptionMs, measuredMs, resolutionMs, silentMs, brokenRule } = entry;
  const label = "downtime";
  const silence =
    silentMs === undefined
      ? ""
      : `; requests failed or hung for the last ${time(silentMs, resolutionMs)}`;
  if (brokenRule !== undefined) return unknown(label, `withheld: ${brokenRule}`);
  if (measuredMs === null) return unknown(label, `no recovery was observed${silence}`);
  const error = `± ${time(resolutionMs ?? 0, 1)}`;
  if (interruptionMs !== null)
    return { label, value: time(measuredMs, resolutionMs), detail: error + sumText(entry, time) };
  const why = silence || "; the client process ran too late for a precise figure";
  return unknown(label, `measured ${time(measuredMs, resolutionMs)} ${error}${why}`);
}

/** A service is up if it runs and passes any health check. */
function readiness({ redundantMs, redundancyLosses = 1 }: Recovery, time: TimeFormat): Fact {
  const label = "services";
  if (redundantMs === null) return { label, value: "not all up again in this run" };
  if (redundancyLosses > 1)
    return {
      label,
      value: `down ${whole(redundancyLosses)} times, for ${time(redundantMs)} in all`,
    };
  const value = redundantMs === 0 ? "all stayed up" : `all up again after ${time(redundantMs)}`;
  return { label, value };
}

function redundancy(entry: Recovery, time: TimeFormat): Fact {
  const detail = "mostly pre-elected: in sync, but only one host could have continued alone";
  return {
    label: "redundancy",
    value: lossText(entry, time),
    ...(entry.isPreElected && { detail }),
  };
}

function lossText({ redundantMs, redundancyLosses = 1 }: Recovery, time: TimeFormat): string {
  if (redundantMs === null) return "not restored in this run";
  if (redundancyLosses > 1)
    return `lost ${whole(redundancyLosses)} times, for ${time(redundantMs)} in all`;
  return redundantMs === 0 ? "never lost" : `restored after ${time(redundantMs)}`;
}

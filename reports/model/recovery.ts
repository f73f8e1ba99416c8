/**
 * Describes what one fault cost the clients of one site (a `Recovery`): downtime and its stages,
 * time until redundancy returned, and write latency. summary.ts builds its views from this.
 * `isStack` means that the run tested a compose file's services.
 */

import type { Latency, Recovery, VerdictDocument } from "../../harness/record/types.ts";
import { faultLabel } from "../trace/stack-words.ts";
import { type Fact, minor, optional, unknown } from "./fact.ts";
import { faultWriteP99Of } from "./figures.ts";
import { counted, formatMs, instant, whole } from "./format.ts";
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

export function recoveryView(entry: Recovery, isStack = false, isCold = false): RecoveryView {
  const site =
    entry.site === undefined ? "" : `, clients at ${SITES.get(entry.site) ?? entry.site}`;
  const vm = entry.vm === undefined ? "" : `; slowest VM: ${entry.vm}`;
  const stages = stagesOf(entry);
  return {
    fault: `${faultLabel(entry.fault, entry.target, isStack)}${site}${vm}`,
    shares: sharesOf(entry),
    downtime: downtime(entry),
    stages,
    facts: [
      ...sharesOf(entry),
      downtime(entry),
      ...optional("stages", stages.map(({ text }) => text).join(" + ")),
      ...applicationFacts(entry),
      isStack ? readiness(entry) : redundancy(entry),
      ...optional("other stalls", otherStalls(entry)),
      ...minor(latencies(entry, isCold)),
    ],
  };
}

function sharesOf({ measuredMs, pairMs, emulatorMs }: Recovery): readonly Fact[] {
  if (pairMs === undefined) return [];
  const afterMs = (measuredMs ?? pairMs) - pairMs;
  return [
    { label: "pair's time", value: formatMs(pairMs), detail: "until the VM ran again" },
    emulatorMs === undefined
      ? { label: "after that", value: formatMs(afterMs), detail: "includes the warm-up under KVM" }
      : {
          label: "emulator",
          value: formatMs(emulatorMs),
          detail: "warm-up; a real server has none",
        },
  ];
}

/** What the downtime is the sum of. */
function sumText({ measuredMs, pairMs, emulatorMs }: Recovery): string {
  if (pairMs === undefined || measuredMs === null) return "";
  const restMs = emulatorMs === undefined ? 0 : measuredMs - pairMs - emulatorMs;
  return restMs < 1
    ? "; their sum"
    : `; their sum, and ${formatMs(restMs)} between writes or in an idle VM`;
}

function applicationFacts(entry: Recovery): readonly Fact[] {
  const { applicationWaitMs: waitMs = null, replies = [] } = entry;
  const wait = waitMs === null ? "" : formatMs(waitMs);
  const added = optional("application", wait && `added ${wait} after the service was back`);
  const misleading = replies.filter(({ isMisleading }) => isMisleading).map(({ status }) => status);
  const warning = `During the outage the application replied with ${misleading.join(" and ")}, which no healthy request got. A client takes a 4xx for its own mistake, and does not retry.`;
  return [
    // The stages include it.
    ...(stagesOf(entry).length > 0 ? minor(added) : added),
    ...optional("replies", describeReplies(replies)).map((fact) => ({
      ...fact,
      detail: "during this fault",
    })),
    ...optional("warning", misleading.length > 0 ? warning : "", "unknown"),
  ];
}

function otherStalls({ otherGaps }: Recovery): string {
  const [longest] = otherGaps.toSorted((left, right) => right.gapMs - left.gapMs);
  if (longest === undefined) return "";
  const stall = `${formatMs(longest.gapMs)} at ${instant(longest.atMs)}`;
  return otherGaps.length === 1 ? stall : `${whole(otherGaps.length)}, the longest ${stall}`;
}

function latencies({ writeLatencyMs }: Recovery, isCold: boolean): readonly Fact[] {
  if (writeLatencyMs === null) return [];
  return (["before", "during", "after"] as const).flatMap((period) => {
    const { n, p50, p99, failed } = writeLatencyMs[period];
    if (n + failed === 0) return [];
    const value =
      p50 === null || p99 === null
        ? "none succeeded"
        : `p50 ${formatMs(p50)}, p99 ${formatMs(p99)}`;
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
export function worstLatency({ recovery, isCold }: VerdictDocument): readonly Fact[] {
  if (recovery.some((entry) => faultWriteP99Of(entry) === Infinity))
    return [unknown("write latency", "no write succeeded during a fault")];
  const [worst] = recovery
    .flatMap(({ writeLatencyMs }) => writeLatencyMs ?? [])
    .sort((left, right) => (right.during.p99 ?? 0) - (left.during.p99 ?? 0));
  if (worst === undefined || worst.during.p99 === null) return [];
  const { before, during } = worst;
  const parts = [
    "p99 during the fault",
    ...(before.p99 === null ? [] : [`${formatMs(before.p99)} before it${isCold ? ", cold" : ""}`]),
    ...unsuccessful(during),
  ];
  return [{ label: "write latency", value: formatMs(worst.during.p99), detail: parts.join("; ") }];
}

function downtime(entry: Recovery): Fact {
  const { interruptionMs, measuredMs, resolutionMs, silentMs, brokenRule } = entry;
  const label = "downtime";
  const silence =
    silentMs === undefined ? "" : `; requests failed or hung for the last ${formatMs(silentMs)}`;
  if (brokenRule !== undefined) return unknown(label, `withheld: ${brokenRule}`);
  if (measuredMs === null) return unknown(label, `no recovery was observed${silence}`);
  const error = `± ${formatMs(resolutionMs ?? 0)}`;
  if (interruptionMs !== null)
    return { label, value: formatMs(measuredMs), detail: error + sumText(entry) };
  const why = silence || "; the client process ran too late for a precise figure";
  return unknown(label, `measured ${formatMs(measuredMs)} ${error}${why}`);
}

/** A service is up if it runs and passes any health check. */
function readiness({ redundantMs, redundancyLosses }: Recovery): Fact {
  const label = "services";
  if (redundantMs === null) return { label, value: "not all up again in this run" };
  if (redundancyLosses !== null && redundancyLosses > 1)
    return {
      label,
      value: `down ${whole(redundancyLosses)} times, for ${formatMs(redundantMs)} in all`,
    };
  const value = redundantMs === 0 ? "all stayed up" : `all up again after ${formatMs(redundantMs)}`;
  return { label, value };
}

function redundancy(entry: Recovery): Fact {
  const detail = "mostly pre-elected: in sync, but only one host could have continued alone";
  return {
    label: "redundancy",
    value: lossText(entry),
    ...(entry.isPreElected && { detail }),
  };
}

function lossText({ redundantMs, redundancyLosses }: Recovery): string {
  if (redundantMs === null) return "not restored in this run";
  if (redundancyLosses !== null && redundancyLosses > 1)
    return `lost ${whole(redundancyLosses)} times, for ${formatMs(redundantMs)} in all`;
  return redundantMs === 0 ? "never lost" : `restored after ${formatMs(redundantMs)}`;
}

/**
 * Describes what one fault cost the clients of one site (a `Recovery`): downtime and its stages,
 * time until redundancy returned, and write latency. summary.ts builds its views from this.
 * `isStack` means that the run tested a compose file's services.
 */
import type { Latency, Recovery, VerdictDocument } from "../../harness/record/types.ts";
import { faultLabel } from "../trace/stack-words.ts";
import { type Fact, minor, optional, unknown } from "./fact.ts";
import { counted, instant, ms, whole } from "./format.ts";
import { type Stage, stagesOf } from "./stages.ts";

/** A record names a site by its switch. */
const SITES: ReadonlyMap<string, string> = new Map([
  ["s1", "site a"],
  ["s2", "site b"],
]);

export interface RecoveryView {
  readonly fault: string;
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
    downtime: downtime(entry),
    stages,
    facts: [
      downtime(entry),
      ...optional("stages", stages.map(({ text }) => text).join(" + ")),
      isStack ? readiness(entry) : { label: "redundancy", value: redundancy(entry) },
      ...optional("other stalls", otherStalls(entry)),
      ...minor(latencies(entry, isCold)),
    ],
  };
}

function otherStalls({ otherGaps }: Recovery): string {
  const [longest] = otherGaps.toSorted((left, right) => right.gapMs - left.gapMs);
  if (longest === undefined) return "";
  const stall = `${ms(longest.gapMs)} at ${instant(longest.atMs)}`;
  return otherGaps.length === 1 ? stall : `${whole(otherGaps.length)}, the longest ${stall}`;
}

function latencies({ writeLatencyMs }: Recovery, isCold: boolean): readonly Fact[] {
  if (writeLatencyMs === undefined) return [];
  return (["before", "during", "after"] as const).flatMap((period) => {
    const { n, p50, p99, failed } = writeLatencyMs[period];
    if (n + failed === 0) return [];
    const value =
      p50 === null || p99 === null ? "none succeeded" : `p50 ${ms(p50)}, p99 ${ms(p99)}`;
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
  const [worst] = recovery
    .flatMap(({ writeLatencyMs }) => writeLatencyMs ?? [])
    .sort((left, right) => (right.during.p99 ?? 0) - (left.during.p99 ?? 0));
  if (worst === undefined || worst.during.p99 === null) return [];
  const { before, during } = worst;
  const parts = [
    "p99 during the fault",
    ...(before.p99 === null ? [] : [`${ms(before.p99)} before it${isCold ? ", cold" : ""}`]),
    ...unsuccessful(during),
  ];
  return [{ label: "write latency", value: ms(worst.during.p99), detail: parts.join("; ") }];
}

function downtime({ interruptionMs, measuredMs, resolutionMs, silentMs }: Recovery): Fact {
  const label = "downtime";
  const silence = silentMs === undefined ? "" : `; no reply in the last ${ms(silentMs)}`;
  if (measuredMs === null) return unknown(label, `no recovery was observed${silence}`);
  const error = `± ${ms(resolutionMs ?? 0)}`;
  if (interruptionMs !== null) return { label, value: ms(measuredMs), detail: error };
  const why = silence || "; the client process ran too late for a precise figure";
  return unknown(label, `measured ${ms(measuredMs)} ${error}${why}`);
}

/** A service is up if it runs and passes any health check. */
function readiness({ redundantMs }: Recovery): Fact {
  const label = "services";
  if (redundantMs === null) return { label, value: "not all up again in this run" };
  const value = redundantMs === 0 ? "all stayed up" : `all up again after ${ms(redundantMs)}`;
  return { label, value };
}

function redundancy({ redundantMs }: Recovery): string {
  if (redundantMs === null) return "not restored in this run";
  return redundantMs === 0 ? "never lost" : `restored after ${ms(redundantMs)}`;
}

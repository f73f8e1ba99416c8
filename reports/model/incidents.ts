/** Words for the incidents of a live cluster. `status`, the console and the report share them. */
import type { Incident } from "../../harness/record/incidents.ts";
import { sizeOfBlocks } from "./divergence.ts";
import type { Fact } from "./fact.ts";
import { counted, whole } from "./format.ts";

const STATES = { open: " (ongoing)", over: "", interrupted: " (the recording stopped)" } as const;

/** `2026-03-01 09:30:12 UTC, vm1: exit of a` */
export function incidentTitle({ startedAt, vm, causes, state }: Incident): string {
  const time = `${startedAt.slice(0, 10)} ${startedAt.slice(11, 19)} UTC`;
  return `${time}, ${vm}: ${causes.join(", ")}${STATES[state]}`;
}

export function incidentFacts(incident: Incident): readonly Fact[] {
  const { peakBlocks, redundantMs, isPartial, state, outages, outagesMs = 0 } = incident;
  const bound = isPartial ? "at least " : "";
  const facts: Fact[] = [downtimeOf(incident)];
  if (outages !== undefined) {
    const total = downtimeText(incident, outagesMs, outages).value;
    const detail = outages === 0 ? "short gaps do not count" : `${total} in total`;
    facts.push({ label: "outages", value: whole(outages), detail });
  }
  if (peakBlocks !== null) {
    const value = bound + counted(peakBlocks, "block");
    facts.push({ label: "peak divergence", value, detail: sizeOfBlocks(peakBlocks) });
  }
  const label = "redundancy";
  if (incident.isUnprotected === true)
    return [...facts, { label, value: "none", detail: "the VM is unprotected" }];
  if (redundantMs === 0) return [...facts, { label, value: "not lost" }];
  if (redundantMs !== null)
    return [...facts, { label, value: `after ${bound}${whole(redundantMs)} ms` }];
  return [
    ...facts,
    { label, value: state === "open" ? "not yet restored" : "unknown", tone: "unknown" },
  ];
}

/**
 * Words for the sum of `count` gaps. If clients may have waited longer, it is the lower end of the
 * range, and there is no ±.
 */
export function downtimeText(
  { isPartial, isLowerBound, downtimeBySiteMs, resolutionMs }: Incident,
  gapsMs: number,
  count = 1,
): { readonly value: string; readonly range: readonly string[] } {
  const hasProbe = Object.keys(downtimeBySiteMs).length > 0;
  if (hasProbe && !isPartial && isLowerBound !== true)
    return { value: `${whole(gapsMs)} ms`, range: [`± ${whole(resolutionMs)} ms`] };
  const leastMs = hasProbe ? Math.max(0, gapsMs - count * resolutionMs) : gapsMs;
  return { value: `at least ${whole(leastMs)} ms`, range: [] };
}

/** One site may still wait while the other is served. */
export function siteDowntimeText(
  incident: Incident,
  site: string,
  gapMs: number,
): ReturnType<typeof downtimeText> {
  const isLowerBound = incident.lowerBoundSites?.includes(site) ?? incident.isLowerBound === true;
  return downtimeText({ ...incident, isLowerBound }, gapMs);
}

function downtimeOf(incident: Incident): Fact {
  const { downtimeMs, downtimeBySiteMs, resolutionMs } = incident;
  const label = "downtime";
  if (downtimeMs === null) return { label, value: "not measured" };
  const { value, range } = downtimeText(incident, downtimeMs);
  const sites = Object.entries(downtimeBySiteMs);
  const remarks = sites
    .filter(([, ms]) => ms > downtimeMs + 2 * resolutionMs)
    .map(([site, ms]) => `${siteDowntimeText(incident, site, ms).value} at site ${site}`);
  if (sites.length === 0) remarks.push("by the hosts' reports");
  const detail = [...range, ...remarks].join("; ");
  return { label, value, ...(detail !== "" && { detail }) };
}

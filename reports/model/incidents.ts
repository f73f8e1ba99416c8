/** Words for the incidents of a live cluster. `status`, the console and the report share them. */
import type { GapFigures, Incident, Wait } from "../../harness/record/incidents.ts";
import { sizeOfBlocks } from "./divergence.ts";
import { type Fact, optional } from "./fact.ts";
import { counted, formatMs, whole } from "./format.ts";
import { writeFacts } from "./lost-writes.ts";
import { stagesOf, UNEXPLAINED } from "./stages.ts";

/** "Downtime" is the time without an acknowledged write, which a ping does not measure. */
const NO_REPLY = "no reply for";
const STATES = { open: " (ongoing)", over: "", interrupted: " (the recording stopped)" } as const;

/** `2026-03-01 09:30:12 UTC, vm1: exit of a` */
export function incidentTitle(incident: Incident): string {
  return `${startText(incident)} UTC, ${incident.vm}: ${causesText(incident)}`;
}

export function startText({ startedAt }: Incident): string {
  return `${startedAt.slice(0, 10)} ${startedAt.slice(11, 19)}`;
}

export function causesText({ causes, waits = [], state }: Incident): string {
  return [causes.join(", "), ...waits.map(waitText)].join("; ") + STATES[state];
}

function waitText(wait: Wait): string {
  return wait.for === "quorum"
    ? `host ${wait.host} waited for a quorum service`
    : `the application was at the lost site ${wait.site}`;
}

/** The figure that the first of `gapFacts` shows. 0 if there was no outage. */
export function leastDowntimeOf(incident: Incident): {
  readonly ms: number;
  readonly isExact: boolean;
} {
  const { downtimeMs, outages, isUnchecked, pings } = incident;
  if (downtimeMs === null || (isUnchecked === true && pings === undefined))
    return { ms: 0, isExact: false };
  const { ms, range } = gapText(incident, incident, downtimeMs);
  const isExact = range.length > 0;
  return { ms: isExact && outages === 0 ? 0 : ms, isExact };
}

export function incidentFacts(incident: Incident): readonly Fact[] {
  const stages = optional("stages", stagesText(incident));
  return [...gapFacts(incident), ...stages, ...writeFacts(incident), ...aftermathFacts(incident)];
}

/** The application's downtime if it was measured, and the guest's silence. */
export function gapFacts(incident: Incident): readonly [Fact, ...Fact[]] {
  const { pings } = incident;
  if (pings === undefined) return [noReplyOf(incident, incident)];
  return [downtimeOf(incident), noReplyOf(incident, pings)];
}

/** The stages of the takeover, which add up to the first of `gapFacts`. Empty without one. */
export function stagesText(incident: Incident): string {
  const { stages, pings, downtimeMs: measuredMs, waits = [] } = incident;
  if (stages === undefined) return "";
  const application = pings === undefined ? {} : { applicationWaitMs: stages.serveMs };
  const labels = new Map<string, string>(
    waits.map((wait) =>
      wait.for === "quorum"
        ? [UNEXPLAINED, "wait for a quorum service and restart"]
        : ["serveMs", `wait for site ${wait.site}`],
    ),
  );
  return stagesOf({ stages, measuredMs, ...application })
    .filter(({ ms }) => ms !== null || !labels.has(UNEXPLAINED))
    .map(({ key, text, ms }) => (labels.has(key) ? `${labels.get(key)} ${formatMs(ms)}` : text))
    .join(", ");
}

/** The count of outages, and what the incident did to the copies. */
export function aftermathFacts(incident: Incident): readonly Fact[] {
  const { peakBlocks, redundantMs, isPartial, state, outages, outagesMs = 0 } = incident;
  const bound = isPartial ? "at least " : "";
  const facts: Fact[] = [];
  if (outages !== undefined) {
    const total = gapText(incident, incident, outagesMs, outages).value;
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
  if (redundantMs !== null) {
    const losses = incident.redundancyLosses ?? 1;
    const time = bound + formatMs(redundantMs);
    const value = losses > 1 ? `lost ${whole(losses)} times, for ${time} in all` : `after ${time}`;
    return [...facts, { label, value }];
  }
  return [
    ...facts,
    { label, value: state === "open" ? "not yet restored" : "unknown", tone: "unknown" },
  ];
}

/**
 * Words for the sum of `count` gaps. If clients may have waited longer, it is the lower end of the
 * range, and there is no ±.
 */
function gapText(
  { isPartial }: Incident,
  { isLowerBound, downtimeBySiteMs, resolutionMs }: GapFigures,
  gapsMs: number,
  count = 1,
): { readonly ms: number; readonly value: string; readonly range: readonly string[] } {
  const hasProbe = Object.keys(downtimeBySiteMs).length > 0;
  if (hasProbe && !isPartial && isLowerBound !== true)
    return { ms: gapsMs, value: formatMs(gapsMs), range: [`± ${formatMs(resolutionMs)}`] };
  const leastMs = hasProbe ? Math.max(0, gapsMs - count * resolutionMs) : gapsMs;
  return { ms: leastMs, value: `at least ${formatMs(leastMs)}`, range: [] };
}

function siteText(
  incident: Incident,
  figures: GapFigures,
  site: string,
  gapMs: number,
): ReturnType<typeof gapText> {
  const isLowerBound = figures.lowerBoundSites?.includes(site) ?? figures.isLowerBound === true;
  return gapText(incident, { ...figures, isLowerBound }, gapMs);
}

function noReplyOf(incident: Incident, figures: GapFigures): Fact {
  const { downtimeMs, downtimeBySiteMs, resolutionMs } = figures;
  if (incident.brokenRule !== undefined)
    return { label: NO_REPLY, value: "withheld", detail: incident.brokenRule, tone: "unknown" };
  if (downtimeMs === null) return { label: NO_REPLY, value: "not measured" };
  const { value, range } = gapText(incident, figures, downtimeMs);
  const sites = Object.entries(downtimeBySiteMs);
  const others = sites
    .filter(([, ms]) => Math.abs(ms - downtimeMs) > 2 * resolutionMs)
    .map(([site, ms]) => `${siteText(incident, figures, site, ms).value} at site ${site}`);
  const own = others.length > 0 && incident.site !== undefined ? ` at site ${incident.site}` : "";
  const source = sites.length === 0 ? ["by the hosts' reports"] : [];
  return silenceFact(incident, value + own, [...range, ...others, ...source]);
}

function silenceFact({ isUnchecked }: Incident, value: string, remarks: readonly string[]): Fact {
  const label = NO_REPLY;
  if (isUnchecked === true)
    return { label, value: "not checked", detail: [value, ...remarks].join("; "), tone: "unknown" };
  return { label, value, ...(remarks.length > 0 && { detail: remarks.join("; ") }) };
}

function downtimeOf(incident: Incident): Fact {
  const { site, downtimeMs, outages } = incident;
  const label = "downtime";
  const subject = `the application at site ${site}`;
  const { value, range } = gapText(incident, incident, downtimeMs ?? 0);
  // Without an outage, the longest gap is a pause between two writes.
  if (range.length > 0 && outages === 0)
    return { label, value: `at most ${value}`, detail: `no outage of ${subject}` };
  return { label, value, detail: [...range, subject].join("; ") };
}

/** The summary of a live cluster's incidents: one row for each, and their totals. */
import { KM_PER_MILE } from "../../harness/record/fibre.ts";
import type { Incident } from "../../harness/record/incidents.ts";
import type { Fact } from "./fact.ts";
import { counted, formatMs, whole } from "./format.ts";
import { causesText, gapFacts, leastDowntimeOf } from "./incidents.ts";
import { sum } from "./lists.ts";
import { isFinal, LOST_WRITES, NOT_CHECKED, writeFacts } from "./lost-writes.ts";

export interface WriteTotal {
  /** Null if none was found, and no incident was checked. */
  readonly count: number | null;
  /** How many incidents the count may lack. */
  readonly unchecked: number;
}

/** A write counts once, in the incident after which it was first missed. */
export function writeTotalOf(
  incidents: readonly Incident[],
  kind: "lost" | "halfDone",
): WriteTotal {
  const counts = incidents.flatMap(({ writes }) => writes?.[kind] ?? []);
  const checked = incidents.filter(
    ({ writes }) => writes?.state === "checked" && writes[kind] !== null,
  );
  return {
    count: counts.length === 0 ? null : sum(counts),
    unchecked: incidents.length - checked.length,
  };
}

function writesInAll(incidents: readonly Incident[], kind: "lost" | "halfDone"): Fact {
  const { count, unchecked } = writeTotalOf(incidents, kind);
  const label = kind === "lost" ? LOST_WRITES : "half-done writes";
  const all = counted(incidents.length, "incident");
  const isWaiting = incidents.some(({ writes }) => writes !== undefined && !isFinal(writes));
  const notChecked = isWaiting ? `${NOT_CHECKED} yet` : NOT_CHECKED;
  if (count === null) return { label, value: notChecked, detail: `in ${all}`, tone: "unknown" };
  const detail = unchecked === 0 ? `in ${all}` : `${whole(unchecked)} of ${all} ${notChecked}`;
  if (count === 0 && unchecked > 0) return { label, value: "none found", detail, tone: "unknown" };
  if (count === 0) return { label, value: "0", detail, tone: "pass" };
  if (isWaiting) return { label, value: `${whole(count)} so far`, detail, tone: "fail" };
  const isLeast = unchecked > 0 || incidents.some(({ writes }) => writes?.isLowerBound);
  return { label, value: `${isLeast ? "at least " : ""}${whole(count)}`, detail, tone: "fail" };
}

export function lostWritesInAll(incidents: readonly Incident[]): Fact {
  return writesInAll(incidents, "lost");
}

export function halfDoneInAll(incidents: readonly Incident[]): Fact {
  return writesInAll(incidents, "halfDone");
}

/** The sum of the table's column. An incident without an outage adds nothing. */
export function downtimeInAll(incidents: readonly Incident[]): string {
  const parts = incidents.map(leastDowntimeOf);
  const total = formatMs(sum(parts.map(({ ms }) => ms)));
  return parts.every(({ isExact }) => isExact) ? total : `at least ${total}`;
}

export interface IncidentRow {
  readonly causes: string;
  readonly distance: string;
  readonly downtime: string;
  readonly lost: Fact;
  readonly halfDone: Fact;
}

export function rowOf(incident: Incident): IncidentRow {
  const [lost, halfDone = { label: "", value: NOT_CHECKED }] = writeFacts(incident);
  const { ms, isExact } = leastDowntimeOf(incident);
  return {
    causes: causesText(incident),
    distance: incident.distance === undefined ? "unknown" : distanceText(incident.distance),
    downtime: ms === 0 && isExact ? "none" : gapFacts(incident)[0].value,
    lost,
    halfDone,
  };
}

export function distanceText({ miles, unit }: NonNullable<Incident["distance"]>): string {
  return `${whole(unit === "km" ? miles * KM_PER_MILE : miles)} ${unit}`;
}

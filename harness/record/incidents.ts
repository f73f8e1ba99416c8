/**
 * `incidents.json` in the folder of a live cluster. An incident lasts from a failure until the VM
 * replies and is redundant again.
 */
import { existsSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import { HarnessError } from "../support/errors.ts";
import type { CurvePoint } from "./divergence.ts";
import { readDocument } from "./reader.ts";
import { RUN_FILES } from "./run-folder.ts";
import { RECORD_SCHEMA, type Stages } from "./types.ts";

export const INCIDENTS_FILE = "incidents.json";

/** The gaps between answered pings, or between acknowledged writes. */
export interface GapFigures {
  /** The longest gap at the application's site, or else at the best one. Null: not measured. */
  readonly downtimeMs: number | null;
  /** The outage has not ended, or its start was not seen, so clients may have waited longer. */
  readonly isLowerBound?: boolean;
  /** The sites of which that is true. `isLowerBound` describes the site of `downtimeMs`. */
  readonly lowerBoundSites?: readonly string[];
  /** Empty if no probe measured it. */
  readonly downtimeBySiteMs: Readonly<Record<string, number>>;
  /** How far a gap may be from the true one. */
  readonly resolutionMs: number;
  /** The number and the sum of the outages at the site of `downtimeMs`. Absent if not measured. */
  readonly outages?: number;
  readonly outagesMs?: number;
}

export interface Incident extends GapFigures {
  /** The VM, or the name of a system without VMs. */
  readonly vm: string;
  /** ISO 8601, in UTC. */
  readonly startedAt: string;
  /** In the order in which they began, such as `exit of a`. */
  readonly causes: readonly string[];
  /** `interrupted`: the recording stopped before the incident ended. */
  readonly state: "open" | "over" | "interrupted";
  /** Part of it was not watched, so its figures are lower bounds. */
  readonly isPartial: boolean;
  /** The application's site, to which `downtimeMs` applies. Absent without an application. */
  readonly site?: string;
  /** Present if the incident's own gaps are those between acknowledged writes. */
  readonly pings?: GapFigures;
  /** The pings could not show whether the guest served, so their figures are lower bounds. */
  readonly isUnchecked?: boolean;
  /** Of `downtimeMs`, once it has ended with a takeover. */
  readonly stages?: Stages;
  /** The rule that the measured gap broke. The incident then has no gaps and no stages. */
  readonly brokenRule?: string;
  /** The VM has one copy by the operator's choice. */
  readonly isUnprotected?: boolean;
  /** Null where there are no mirrored disks. */
  readonly peakBlocks: number | null;
  /** Time to redundancy. 0: it was never lost. Null: it was not restored. */
  readonly redundantMs: number | null;
  /** The number of periods that `redundantMs` adds up. Null: not counted. */
  readonly redundancyLosses: number | null;
}

export interface StoredIncident extends Incident {
  /** Its times count from `startedAt`. */
  readonly curve: readonly CurvePoint[];
}

export interface IncidentLog {
  readonly cluster: string;
  /** When the file was written, on the clock of the cluster's events. */
  readonly savedAtUs: number;
  /** Oldest first. */
  readonly incidents: readonly StoredIncident[];
}

const figure = v.nullable(v.number());
const byName = v.record(v.string(), v.number());
const point = v.object({
  at: v.number(),
  blocks: v.number(),
  peakBlocks: v.number(),
  sides: v.exactOptional(byName),
  recoveryBlocks: v.exactOptional(v.number()),
});
const gapFigures = v.object({
  downtimeMs: figure,
  isLowerBound: v.exactOptional(v.boolean()),
  lowerBoundSites: v.exactOptional(v.array(v.string())),
  downtimeBySiteMs: byName,
  resolutionMs: v.number(),
  outages: v.exactOptional(v.number()),
  outagesMs: v.exactOptional(v.number()),
});
const stages = v.objectWithRest(
  { detectMs: figure, arbitrateMs: figure, startMs: figure, serveMs: figure },
  figure,
);
const incident = v.object({
  vm: v.string(),
  startedAt: v.pipe(v.string(), v.isoTimestamp()),
  causes: v.array(v.string()),
  state: v.picklist(["open", "over", "interrupted"]),
  isPartial: v.boolean(),
  ...gapFigures.entries,
  site: v.exactOptional(v.string()),
  pings: v.exactOptional(gapFigures),
  isUnchecked: v.exactOptional(v.boolean()),
  stages: v.exactOptional(stages),
  brokenRule: v.exactOptional(v.string()),
  isUnprotected: v.exactOptional(v.boolean()),
  peakBlocks: figure,
  redundantMs: figure,
  redundancyLosses: v.optional(figure, null),
  curve: v.array(point),
});
const logSchema = v.object({
  cluster: v.string(),
  savedAtUs: v.number(),
  incidents: v.array(incident),
});

/** A run that kept its cluster has incidents too, but it has a verdict. */
export function isLiveFolder(folder: string): boolean {
  return existsSync(join(folder, INCIDENTS_FILE)) && !existsSync(join(folder, RUN_FILES.verdict));
}

/** @throws HarnessError BAD_RECORD naming the file and the first invalid field */
export function readIncidents(folder: string): IncidentLog {
  const path = join(folder, INCIDENTS_FILE);
  const parsed = v.safeParse(logSchema, readDocument(path), { abortEarly: true });
  if (parsed.success) return parsed.output;
  const field = v.getDotPath(parsed.issues[0]);
  throw new HarnessError("BAD_RECORD", `${path}: "${field}" is missing or invalid`, {
    hint: "Compare the file with docs/reference/cluster.md.",
  });
}

/** Replaces the file atomically, since a report may read it at any time. */
export function writeIncidents(folder: string, log: IncidentLog): void {
  const path = join(folder, INCIDENTS_FILE);
  writeFileSync(`${path}.new`, `${JSON.stringify({ schema: RECORD_SCHEMA, ...log })}\n`);
  renameSync(`${path}.new`, path);
}

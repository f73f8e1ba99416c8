/**
 * `incidents.json` in the folder of a live cluster. An incident lasts from a failure until the VM
 * replies and is redundant again.
 */

import { existsSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import type { CurvePoint } from "./divergence.ts";
import { readDocument } from "./reader.ts";
import { RUN_FILES } from "./run-folder.ts";
import { RECORD_SCHEMA } from "./types.ts";
import { stagesSchema, validated } from "./verdict-file.ts";

export const INCIDENTS_FILE = "incidents.json";

const figure = v.nullable(v.number());
const flag = v.exactOptional(v.boolean());
const names = v.pipe(v.array(v.string()), v.readonly());
const byName = v.record(v.string(), v.number());

const point: v.GenericSchema<CurvePoint> = v.object({
  at: v.number(),
  blocks: v.number(),
  peakBlocks: v.number(),
  sides: v.exactOptional(byName),
  recoveryBlocks: v.exactOptional(v.number()),
});

/** The gaps between answered pings, or between acknowledged writes. */
const gapFigures = v.object({
  /** The longest gap at the application's site, or else at the best one. Null: not measured. */
  downtimeMs: figure,
  /** The outage has not ended, or its start was not seen, so clients may have waited longer. */
  isLowerBound: flag,
  /** The sites of which that is true. `isLowerBound` describes the site of `downtimeMs`. */
  lowerBoundSites: v.exactOptional(names),
  /** Empty if no probe measured it. */
  downtimeBySiteMs: byName,
  /** How far a gap may be from the true one. */
  resolutionMs: v.number(),
  /** The number and the sum of the outages at the site of `downtimeMs`. Absent if not measured. */
  outages: v.exactOptional(v.number()),
  outagesMs: v.exactOptional(v.number()),
});

/** What the read-back of the application's writes has found. */
const writeFigures = v.object({
  /** `pending`: not read yet. `waiting`: some are missing or unread, and a queue may deliver them. */
  state: v.picklist(["pending", "waiting", "checked", "not-checked"]),
  /** Why some or all writes were not read. */
  why: v.exactOptional(v.string()),
  /** Acknowledged writes that are missing or changed. Null: none found, but not all were read. */
  lost: figure,
  /** Unacknowledged writes of which a part is stored. Null: none found, but the reads cannot tell. */
  halfDone: figure,
  /** More may be lost than were read. */
  isLowerBound: flag,
  /** The first few. */
  lostIds: v.pipe(v.array(v.number()), v.readonly()),
  /** How many writes the reads were asked for, with and without an acknowledgement. */
  acknowledged: v.number(),
  interrupted: v.number(),
  /** The reads and tables that the figures cover. */
  reads: names,
  /** The tables that writes add to without their id. The figures do not cover them. */
  unchecked: v.exactOptional(names),
});

/** Something other than a failover that kept the application waiting. */
const wait = v.variant("for", [
  v.object({ for: v.literal("quorum"), host: v.string() }),
  /** The VM served, but the application's site could not reach it. */
  v.object({ for: v.literal("site"), site: v.string() }),
]);

const incident = v.object({
  /** The VM, or the name of a system without VMs. */
  vm: v.string(),
  /** In UTC. */
  startedAt: v.pipe(v.string(), v.isoTimestamp()),
  /** In the order in which they began, such as `exit of a`. */
  causes: names,
  waits: v.exactOptional(v.pipe(v.array(wait), v.readonly())),
  /** Between the sites, at its start. `unit` is the user's. Absent if it is not known. */
  distance: v.exactOptional(
    v.object({ miles: v.number(), rttMs: v.number(), unit: v.picklist(["mi", "km"]) }),
  ),
  /** `interrupted`: the recording stopped before the incident ended. */
  state: v.picklist(["open", "over", "interrupted"]),
  /** Part of it was not watched, so its figures are lower bounds. */
  isPartial: v.boolean(),
  ...gapFigures.entries,
  /** The application's site, to which `downtimeMs` applies. Absent without an application. */
  site: v.exactOptional(v.string()),
  /** Present if the incident's own gaps are those between acknowledged writes. */
  pings: v.exactOptional(gapFigures),
  /** The pings could not show whether the guest served, so their figures are lower bounds. */
  isUnchecked: flag,
  /** Of `downtimeMs`, once it has ended with a takeover. */
  stages: v.exactOptional(stagesSchema),
  /** The rule that the measured gap broke. The incident then has no gaps and no stages. */
  brokenRule: v.exactOptional(v.string()),
  /** Absent without a request file. */
  writes: v.exactOptional(writeFigures),
  /** The VM has one copy by the operator's choice. */
  isUnprotected: flag,
  /** Null where there are no mirrored disks. */
  peakBlocks: figure,
  /** Time to redundancy. 0: it was never lost. Null: it was not restored. */
  redundantMs: figure,
  /** The number of periods that `redundantMs` adds up. Null: not counted. */
  redundancyLosses: v.optional(figure, null),
});

const storedIncident = v.object({
  ...incident.entries,
  /** Its times count from `startedAt`. */
  curve: v.pipe(v.array(point), v.readonly()),
});

const logSchema = v.object({
  cluster: v.string(),
  /** When the file was written, on the clock of the cluster's events. */
  savedAtUs: v.number(),
  /** Oldest first. */
  incidents: v.pipe(v.array(storedIncident), v.readonly()),
});

export type GapFigures = Readonly<v.InferOutput<typeof gapFigures>>;
export type WriteFigures = Readonly<v.InferOutput<typeof writeFigures>>;
export type Wait = Readonly<v.InferOutput<typeof wait>>;
export type Incident = Readonly<v.InferOutput<typeof incident>>;
export type StoredIncident = Readonly<v.InferOutput<typeof storedIncident>>;
export type IncidentLog = Readonly<v.InferOutput<typeof logSchema>>;

/** @param found keeps the losses that were found until then */
export function notChecked(why: string, found?: WriteFigures): WriteFigures {
  const counts = { lostIds: [], acknowledged: 0, interrupted: 0, reads: [], ...found };
  const lost = found?.lost ?? null;
  return { ...counts, state: "not-checked", why, lost, halfDone: found?.halfDone ?? null };
}

/** A run that kept its cluster has incidents too, but it has a verdict. */
export function isLiveFolder(folder: string): boolean {
  return existsSync(join(folder, INCIDENTS_FILE)) && !existsSync(join(folder, RUN_FILES.verdict));
}

/** @throws HarnessError BAD_RECORD naming the file and the first invalid field */
export function readIncidents(folder: string): IncidentLog {
  const path = join(folder, INCIDENTS_FILE);
  return validated(logSchema, readDocument(path), path, "docs/reference/cluster.md");
}

/** Replaces the file atomically, since a report may read it at any time. */
export function writeIncidents(folder: string, log: IncidentLog): void {
  const path = join(folder, INCIDENTS_FILE);
  writeFileSync(`${path}.new`, `${JSON.stringify({ schema: RECORD_SCHEMA, ...log })}\n`);
  renameSync(`${path}.new`, path);
}

/**
 * Reads a run folder for what the HTML report shows beyond the verdict: the timeline, the traffic,
 * the comparisons of replicas (audits) and any linearizability conflicts. `readDetails` tolerates
 * missing and damaged files.
 */

import { existsSync } from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import {
  type DivergenceCurve,
  divergenceCurve,
} from "../../harness/check/pair/divergence-curve.ts";
import { usesServices } from "../../harness/record/beds.ts";
import { concerns, linesOfVm } from "../../harness/record/by-vm.ts";
import { eventLines, historyLines, type Truncation } from "../../harness/record/reader.ts";
import { RUN_FILES } from "../../harness/record/run-folder.ts";
import { NewerFileError } from "../../harness/record/schemas.ts";
import type { HistoryLine, RunEvent } from "../../harness/record/types.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { type ConflictView, conflictsOf } from "./conflicts.ts";
import { isExpectedViolation } from "./figures.ts";
import type { NamedRun } from "./series.ts";
import { type Timeline, timelineOf } from "./timeline.ts";
import { type Traffic, TrafficCounter } from "./traffic.ts";
import { worstVm } from "./vms.ts";

export interface ReportedRun extends NamedRun {
  /** The run folder. It may be empty or missing, as after merging shards. */
  readonly record: string;
  readonly title?: string;
}

export interface RunDetails {
  /** Of several VMs, the one that is shown. */
  readonly vm: string | undefined;
  readonly timeline: Timeline;
  readonly traffic: Traffic;
  /** Null if it was not measured. */
  readonly curve: DivergenceCurve | null;
  readonly audits: readonly Audit[];
  readonly conflicts: readonly ConflictView[];
  /** Files that are missing or damaged. The other fields hold what precedes the damage. */
  readonly damage: readonly string[];
}

export function hasRecord({ record }: ReportedRun): boolean {
  return record !== "" && existsSync(record);
}

export function readDetails({ verdict, record }: ReportedRun): RunDetails {
  const damage = new Set<string>();
  const vm = worstVm(verdict);
  const events = [...intactLines(join(record, RUN_FILES.events), eventLines, damage)].filter(
    (event) => vm === undefined || concerns(event, vm),
  );
  const history = (): Generator<HistoryLine> => {
    const lines = intactLines(join(record, RUN_FILES.history), historyLines, damage);
    return vm === undefined ? lines : linesOfVm(lines, vm);
  };
  let conflicts: readonly ConflictView[] = [];
  const checks = verdict.checks.filter(({ name }) => name === "linearizability");
  if (checks.some((check) => check.verdict === "fail" || isExpectedViolation(check))) {
    try {
      conflicts = conflictsOf([...history()], events, verdict.splitBrain !== undefined);
    } catch (error: unknown) {
      damage.add(describeDamage(error));
    }
  }
  const counter = new TrafficCounter();
  const lines = history();
  let curve: DivergenceCurve | null = null;
  try {
    curve = divergenceCurve(counter.counting(lines), events);
  } catch (error: unknown) {
    damage.add(describeDamage(error));
  }
  // A run without a curve has read no line yet.
  const traffic = counter.finish(lines);
  const timeline = timelineOf(events, usesServices(verdict.bed));
  return { vm, timeline, traffic, curve, audits: auditsOf(events), conflicts, damage: [...damage] };
}

export function* intactLines<Line>(
  path: string,
  read: (path: string) => Generator<Line, Truncation | null>,
  damage: Set<string>,
): Generator<Line> {
  if (!existsSync(path)) {
    damage.add(`${path} is missing`);
    return;
  }
  try {
    const cut = yield* read(path);
    if (cut !== null) damage.add(`${path} is truncated at line ${cut.line}`);
  } catch (error: unknown) {
    damage.add(describeDamage(error));
  }
}

function describeDamage(error: unknown): string {
  if (error instanceof HarnessError && !(error instanceof NewerFileError)) return error.message;
  throw error;
}

const volumeMap = v.object({
  vm: v.string(),
  volume: v.number(),
  blocks: v.number(),
  cellBlocks: v.number(),
  rows: v.array(v.object({ firstBlock: v.number(), cells: v.string() })),
});

const audit = v.object({
  at: v.number(),
  name: v.string(),
  why: v.string(),
  of: v.optional(v.string()),
  leftHost: v.nullish(v.string()),
  rightHost: v.nullish(v.string()),
  maps: v.fallback(v.array(volumeMap), []),
});

export type VolumeMap = v.InferOutput<typeof volumeMap>;
export type Audit = v.InferOutput<typeof audit>;

function auditsOf(events: readonly RunEvent[]): readonly Audit[] {
  return events
    .filter(({ what }) => what === "audit")
    .map((event) => v.safeParse(audit, event))
    .flatMap((parsed) => (parsed.success ? parsed.output : []));
}

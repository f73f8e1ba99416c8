/** A build is the runs of one command or commit, reduced to the figures that a history plots. */
import { basename } from "node:path";
import { usesServices } from "../../harness/record/beds.ts";
import { protectionLevelOf } from "../../harness/record/level.ts";
import type { Revision } from "../../harness/record/project.ts";
import type { Verdict, VerdictDocument } from "../../harness/record/types.ts";
import { figuresOf } from "../model/figures.ts";

/** Null: not measured, or without an end. */
export interface RunPoint {
  /** The name of the run's folder. It identifies a run that several files describe. */
  readonly id: string;
  readonly scenario: string;
  /** Such as `bed sim, level 2`. Only runs with the same scenario and setting are compared. */
  readonly setting: string;
  readonly verdict: Verdict;
  readonly downtimeMs: number | null;
  /** The uncertainty of the downtime. */
  readonly resolutionMs: number | null;
  readonly redundancyMs: number | null;
  readonly peakBlocks: number | null;
}

export interface Build {
  /** ISO 8601, in UTC. */
  readonly date: string;
  readonly project: Revision;
  readonly runs: readonly RunPoint[];
}

export function pointOf(run: {
  readonly record: string;
  readonly verdict: VerdictDocument;
}): RunPoint {
  const { scenario, bed, system, verdict, divergence, starved } = run.verdict;
  const { worst, downtimeMs, redundancyMs } = figuresOf(run.verdict);
  const level = protectionLevelOf(run.verdict);
  // A starved run has measured the test machine.
  const measured = (value: number | null = null): number | null =>
    starved === undefined && Number.isFinite(value) ? value : null;
  const subject = level === null ? (system?.name ?? "") : `level ${level}`;
  // Earlier releases recorded the runs of a compose file as `local`.
  const isUsualBed = level === null && (bed === "local" || usesServices(bed));
  return {
    id: basename(run.record),
    scenario,
    setting: isUsualBed ? subject : `bed ${bed}, ${subject}`,
    verdict,
    downtimeMs: measured(downtimeMs),
    resolutionMs: measured(worst?.resolutionMs),
    redundancyMs: measured(redundancyMs),
    peakBlocks: measured(divergence.peakBlocks),
  };
}

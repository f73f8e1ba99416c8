/**
 * Defines a series: the runs whose figures may be compared. They share their scenario, test bed,
 * level and conditions (steps, guest, topology, timeouts and load). Baselines and the history both
 * use it.
 */
import { usesServices } from "../../harness/record/beds.ts";
import { canonicalJson } from "../../harness/record/json.ts";
import { protectionLevelOf } from "../../harness/record/level.ts";
import type { VerdictDocument } from "../../harness/record/types.ts";

export interface SeriesId extends Pick<VerdictDocument, "scenario" | "conditions"> {
  /** Such as `bed sim, level 2`. */
  readonly setting: string;
}

export interface NamedRun {
  readonly verdict: VerdictDocument;
  /** Replaces the scenario's name where several clusters of a suite share it. */
  readonly label?: string;
  /** Orders the cells of an experiment as they were given. */
  readonly position?: number;
}

/** The name of a run's row in tables, comparisons and histories. */
export function labelOf({ label, verdict }: NamedRun): string {
  return label ?? verdict.scenario;
}

export function seriesOf(run: VerdictDocument): SeriesId {
  const { scenario, bed, system, conditions } = run;
  const level = protectionLevelOf(run);
  const subject = level === null ? (system?.name ?? "") : `level ${level}`;
  // A system without levels is one series on this machine, in whichever of these beds it ran.
  const isUsualBed = level === null && (bed === "local" || usesServices(bed));
  const setting = isUsualBed ? subject : `bed ${bed}, ${subject}`;
  return { scenario, setting, conditions };
}

export function seriesKey({ scenario, setting, conditions }: SeriesId): string {
  return canonicalJson([scenario, setting, conditions]);
}

/** Such as `failureTimeout 300 → 450`. Conditions that were not recorded cannot differ. */
export function differencesBetween(before: SeriesId, after: SeriesId): readonly string[] {
  if (before.setting !== after.setting) return [`${before.setting} → ${after.setting}`];
  if (before.conditions === null || after.conditions === null) return [];
  return differingIn([withStepsOf(after, before), withStepsOf(before, after)]).map(
    (name) => `${name} ${conditionOf(before, name)} → ${conditionOf(after, name)}`,
  );
}

/** A series that was stored without its steps is taken to have those of `other`. */
export function withStepsOf(other: SeriesId, series: SeriesId): SeriesId {
  const steps = other.conditions?.["steps"];
  if (steps === undefined || series.conditions === null) return series;
  return { ...series, conditions: { steps, ...series.conditions } };
}

/** The setting, and the conditions that tell this series from the others of its scenario. */
export function labelAmong(series: SeriesId, all: readonly SeriesId[]): string {
  const { scenario, setting, conditions } = series;
  const alike = all.filter(
    (other) => other.scenario === scenario && other.setting === setting && other.conditions,
  );
  if (conditions === null) return `${setting}, conditions not recorded`;
  return [
    setting,
    ...differingIn(alike).map((name) => `${name} ${conditionOf(series, name)}`),
  ].join(", ");
}

function differingIn(all: readonly SeriesId[]): readonly string[] {
  const names = new Set(all.flatMap(({ conditions }) => Object.keys(conditions ?? {})));
  return [...names]
    .filter((name) => new Set(all.map((one) => conditionOf(one, name))).size > 1)
    .sort();
}

function conditionOf({ conditions }: SeriesId, name: string): string {
  return conditions?.[name] ?? "default";
}

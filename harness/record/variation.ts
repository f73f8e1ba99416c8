/**
 * Identifies a cell of an experiment: a scenario with one value for each setting that `vary` names.
 * The cell's plan and verdict both store this.
 */
import * as v from "valibot";

const settingSchema = v.object({
  /** The shortest name that tells it from the scenario's other settings. */
  name: v.string(),
  /** The value as reports print it, such as `1s`. Equal values have equal texts. */
  text: v.string(),
  /** Absent if the value is not a number. */
  value: v.exactOptional(v.number()),
  /** Of `value`. */
  unit: v.exactOptional(v.picklist(["ms", "mi", "km", "%", "B", "/s"])),
  /** The value is the name of a file in the folder of `--workload`. */
  isFile: v.exactOptional(v.literal(true)),
});

export const variationSchema = v.object({
  /** The scenario's name, without the values. */
  scenario: v.string(),
  /** In the order given. */
  settings: v.array(settingSchema),
  /** How a built-in scenario was adapted to the values. */
  adapted: v.exactOptional(v.array(v.picklist(["times", "expectations"]))),
});

/**
 * The `scenario` of a cell, and its `settings`, each with `name`, `text` and, if numeric, `value` and
 * `unit`. A file of a folder of requests has `isFile`. `adapted` says whether a built-in scenario's `times` or `expectations` were changed.
 */
export type Variation = v.InferOutput<typeof variationSchema>;
export type VariedSetting = v.InferOutput<typeof settingSchema>;

/** Such as `failureTimeout=1s, level=3`. */
export function valuesText(settings: readonly VariedSetting[]): string {
  return settings.map(({ name, text }) => `${name}=${text}`).join(", ");
}

/** Baselines pair runs by name, so the name does not depend on the order of the settings. */
export function cellName({ scenario, settings }: Variation): string {
  const sorted = settings.toSorted((left, right) => (left.name < right.name ? -1 : 1));
  return `${scenario} [${valuesText(sorted)}]`;
}

export function fileSettingOf(file: string): VariedSetting {
  return { name: "workload", text: file, isFile: true };
}

/** The name of the run's file, if `--workload` was a folder. */
export function requestFileOf(run: { readonly vary?: Variation }): string | undefined {
  return run.vary?.settings.find(({ isFile }) => isFile)?.text;
}

/** The name that the run would have with its file alone as `--workload`. */
export function nameWithoutFile(run: {
  readonly scenario: string;
  readonly vary?: Variation;
}): string {
  const settings = run.vary?.settings.filter(({ isFile }) => isFile !== true) ?? [];
  const scenario = scenarioNameOf(run);
  return settings.length === 0 ? scenario : cellName({ scenario, settings });
}

/** The name that `run` takes: for a cell, that of its scenario. */
export function scenarioNameOf(run: {
  readonly scenario: string;
  readonly vary?: Variation;
}): string {
  return run.vary?.scenario ?? run.scenario;
}

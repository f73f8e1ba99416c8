/**
 * Writes the small summary of `--reporter history`, and reads a build from it or from a whole
 * `summary.json`.
 */

import * as v from "valibot";
import { canonicalJson } from "../../../harness/record/json.ts";
import { currentSummary } from "../../../harness/record/upgrade/summary.ts";
import { verdictSchema } from "../../../harness/record/verdict-file.ts";
import type { RunSummary } from "../../../reports/ci/summary.ts";
import { type Build, pointOf } from "../../../reports/history/builds.ts";
import { TRACKED } from "../../../reports/model/tracked.ts";
import { hashOf } from "./summary-file.ts";

export interface StoredBuild extends Build {
  /** It holds only one job's share of its build. */
  readonly isShard: boolean;
}

const figure = v.nullable(v.pipe(v.number(), v.finite(), v.minValue(0)));

export const dateSchema = v.pipe(
  v.string(),
  v.transform((text) => new Date(text)),
  v.date(),
  v.transform((date) => date.toISOString()),
);

export const projectSchema = v.nullish(
  v.object({ commit: v.nullish(v.string(), null), branch: v.nullish(v.string(), null) }),
  {},
);

const head = {
  date: v.optional(dateSchema),
  project: projectSchema,
  shard: v.nullish(v.object({}), null),
};

const pointSchema = v.object({
  id: v.string(),
  scenario: v.string(),
  setting: v.string(),
  conditions: v.nullable(v.record(v.string(), v.string())),
  regression: v.exactOptional(v.string()),
  verdict: v.picklist(["pass", "fail", "unknown", "broken"]),
  downtimeMs: figure,
  resolutionMs: figure,
  redundancyMs: figure,
  peakBlocks: figure,
  ownGapMs: v.exactOptional(figure),
  endless: v.exactOptional(v.array(v.picklist(TRACKED))),
});
const entrySchema = v.object({
  record: v.string(),
  label: v.exactOptional(v.string()),
  verdict: verdictSchema,
});
const smallSchema = v.object({ ...head, points: v.array(pointSchema) });
const regressionSchema = v.object({
  scenario: v.string(),
  why: v.string(),
  verdict: v.picklist(["fail", "unknown"]),
});
const wholeSchema = v.object({
  ...head,
  baseline: v.nullish(v.object({ regressions: v.array(regressionSchema) })),
  runs: v.array(entrySchema),
});

export function encodeHistory(summary: RunSummary): string {
  const { schema, command, date, project, shard, runs, baseline } = summary;
  const points = runs.map((run) => pointOf(run, baseline?.regressions));
  const content = { schema, command, date, project, shard, points };
  return `${canonicalJson({ ...content, checksum: hashOf(content) })}\n`;
}

/**
 * @returns the build, null if it recorded no run, or what is wrong with the document
 * @throws HarnessError BAD_RECORD if a newer release wrote it
 */
export function buildIn(
  document: Readonly<Record<string, unknown>>,
  file: string,
): StoredBuild | string | null {
  const { checksum, ...content } = document;
  const schema = "points" in content ? smallSchema : wholeSchema;
  const parsed = v.safeParse(schema, currentSummary(content, file), { abortEarly: true });
  if (!parsed.success) return `"${v.getDotPath(parsed.issues[0])}" is missing or invalid`;
  if (checksum !== hashOf(content)) return "its checksum does not match";
  const { output } = parsed;
  const runs =
    "points" in output
      ? output.points
      : output.runs.map((run) => pointOf(run, output.baseline?.regressions));
  if (runs.length === 0) return null;
  const { date } = output;
  if (date === undefined) return '"date" is missing';
  return { date, project: output.project, runs, isShard: output.shard !== null };
}

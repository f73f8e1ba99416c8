/** Collects the builds of a history from summaries and run folders. Each run counts once. */
import { readdirSync, statSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import * as v from "valibot";
import { isFields } from "../../../harness/record/parse.ts";
import { readDocument } from "../../../harness/record/reader.ts";
import { RUN_FILES, startedAtOf } from "../../../harness/record/run-folder.ts";
import { upgradeHintOf } from "../../../harness/record/schemas.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { type Build, pointOf } from "../../../reports/history/builds.ts";
import type { ReportedRun } from "../../../reports/model/details.ts";
import { groupBy } from "../../../reports/model/lists.ts";
import { DEPTH_MAX, isRunFolder } from "../../../reports/model/stored-runs.ts";
import { buildIn, dateSchema, projectSchema, type StoredBuild } from "./history-file.ts";
import { readJson } from "./summary-file.ts";

export interface Summaries {
  readonly builds: readonly StoredBuild[];
  /** By file, a sentence that names it. */
  readonly damaged: ReadonlyMap<string, string>;
  /** The remedy, if a newer release wrote one of those. */
  readonly upgradeHint: string | undefined;
}

const JSON_FILE = /\.json$/i;
const environmentSchema = v.object({ startedAt: dateSchema, project: projectSchema });

/** The file `path`, or the JSON files below it that are outside run folders. */
function findJsonFiles(path: string, depth: number = DEPTH_MAX): readonly string[] {
  if (!statSync(path).isDirectory()) return JSON_FILE.test(path) ? [path] : [];
  if (isRunFolder(path) || depth === 0) return [];
  return readdirSync(path, { withFileTypes: true }).flatMap((entry) => {
    const child = join(path, entry.name);
    if (!entry.isDirectory()) return JSON_FILE.test(entry.name) ? child : [];
    return entry.name === "node_modules" ? [] : findJsonFiles(child, depth - 1);
  });
}

/**
 * Keeps only the figures of each file. Users name their summaries freely, so a file whose content
 * does not identify it counts as a damaged summary if its name or its neighbours suggest one.
 */
export function readSummaries(path: string): Summaries {
  const builds: StoredBuild[] = [];
  const damaged = new Map<string, string>();
  const unreadable = new Map<string, string>();
  const folders = new Set<string>();
  let upgradeHint: string | undefined;
  for (const file of findJsonFiles(path)) {
    const isMeant = /^(summary|history)\b/.test(basename(file));
    try {
      const content = readJson(file);
      const fields = isFields(content) ? content : {};
      const marks = ["checksum", "command", "shard"].filter((field) => field in fields);
      if (!isMeant && marks.length < 2) continue;
      folders.add(dirname(file));
      const build = buildIn(fields, file);
      if (typeof build === "string") damaged.set(file, `${file} is damaged: ${build}`);
      else if (build !== null) builds.push(build);
    } catch (error: unknown) {
      if (!(error instanceof UsageError || error instanceof HarnessError)) throw error;
      (isMeant || file === path ? damaged : unreadable).set(file, error.message);
      upgradeHint ??= upgradeHintOf(error);
    }
  }
  for (const [file, why] of unreadable) if (folders.has(dirname(file))) damaged.set(file, why);
  return { builds, damaged, upgradeHint };
}

/** A whole summary is a build. Shards and other runs form one for each commit and day. */
export function joinBuilds(
  stored: readonly StoredBuild[],
  runs: readonly ReportedRun[],
): readonly Build[] {
  const parts = [...runs.flatMap(buildOfRun), ...stored.filter(({ isShard }) => isShard)];
  const loose = new Map(
    parts.flatMap((build) => build.runs.map((run) => [run.id, { build, run }])),
  );
  const builds = new Map<string, Build>();
  for (const build of stored.filter(({ isShard }) => !isShard)) {
    builds.set(`${build.date} ${build.project.commit} ${build.runs[0]?.id}`, build);
    for (const { id } of build.runs) loose.delete(id);
  }
  const dayOf = ({ date, project }: Build): string =>
    `${date.slice(0, 10)} ${project.commit} ${project.branch}`;
  const keys = new Map([...builds].map(([key, build]) => [dayOf(build), key]));
  for (const [day, group] of groupBy([...loose.values()], ({ build }) => dayOf(build))) {
    const key = keys.get(day) ?? day;
    const summarized = builds.get(key);
    const first = summarized ?? group[0]?.build;
    const all = [...(summarized?.runs ?? []), ...group.map(({ run }) => run)];
    if (first !== undefined) builds.set(key, { ...first, runs: all });
  }
  return [...builds.values()];
}

/** Empty for a record that does not say when it ran. */
function buildOfRun(run: ReportedRun): readonly Build[] {
  const point = pointOf(run);
  const named = startedAtOf(point.id);
  const parsed = v.safeParse(environmentSchema, { startedAt: named, ...environmentOf(run) });
  if (!parsed.success) return [];
  // Folders that the user has renamed may share a name.
  const runs = [named === null ? { ...point, id: run.record } : point];
  return [{ date: parsed.output.startedAt, project: parsed.output.project, runs }];
}

function environmentOf({ record }: ReportedRun): object {
  try {
    return readDocument(join(record, RUN_FILES.environment));
  } catch (error: unknown) {
    if (error instanceof HarnessError) return {};
    throw error;
  }
}

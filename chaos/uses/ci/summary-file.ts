/** Encodes and validates `summary.json`, and reads its entries from run folders. */

import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import * as v from "valibot";
import { canonicalJson } from "../../../harness/record/json.ts";
import { type Fields, isFields } from "../../../harness/record/parse.ts";
import { readDocument, readVerdictFields } from "../../../harness/record/reader.ts";
import { RUN_FILES } from "../../../harness/record/run-folder.ts";
import { SUMMARY_SCHEMA } from "../../../harness/record/schemas.ts";
import type { VerdictDocument } from "../../../harness/record/types.ts";
import { currentSummary } from "../../../harness/record/upgrade/summary.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { MIB, readTextSync } from "../../../harness/support/input/text-file.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import type { RunEntry, RunSummary, Shard } from "../../../reports/ci/summary.ts";
import { plainText } from "../../../reports/support/escape.ts";
import type { Baseline } from "./baseline.ts";
import { kindOf } from "./select.ts";

export const SHARD_FILE = /^summary-\d+-of-\d+\.json$/;

const SUMMARY_BYTES_MAX = 500 * MIB;

const figure = v.nullable(v.number());
const verdictSchema = v.object({
  verdict: v.picklist(["pass", "fail", "unknown", "broken"]),
  scenario: v.string(),
  seed: v.number(),
  bed: v.string(),
  level: v.number(),
  recovery: v.array(
    v.object({
      interruptionMs: figure,
      measuredMs: figure,
      resolutionMs: figure,
      brokenRule: v.optional(v.string()),
      redundantMs: figure,
    }),
  ),
  calmWriteMs: v.optional(v.object({ p50: figure })),
});
/** The fields that a comparison reads. A merge verifies the checksum and reads all fields. */
const summarySchema = v.object({
  schema: v.literal(SUMMARY_SCHEMA),
  command: v.picklist(["run", "sim", "suite"]),
  commit: v.string(),
  runs: v.array(v.object({ verdict: verdictSchema })),
});

export function summaryFileName(shard: Shard | null | undefined): string {
  return shard ? `summary-${shard.index}-of-${shard.count}.json` : "summary.json";
}

/** Independent of key order and white space. */
export function hashOf(value: unknown): string {
  return createHash("sha256").update(canonicalJson(value)).digest("hex");
}

export function encodeSummary(summary: RunSummary): string {
  return `${canonicalJson({ ...summary, checksum: hashOf(summary) }, 2)}\n`;
}

/** @throws UsageError if the file cannot be read or is not a summary */
export function readSummary(path: string): { summary: RunSummary; isIntact: boolean } {
  const content = readJson(path);
  const { checksum, ...stored } = isFields(content) ? content : {};
  const summary: unknown = "schema" in stored ? upgraded(stored, path) : stored;
  const [issue] = v.safeParse(summarySchema, summary, { abortEarly: true }).issues ?? [];
  if (issue !== undefined) {
    const field = v.getDotPath(issue) ?? "schema";
    throw badSummary(path, `is not a run summary: "${field}" is missing or invalid`);
  }
  return { summary: summary as RunSummary, isIntact: checksum === hashOf(stored) };
}

function upgraded(stored: Fields, path: string): Fields {
  try {
    return currentSummary(stored, path);
  } catch (error: unknown) {
    if (error instanceof HarnessError)
      throw new UsageError(plainText(error.message), error.hint, error);
    throw error;
  }
}

/** @throws UsageError also for a damaged summary, which could hide a regression */
export function readIntactSummary(path: string): RunSummary {
  const { summary, isIntact } = readSummary(path);
  if (isIntact) return summary;
  throw badSummary(path, "is damaged: its checksum does not match");
}

/** The summary of an `--out` folder, if it has one. No run folder shows its findings. */
export function summaryIn(folder: string): readonly RunSummary[] {
  const path = join(folder, summaryFileName(null));
  return existsSync(path) ? [readIntactSummary(path)] : [];
}

/** `--baseline` names a summary, or the folder that holds it. */
export function baselineFile(given: string, cwd: string): string {
  const path = resolve(cwd, given);
  return kindOf(path) === "folder" ? join(path, summaryFileName(null)) : path;
}

/**
 * A folder without a summary is a cache that missed, which is no error.
 * @throws UsageError for a path that does not exist, since a typo would turn the comparison off
 */
export function readBaseline(given: string, cwd: string): Baseline {
  const file = baselineFile(given, cwd);
  const isMissing = file !== resolve(cwd, given) && !existsSync(file);
  return isMissing ? { commit: "", runs: [], missing: given } : readIntactSummary(file);
}

/** @throws UsageError */
export function readJson(path: string): unknown {
  const text = readTextSync(path, { maxBytes: SUMMARY_BYTES_MAX });
  try {
    return JSON.parse(text);
  } catch {
    throw badSummary(path, "is damaged: it is not valid JSON");
  }
}

function badSummary(path: string, why: string): UsageError {
  return new UsageError(
    plainText(`${path} ${why}`),
    "Name the summary of an earlier run: --out last writes last/summary.json.",
  );
}

/** From the record, since a worker or a container may have run it on another machine. */
export function processorOf(record: string): Pick<RunEntry, "cpu"> {
  const file = join(record, RUN_FILES.environment);
  const cpu = record !== "" && existsSync(file) ? readDocument(file)["cpu"] : undefined;
  return typeof cpu === "string" ? { cpu } : {};
}

/** Reads a run that this program just recorded. Null if the run ended without a verdict. */
export function storedEntry(record: string): RunEntry | null {
  try {
    const stored: unknown = readVerdictFields(join(record, RUN_FILES.verdict));
    const verdict = stored as VerdictDocument;
    const { tookMs = 0 } = readDocument(join(record, RUN_FILES.environment));
    return {
      title: verdict.scenario,
      record,
      tookMs: Number(tookMs),
      ...processorOf(record),
      verdict,
    };
  } catch (error: unknown) {
    if (error instanceof HarnessError) return null;
    throw error;
  }
}

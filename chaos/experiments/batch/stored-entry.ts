import { join } from "node:path";
import { readDocument } from "../../../harness/record/reader.ts";
import { RUN_FILES } from "../../../harness/record/run-folder.ts";
import type { VerdictDocument } from "../../../harness/record/types.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import type { RunEntry } from "../../../reports/ci/summary.ts";

/** Reads a run that this program just recorded. Null if the run ended without a verdict. */
export function storedEntry(record: string): RunEntry | null {
  try {
    const stored: unknown = readDocument(join(record, RUN_FILES.verdict));
    const verdict = stored as VerdictDocument;
    const { tookMs = 0 } = readDocument(join(record, RUN_FILES.environment));
    return { title: verdict.scenario, record, tookMs: Number(tookMs), verdict };
  } catch (error: unknown) {
    if (error instanceof HarnessError) return null;
    throw error;
  }
}

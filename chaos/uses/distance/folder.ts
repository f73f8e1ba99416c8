/**
 * Reads and writes the output folder of `faultline limits`: the sweep's raw samples, and the
 * reports made from them.
 */

import { statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import { isFields } from "../../../harness/record/parse.ts";
import { RECORD_SCHEMA } from "../../../harness/record/types.ts";
import { currentSweep } from "../../../harness/record/upgrade/sweep.ts";
import { writeDocument } from "../../../harness/record/writer.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { MIB } from "../../../harness/support/input/text-file.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { assumptionsOf } from "../../../reports/limits/assumptions.ts";
import { renderLimitsCsv } from "../../../reports/limits/csv.ts";
import type { Findings } from "../../../reports/limits/curves.ts";
import { answerOf, reasonsOf } from "../../../reports/limits/direct-answer.ts";
import { FIO_COMMAND, needsFlushTime } from "../../../reports/limits/flush-range.ts";
import { describeNeeds } from "../../../reports/limits/question.ts";
import { type Sweep, sweepSchema } from "../../../reports/limits/sweep.ts";
import { warningsOf } from "../../../reports/limits/warnings.ts";
import { readDataFile } from "../../plan/data-file.ts";

export const SWEEP_FILES = {
  samples: "sweep.json",
  json: "limits.json",
  csv: "limits.csv",
  chart: "limits.svg",
  page: "report.html",
} as const;

export function saveSweep(folder: string, sweep: Sweep): void {
  writeDocument(join(folder, SWEEP_FILES.samples), sweep);
}

/**
 * @param path a sweep's folder, or its `sweep.json`
 * @throws UsageError
 */
export function loadSweep(path: string): Sweep {
  try {
    const file = statSync(path).isDirectory() ? join(path, SWEEP_FILES.samples) : path;
    const stored: unknown = JSON.parse(readDataFile(file, 256 * MIB));
    const isVersioned = isFields(stored) && "schema" in stored;
    const parsed = v.safeParse(sweepSchema, isVersioned ? currentSweep(stored, file) : stored);
    if (parsed.success) return parsed.output;
    throw new Error(`${v.getDotPath(parsed.issues[0]) ?? "its content"} is missing or invalid`);
  } catch (error: unknown) {
    if (error instanceof HarnessError && error.code === "BAD_RECORD")
      throw new UsageError(error.message, error.hint);
    throw new UsageError(
      `${path} is not a stored sweep: ${error instanceof Error ? error.message : String(error)}`,
      "Example: faultline limits --from .faultline/limits/latest",
    );
  }
}

/** What `--json` prints and `limits.json` holds. */
export function documentOf(findings: Findings, folder: string): object {
  const {
    measurements: _measurements,
    stretchMeasurements: _stretches,
    flushRuns: _flushRuns,
    application,
    basis,
    recording: _recording,
    drMeasurements,
    ...settings
  } = findings.sweep;
  const { table, curves, recovery } = findings;
  return {
    ...settings,
    schema: RECORD_SCHEMA,
    assumptions: assumptionsOf(findings.sweep),
    answer: answerOf(findings),
    table,
    reasons: reasonsOf(findings),
    warnings: warningsOf(findings),
    curves,
    recovery,
    load: basis?.load ?? undefined,
    applicationSite: application?.site,
    needs: describeNeeds(findings),
    ...(needsFlushTime(findings) && { flushCommand: FIO_COMMAND }),
    ...(drMeasurements === undefined ? {} : { dr: findings.dr }),
    folder,
  };
}

/** @throws HarnessError RUN_FOLDER */
export async function writeReports(folder: string, findings: Findings): Promise<void> {
  saveSweep(folder, findings.sweep);
  writeDocument(join(folder, SWEEP_FILES.json), documentOf(findings, folder));
  // The chart library is large: it is loaded only after the measurements.
  const { renderChart } = await import("../../../reports/limits/chart.ts");
  const { renderLimitsPage } = await import("../../../reports/limits/page.ts");
  const reports = {
    [SWEEP_FILES.csv]: renderLimitsCsv(findings),
    [SWEEP_FILES.chart]: renderChart(findings),
    [SWEEP_FILES.page]: renderLimitsPage(findings),
  };
  try {
    for (const [name, text] of Object.entries(reports)) writeFileSync(join(folder, name), text);
  } catch (cause: unknown) {
    throw new HarnessError("RUN_FOLDER", `cannot write the reports: ${String(cause)}`, {
      hint: "The samples are stored. Make space, then redraw them with --from.",
      cause,
    });
  }
}

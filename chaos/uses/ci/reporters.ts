/** Writes `summary.json` and the files that `--reporter` asks for. */

import { accessSync, constants, writeFileSync } from "node:fs";
import { dirname, relative, resolve } from "node:path";
import { makeFolder } from "../../../harness/record/make-folder.ts";
import { HarnessError, messageOf } from "../../../harness/support/errors.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import {
  casesOf,
  failuresWithoutRun,
  isTrouble,
  summarizeResults,
} from "../../../reports/ci/cases.ts";
import { renderCsv } from "../../../reports/ci/csv.ts";
import { renderJunit } from "../../../reports/ci/junit.ts";
import { renderMarkdown } from "../../../reports/ci/markdown.ts";
import { headline } from "../../../reports/ci/overview.ts";
import type { RunSummary, Shard } from "../../../reports/ci/summary.ts";
import { renderTap } from "../../../reports/ci/tap.ts";
import { encodeHistory } from "./history-file.ts";
import { FOREIGN, isForeignFile } from "./own-results.ts";
import type { ReporterChoice } from "./reporter-names.ts";
import { kindOf } from "./select.ts";
import { baselineFile, encodeSummary, summaryFileName } from "./summary-file.ts";
import type { Place } from "./types.ts";

interface Format {
  readonly file: string;
  readonly render: (summary: RunSummary, path: string) => string | Promise<string>;
}

const FORMATS: Readonly<Record<ReporterChoice["name"], Format>> = {
  junit: { file: "junit.xml", render: renderJunit },
  tap: { file: "results.tap", render: renderTap },
  csv: { file: "results.csv", render: renderCsv },
  html: { file: "report.html", render: renderHtml },
  github: { file: "summary.md", render: renderMarkdown },
  json: { file: "summary.json", render: renderJson },
  history: { file: "history.json", render: encodeHistory },
};

export interface ReportOptions {
  readonly reporter?: readonly ReporterChoice[] | undefined;
  readonly shard?: Shard | undefined;
  readonly baseline?: string | undefined;
  readonly out: string;
}

export interface ReportFile {
  readonly name: ReporterChoice["name"];
  readonly path: string;
  /** Other commands of the same GitHub step write to its summary too. */
  readonly isAppended: boolean;
}

/**
 * Resolves and checks the paths before the first run, so that a typo does not cost a whole batch.
 *
 * @throws UsageError; HarnessError RUN_FOLDER
 */
export function prepareReports(options: ReportOptions, { cwd, env }: Place): readonly ReportFile[] {
  const out = resolve(cwd, options.out);
  makeFolder(out);
  const stepSummary = env["GITHUB_STEP_SUMMARY"] || undefined;
  const summary = resolve(out, summaryFileName(options.shard));
  const whyNoSummary = whyUnwritable(summary, false);
  if (whyNoSummary !== null) {
    throw new UsageError(
      `cannot write the summary to ${summary}: ${whyNoSummary}`,
      "Move it away, or choose another --out.",
    );
  }
  const files: ReportFile[] = [{ name: "json", path: summary, isAppended: false }];
  for (const { name, path: given } of options.reporter ?? []) {
    const chosen = given ?? (name === "github" ? stepSummary : undefined);
    const path = resolve(cwd, chosen ?? resolve(out, FORMATS[name].file));
    const other = files.find((file) => file.path === path);
    if (other?.name === name) continue;
    const isAppended = chosen !== undefined && chosen === stepSummary;
    const why =
      other === undefined ? whyUnwritable(path, isAppended) : `the ${other.name} report goes there`;
    if (why !== null) {
      throw new UsageError(
        `cannot write the ${name} report to ${path}: ${why}`,
        `Name another file, as in --reporter ${name}:faultline-${FORMATS[name].file}`,
      );
    }
    files.push({ name, path, isAppended });
  }
  const { baseline } = options;
  if (baseline !== undefined && files.some(({ path }) => path === baselineFile(baseline, cwd))) {
    throw new UsageError(
      `this run would overwrite its baseline ${baseline}, so a retry would hide a regression`,
      "Copy the baseline elsewhere, or choose another --out.",
    );
  }
  return files;
}

/** Tries every file, then rejects with HarnessError RUN_FOLDER if any of them failed. */
export async function writeReports(
  summary: RunSummary,
  files: readonly ReportFile[],
): Promise<void> {
  const failures: string[] = [];
  for (const { name, path, isAppended } of files) {
    try {
      // The user's tests may have written it during the run.
      if (!isAppended && isForeignFile(path)) throw new Error(FOREIGN);
      writeFileSync(path, await FORMATS[name].render(summary, path), {
        flag: isAppended ? "a" : "w",
      });
    } catch (error: unknown) {
      failures.push(`cannot write ${path}: ${messageOf(error)}`);
    }
  }
  if (failures.length === 0) return;
  throw new HarnessError("RUN_FOLDER", failures.join("; "), {
    hint: "Check free space and permissions. The run folders are kept.",
  });
}

/**
 * Runs `act`. If it cannot write its records, the reports that go elsewhere get one `broken` case,
 * so that CI shows the cause and not a missing file.
 */
export async function reportingFullDisk<Value>(
  about: Pick<RunSummary, "command" | "commit">,
  { reporter = [] }: ReportOptions,
  { cwd, env }: Place,
  act: () => Promise<Value>,
): Promise<Value> {
  try {
    return await act();
  } catch (error: unknown) {
    if (!(error instanceof HarnessError) || error.code !== "RUN_FOLDER") throw error;
    const why = [error.message, error.hint];
    const tests = [{ group: "results", name: "run folder", status: "broken", why }] as const;
    const files = reporter.flatMap(({ name, path: given }) => {
      const step = name === "github" ? env["GITHUB_STEP_SUMMARY"] || undefined : undefined;
      const chosen = given ?? step;
      if (chosen === undefined) return [];
      const file = { name, path: resolve(cwd, chosen), isAppended: chosen === step };
      return whyUnwritable(file.path, file.isAppended) === null ? file : [];
    });
    await writeReports(summarizeResults({ ...about, tests }), files).catch(() => undefined);
    throw error;
  }
}

function renderJson(summary: RunSummary, path: string): string {
  const runs = summary.runs.map((run) =>
    run.record === "" ? run : { ...run, relativeRecord: relative(dirname(path), run.record) },
  );
  return encodeSummary({ ...summary, runs });
}

export async function renderHtml(summary: RunSummary): Promise<string> {
  // The chart library is slow to load.
  const { renderReport } = await import("../../../reports/html/report.ts");
  const { command, runs, verdict, skipped } = summary;
  const notes = [
    // The page counts run folders, which passing seeds and tap assertions do not have.
    ...(command === "run" && summary.campaign === null
      ? []
      : [`faultline ${command}: ${headline(summary)}.`]),
    ...casesOf({ ...summary, tests: [] })
      .filter((test) => isTrouble(test) && test.run === undefined && test.name !== "regression")
      .map(({ group, name, why }) => `${group}, ${name}: ${why.join(" ")}`),
  ];
  const regressions = summary.baseline?.regressions ?? [];
  const failedTests = failuresWithoutRun(summary);
  return renderReport(runs, { verdict, skipped, notes, summary, regressions, failedTests });
}

function whyUnwritable(path: string, isAppended: boolean): string | null {
  const kind = kindOf(path);
  if (kind === "folder") return "it is a folder";
  if (/\.(ya?ml|[cm]?[jt]s)$/i.test(path)) return "it is named like a scenario or a suite";
  try {
    makeFolder(dirname(path));
    accessSync(kind === null ? dirname(path) : path, constants.W_OK);
    return !isAppended && isForeignFile(path) ? FOREIGN : null;
  } catch (error: unknown) {
    return messageOf(error);
  }
}

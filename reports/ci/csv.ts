/**
 * Renders a command's results as CSV, with one row for each test case. An empty figure was not
 * measured. The `bed` column names the test bed: the environment that the run used.
 */

import { caveatText, figuresOf, type RunFigures } from "../model/figures.ts";
import { csvField } from "../support/escape.ts";
import { casesOf } from "./cases.ts";
import type { RunSummary, TestCase } from "./summary.ts";

type Column = (test: TestCase & Partial<RunFigures>) => string | number | null | undefined;

const COLUMNS: readonly (readonly [string, Column])[] = [
  ["scenario", ({ group }) => group],
  ["case", ({ name }) => name],
  ["verdict", ({ status }) => status],
  ["title", ({ run }) => run?.title],
  ["bed", ({ run }) => run?.verdict.bed],
  ["level", ({ run }) => run?.verdict.level],
  ["seed", ({ run }) => run?.verdict.seed],
  ["active_site", ({ run }) => run?.activeSite],
  ["downtime_ms", ({ downtimeMs }) => downtimeMs],
  ["redundancy_ms", ({ redundancyMs }) => redundancyMs],
  ["availability", ({ availability }) => availability],
  ["write_p50_ms", ({ writeP50Ms }) => writeP50Ms],
  ["fault_write_p99_ms", ({ faultWriteP99Ms }) => faultWriteP99Ms],
  ["lost_writes", ({ lostWrites }) => lostWrites],
  ["why", ({ why }) => why.join("; ")],
  ["notes", ({ caveats }) => caveats?.map(caveatText).join("; ")],
  ["replay", ({ replay }) => replay],
  ["record", ({ run }) => run?.record],
  ["peak_divergence_blocks", ({ peakBlocks }) => peakBlocks],
];

export function renderCsv(summary: RunSummary): string {
  const header = COLUMNS.map(([name]) => name);
  const rows = casesOf(summary).map((test) => {
    const row = { ...test, ...(test.run && figuresOf(test.run.verdict)) };
    return COLUMNS.map(([, read]) => csvField(read(row)));
  });
  return [header, ...rows].map((row) => `${row.join(",")}\r\n`).join("");
}

/** CSV with one row for each test case. An empty figure was not measured. */
import type { VerdictDocument } from "../../harness/record/types.ts";
import {
  caveatsOf,
  downtimeMs,
  faultWriteMs,
  lostWrites,
  redundancyMs,
  writeMs,
} from "../model/figures.ts";
import { csvField } from "../support/escape.ts";
import { casesOf } from "./cases.ts";
import type { RunSummary, TestCase } from "./summary.ts";

type Column = (test: TestCase) => string | number | null | undefined;

function figure(read: (verdict: VerdictDocument) => number | null): Column {
  return ({ run }) => (run === undefined ? null : read(run.verdict));
}

const COLUMNS: readonly (readonly [string, Column])[] = [
  ["scenario", ({ group }) => group],
  ["case", ({ name }) => name],
  ["verdict", ({ status }) => status],
  ["title", ({ run }) => run?.title],
  ["bed", ({ run }) => run?.verdict.bed],
  ["level", figure(({ level }) => level)],
  ["seed", figure(({ seed }) => seed)],
  ["active_site", ({ run }) => run?.activeSite],
  ["downtime_ms", figure(downtimeMs)],
  ["redundancy_ms", figure(redundancyMs)],
  ["availability", figure(({ availability }) => availability)],
  ["write_p50_ms", figure(writeMs)],
  ["fault_write_p99_ms", figure(faultWriteMs)],
  ["lost_writes", figure(lostWrites)],
  ["why", ({ why }) => why.join("; ")],
  ["notes", ({ run }) => run && caveatsOf(run.verdict).join("; ")],
  ["replay", ({ replay }) => replay],
  ["record", ({ run }) => run?.record],
];

export function renderCsv(summary: RunSummary): string {
  const header = COLUMNS.map(([name]) => name);
  const rows = casesOf(summary).map((test) => COLUMNS.map(([, read]) => csvField(read(test))));
  return [header, ...rows].map((row) => `${row.join(",")}\r\n`).join("");
}

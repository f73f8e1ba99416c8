/** Run folders for the report tests. */

import { cpSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { judgeLinearizability } from "../../harness/check/linearizability/linearizability.ts";
import { operationsOf } from "../../harness/check/shared/operations.ts";
import { readEvents } from "../../harness/record/reader.ts";
import type { HistoryLine, VerdictDocument } from "../../harness/record/types.ts";
import { readVerdict } from "../../harness/record/verdict-file.ts";
import type { ReportedRun } from "../../reports/model/details.ts";

/** Written by version 0.1.0, then shortened: no `outputs` events, 60 lines of history. */
const record = resolve("suites/reports/fixtures/run-0.1.0");
export const RELEASED: ReportedRun = { record, verdict: readVerdict(join(record, "verdict.json")) };
export const RELEASED_EVENTS = readEvents(join(record, "events.ndjson")).lines;

export function ndjson(lines: readonly object[]): string {
  return lines.map((line) => `${JSON.stringify(line)}\n`).join("");
}

/** A copy of the released run with some fields of its verdict replaced. */
export function storeRun(folder: string, changes: Partial<VerdictDocument> = {}): ReportedRun {
  const verdict = { ...RELEASED.verdict, ...changes };
  cpSync(record, folder, { recursive: true });
  writeFileSync(join(folder, "verdict.json"), JSON.stringify(verdict));
  return { record: folder, verdict };
}

/** A failed run with `text` as its title, key, stale value, fault name and VM name. */
export function storeStaleRead(folder: string, text: string): ReportedRun {
  const call = { type: "invoke", process: 0, key: text, role: "load" } as const;
  const history: readonly HistoryLine[] = [
    { type: "header", schema: 1, scenario: text, seed: 1 },
    { ...call, op: 1, at: 1_000_000, f: "write", value: text },
    { type: "ok", process: 0, op: 1, at: 1_002_000, value: null },
    { ...call, op: 2, at: 2_000_000, f: "write", value: "new" },
    { type: "ok", process: 0, op: 2, at: 2_002_000, value: null },
    { ...call, op: 3, at: 4_000_000, f: "read", value: null },
    { type: "ok", process: 0, op: 3, at: 4_001_000, value: text },
  ];
  const checks = [judgeLinearizability(operationsOf(history)).check];
  const run = storeRun(folder, { verdict: "fail", checks, replay: text });
  const rows = [{ firstBlock: 64, cells: "==ls".padEnd(32, ".") }];
  const maps = [{ vm: text, volume: 0, blocks: 128, cellBlocks: 1, rows }];
  const events = RELEASED_EVENTS.map((event) => ({
    ...event,
    ...(event.what === "fault" && { fault: text }),
    ...(event.what === "audit" && { maps }),
  }));
  writeFileSync(join(folder, "history.ndjson"), ndjson(history));
  writeFileSync(join(folder, "events.ndjson"), ndjson(events));
  return { ...run, title: text };
}

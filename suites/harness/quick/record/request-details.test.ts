/** On real beds the checks read the history from its file, so the file must keep all they need. */
import { join } from "node:path";
import t from "tap";
import { readHistory } from "../../../../harness/record/reader.ts";
import type { HistoryLine } from "../../../../harness/record/types.ts";
import { openHistory } from "../../../../harness/record/writer.ts";

const write = { type: "invoke", f: "write", key: "7", value: "7", role: "load" } as const;
const read = { type: "invoke", f: "read", key: "7", value: null, role: "readback" } as const;
const details = {
  reads: [{ name: "read", at: "requests.http:8", by: "id" }],
  shown: { read: 1, "read-card": 0 },
} as const;
const LINES: readonly HistoryLine[] = [
  { type: "header", schema: 2, scenario: "mine", seed: 1 },
  { ...write, at: 1, process: 1, op: 1, isRetry: true },
  { type: "info", at: 2, process: 1, op: 1, error: "TIMEOUT", details: { isCut: true } },
  { ...read, at: 3, process: 2, op: 2 },
  { type: "ok", at: 4, process: 2, op: 2, value: null, details },
  { ...read, at: 5, process: 2, op: 3 },
  { type: "fail", at: 6, process: 2, op: 3, error: "500", details: { shown: { read: null } } },
];

await t.test("a stored history keeps a request file's retries and reads", async (t) => {
  const path = join(t.testdir(), "history.ndjson");
  const history = openHistory(path);
  for (const line of LINES) history.write(line);
  history.close();
  t.same(readHistory(path).lines, LINES);
});

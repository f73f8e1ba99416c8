/** On real beds the checks read the history from its file, so the file must keep all they need. */
import { join } from "node:path";
import t from "tap";
import { NO_CONTROLS, packReads, unpackReads } from "../../../../harness/record/packed-reads.ts";
import { readHistory } from "../../../../harness/record/reader.ts";
import type { ReadDescription } from "../../../../harness/record/request-details.ts";
import type { HistoryLine } from "../../../../harness/record/types.ts";
import { openHistory } from "../../../../harness/record/writer.ts";

const whole = {
  status: 200,
  holds: [true],
  values: [{ path: "$.id", value: "{{id}}", count: 1, ids: 1 }],
};
const READ: ReadDescription = {
  name: "read",
  at: "requests.http:8",
  by: "id",
  expects: ["2xx"],
  proof: { stages: [[{ status: 404, holds: [false], values: [] }], [whole]], before: {} },
  controls: { ...NO_CONTROLS, fresh: [[], [whole]] },
  answers: { 7: whole },
  notes: {},
};
const packed = packReads([READ]);

function stored(parts: typeof packed) {
  const readBack = {
    ...parts,
    write: [],
    ownWrites: [],
    retriedToEnd: ["7"],
    readAt: 3,
    exchanges: {},
  };
  const write = { type: "invoke", f: "write", key: "7", value: "7", role: "load" } as const;
  const read = {
    type: "invoke",
    f: "read",
    key: "replies",
    value: null,
    role: "readback",
  } as const;
  const lines: readonly HistoryLine[] = [
    { type: "header", schema: 3, scenario: "mine", seed: 1 },
    { ...write, at: 1, process: 1, op: 1, isRetry: true },
    {
      type: "info",
      at: 2,
      process: 1,
      op: 1,
      error: "423",
      details: { progress: { acknowledged: 1, sent: 2 }, status: 423 },
    },
    { ...read, at: 3, process: 2, op: 2 },
    { type: "ok", at: 4, process: 2, op: 2, value: null, details: { readBack } },
  ];
  const path = join(t.testdir(), "history.ndjson");
  const history = openHistory(path);
  for (const line of lines) history.write(line);
  history.close();
  return { path, lines };
}

await t.test("a stored history keeps a request file's retries and reads", async (t) => {
  const { path, lines } = stored(packed);
  t.same(readHistory(path).lines, lines);
  t.same(unpackReads(packed), [READ]);
  t.equal(packed.answers.length, 2, "each distinct answer once");
});

await t.test("an index that leads nowhere is refused with its line", async (t) => {
  const { path } = stored({ ...packed, values: [] });
  t.throws(() => readHistory(path), { code: "BAD_RECORD", message: /5.*"details"/ });
});

/** The check of a history that is still being written agrees with the check of the whole. */
import t from "tap";
import {
  GrowingHistory,
  KEY_OPERATIONS_MAX,
} from "../../../../harness/check/linearizability/growing-history.ts";
import { judgeLinearizability } from "../../../../harness/check/linearizability/linearizability.ts";
import { operationsOf } from "../../../../harness/check/shared/operations.ts";
import type { HistoryLine } from "../../../../harness/record/types.ts";
import { generateHistory, timeOf } from "./generated-history.ts";
import { nearlyRightHistory } from "./small-history.ts";

/** Checks after every instant, so most prefixes have operations in flight. */
async function failsOnSomePrefix(lines: readonly HistoryLine[]): Promise<boolean> {
  const history = new GrowingHistory();
  const inOrder = lines.toSorted((left, right) => timeOf(left) - timeOf(right));
  for (const [index, line] of inOrder.entries()) {
    history.add(line);
    const next = inOrder[index + 1];
    if (next !== undefined && timeOf(next) === timeOf(line)) continue;
    if ((await history.findViolation()) !== null) return true;
  }
  return false;
}

await t.test("no prefix of a correct history has a violation", async (t) => {
  const shape = { keys: 3, operations: 80, clients: 5, infoShare: 0.1, deleteShare: 0.05 };
  const alarms: number[] = [];
  for (let seed = 1; seed <= 40; seed += 1) {
    const kind = seed % 2 === 0 ? "register" : "list";
    const lines = generateHistory({ ...shape, seed, kind, values: 0, casShare: 0.2 });
    if (await failsOnSomePrefix(lines)) alarms.push(seed);
  }
  t.strictSame(alarms, []);
});

await t.test("some prefix fails exactly if the whole history does", async (t) => {
  const disagreements: number[] = [];
  const verdicts = new Set<string>();
  for (let seed = 1; seed <= 300; seed += 1) {
    const lines = nearlyRightHistory(seed);
    const { verdict } = judgeLinearizability(operationsOf(lines)).check;
    verdicts.add(verdict);
    if ((await failsOnSomePrefix(lines)) !== (verdict === "fail")) disagreements.push(seed);
  }
  t.strictSame(disagreements, []);
  t.ok(verdicts.has("pass") && verdicts.has("fail"));
});

/** One client's writes to a key, and then a read that finds nothing. */
function lostAfter(writes: number): GrowingHistory {
  const history = new GrowingHistory();
  for (let op = 1; op <= writes + 1; op += 1) {
    const call = op <= writes ? ({ f: "write", value: `v${op}` } as const) : undefined;
    const common = { process: 1, op };
    const read = { f: "read", key: "k", value: null, role: "load" } as const;
    history.add({ type: "invoke", at: 2 * op, ...common, ...read, ...call });
    history.add({ type: "ok", at: 2 * op + 1, ...common, value: null });
  }
  return history;
}

await t.test("a written key is offered for reading once, and checked once", async (t) => {
  const history = lostAfter(2);
  t.strictSame(history.takeWritten(), [{ f: "read", key: "k" }]);
  t.strictSame(history.takeWritten(), []);
  t.match(await history.findViolation(), { key: "k" });
  t.equal(await history.findViolation(), null);
});

await t.test("a key with too many operations is left to the final check", async (t) => {
  t.equal(await lostAfter(KEY_OPERATIONS_MAX).findViolation(), null);
});

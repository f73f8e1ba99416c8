/**
 * The workload `churn` detects a write that a store applies twice, using only `read` and `write`.
 * It overwrites a key whose write went unacknowledged, so a repeat brings the old value back.
 */
import t from "tap";
import { judgeLinearizability } from "../../../harness/check/linearizability/linearizability.ts";
import type { Operation } from "../../../harness/check/shared/operations.ts";
import { churn } from "../../../harness/workload/builtin/churn.ts";
import type { Call } from "../../../harness/workload/contract.ts";
import { forkRandom } from "../../../harness/workload/random/forked-random.ts";

/** The reply to one write of a new key is lost. The store may apply it again much later. */
function verdictOf(isRepeated: boolean): string {
  const sizes = { seed: 1, clients: 4, valueBytes: 16, keysMax: 1_000 };
  const load = churn.generator({ ...sizes, options: {}, operations: [], prefix: "" });
  const random = forkRandom(1, "clients");
  const store = new Map<unknown, unknown>();
  const history: Operation[] = [];
  const perform = ({ f, key, value = null }: Call, isUnanswered = false) => {
    if (f === "write") store.set(key, value);
    const op = history.length;
    const result = {
      kind: "ok",
      at: 2 * op + 1,
      value: f === "read" ? (store.get(key) ?? null) : null,
    };
    const end = isUnanswered ? { kind: "info", error: "TIMEOUT" } : result;
    history.push({ op, f, key, value, expected: null, invokedAt: 2 * op, end } as Operation);
    return end as never;
  };
  let unanswered: Call | undefined;
  for (let turn = 0; turn < 200; turn += 1) {
    const client = { index: turn % 4, random, isFaultWindow: true };
    const call = load.next(client);
    if (call.f === "write" && call.key?.startsWith("n")) unanswered ??= call;
    load.ended?.(client, perform(call, call === unanswered));
  }
  if (isRepeated) store.set(unanswered?.key, unanswered?.value);
  for (const call of load.finalReads?.() ?? []) perform(call);
  const { verdict, why } = judgeLinearizability(history).check;
  return `${verdict}: ${why}`;
}

t.match(verdictOf(false), /^pass/);
t.match(verdictOf(true), /^fail: .*a duplicate/);

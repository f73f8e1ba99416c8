/** The tests of Galera accept its one known anomaly, and no other stale read. */
import t from "tap";
import { judgeLinearizability } from "../../../harness/check/linearizability/linearizability.ts";
import type { Operation } from "../../../harness/check/shared/operations.ts";
import { isLinearizableIfSynced } from "../../support/unsynced-reads.ts";

function undone(isAcknowledged: boolean): readonly Operation[] {
  const steps = [
    ["write", "old", true],
    ["write", "new", isAcknowledged],
    ["read", "new", true],
    ["read", "old", true],
  ] as const;
  return steps.map(([f, value, hasReply], op) => ({
    ...{ op, process: op, f, key: "k", expected: null, role: "load", site: null },
    value: f === "write" ? value : null,
    invokedAt: 10 * op,
    end: hasReply
      ? { kind: "ok", at: 10 * op + 5, value: f === "read" ? value : null }
      : { kind: "info" },
  }));
}

await t.test("a value that was read may be undone only if its writer got no reply", async (t) => {
  t.equal(judgeLinearizability(undone(false)).check.verdict, "fail", "the checker finds it");
  t.ok(isLinearizableIfSynced(undone(false)));
  t.notOk(isLinearizableIfSynced(undone(true)));
});

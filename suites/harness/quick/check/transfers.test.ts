/**
 * Tests the checker that finds a transfer of the `bank` workload that was lost or repeated as a
 * whole. The total would not show that, so it checks each account's final balance.
 */
import t from "tap";
import type { AnyOperation } from "../../../../harness/check/shared/operations.ts";
import { transfersChecker } from "../../../../harness/check/transactions/transfers.ts";
import type { Json } from "../../../../harness/record/types.ts";

function operation(f: string, value: Json, end: AnyOperation["end"]): AnyOperation {
  const role = f === "read" ? "readback" : "load";
  return {
    op: 1,
    process: 1,
    f,
    key: "",
    value,
    expected: null,
    role,
    site: null,
    invokedAt: 0,
    end,
  };
}

const ok = (value: Json) => ({ kind: "ok", at: 1, value }) as const;
const transfer = (amount: number, end: AnyOperation["end"]): AnyOperation =>
  operation("transfer", { from: 0, to: 1, amount }, end);

/**
 * Each account starts with 100. A transfer of 5 succeeded, one of 3 is indeterminate, and one of 9
 * failed.
 */
function verdictFor(final: readonly number[] | null): string {
  const operations = [
    operation("open", [100, 100], ok(null)),
    transfer(5, ok(null)),
    transfer(3, { kind: "info" }),
    transfer(9, { kind: "fail", at: 1, error: "no" }),
    operation("read", null, final === null ? { kind: "info" } : ok(final)),
  ];
  return transfersChecker.check({ operations, events: [], options: {} }).verdict;
}

await t.test("the final balances must follow from the transfers", async (t) => {
  t.equal(verdictFor([95, 105]), "pass");
  t.equal(verdictFor([92, 108]), "pass");
  t.equal(verdictFor([100, 100]), "fail", "a lost transfer");
  t.equal(verdictFor([90, 110]), "fail", "a repeated transfer");
  t.equal(verdictFor([95]), "fail", "a missing account");
  t.equal(verdictFor(null), "unknown");
});

/**
 * Checks that no transfer of the `bank` workload was lost or repeated as a whole, which would keep
 * the total. `open` gives the first balances, and a `read` returns all balances.
 */

import type { Json } from "../../record/types.ts";
import type { Checker } from "../checker.ts";
import type { AnyOperation } from "../shared/operations.ts";
import { counted } from "../shared/wording.ts";

/** Compares the final balances with the opening ones and the transfers in between. */
export const transfersChecker: Checker = {
  name: "transfers",
  summary: "the final balances follow from the committed transfers",
  check({ operations }) {
    const done = (f: string): readonly AnyOperation[] =>
      operations.filter((operation) => operation.f === f && operation.end.kind === "ok");
    const opening = balancesIn(done("open")[0]?.value);
    const last = done("read").findLast(({ role }) => role === "readback")?.end;
    const { length } = done("transfer");
    if (opening.length === 0 || length === 0)
      return { verdict: "unknown", why: "no transfer was committed" };
    if (last?.kind !== "ok") return { verdict: "unknown", why: "the final read got no reply" };
    const wrong = unexplainedBalance(opening, balancesIn(last.value), operations);
    if (wrong !== null) return { verdict: "fail", why: wrong };
    const why = `the final balances follow from ${counted(length, "transfer")}`;
    return { verdict: "pass", why };
  },
};

/** Each balance must follow from the committed transfers, give or take the indeterminate ones. */
function unexplainedBalance(
  opening: readonly number[],
  final: readonly number[],
  operations: readonly AnyOperation[],
): string | null {
  for (const [account, first] of opening.entries()) {
    const balance = final[account] ?? Number.NaN;
    let low = first;
    let high = first;
    for (const { f, value, end } of operations) {
      if (f !== "transfer" || end.kind === "fail") continue;
      const { from, to, amount = 0 } = value as Readonly<Record<string, number>>;
      const change = (to === account ? amount : 0) - (from === account ? amount : 0);
      if (end.kind === "ok" || change < 0) low += change;
      if (end.kind === "ok" || change > 0) high += change;
    }
    if (balance >= low && balance <= high) continue;
    const expected = low === high ? `${low}` : `${low} to ${high}`;
    return `a transfer was lost or repeated: account ${account} ends with ${balance}, expected ${expected}`;
  }
  return null;
}

function balancesIn(value: Json | undefined): readonly number[] {
  return Array.isArray(value) ? value.map(Number) : [];
}

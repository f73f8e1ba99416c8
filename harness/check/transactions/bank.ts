/** Checks transfers between accounts: every read of all balances must show the same total. */
import type { Json } from "../../record/types.ts";
import type { Checker } from "../checker.ts";
import { counted, grouped } from "../wording.ts";
import { nameOf } from "./lists.ts";

/** Null unless `balances` is a list of numbers, or a map from accounts to numbers. */
function totalOf(balances: Json): number | null {
  if (typeof balances !== "object" || balances === null) return null;
  const values: readonly unknown[] = Object.values(balances);
  const numbers = values.filter((value) => typeof value === "number");
  return numbers.length < values.length ? null : numbers.reduce((sum, value) => sum + value, 0);
}

/** The option `total` is the expected sum. Without it, the first read sets it. */
export const bankChecker: Checker = {
  name: "bank",
  summary: "every read of all accounts shows the same total",
  check({ operations, options }) {
    const reads = operations.flatMap((read) =>
      read.f === "read" && read.end.kind === "ok" ? [{ read, total: totalOf(read.end.value) }] : [],
    );
    const odd = reads.find(({ total }) => total === null);
    if (odd !== undefined) {
      return { verdict: "unknown", why: `${nameOf(odd.read)} read something other than balances` };
    }
    const expected = Number(options["total"] ?? reads[0]?.total);
    const wrong = reads.filter(({ total }) => total !== expected);
    const [first] = wrong;
    if (first !== undefined) {
      const count = `${grouped(wrong.length)} of ${counted(reads.length, "read")}`;
      const why = `${count} showed a total other than ${expected}; the first, ${nameOf(first.read)}, showed ${first.total}`;
      return { verdict: "fail", why };
    }
    const transfers = operations.filter(({ f, end }) => f === "transfer" && end.kind === "ok");
    const doneAt = transfers.reduce((first, { invokedAt }) => Math.min(first, invokedAt), Infinity);
    if (!reads.some(({ read }) => read.invokedAt > doneAt)) {
      return { verdict: "unknown", why: "no read followed a committed transfer" };
    }
    const why = `${counted(reads.length, "read")} showed the total ${expected}, across ${counted(transfers.length, "transfer")}`;
    return { verdict: "pass", why };
  },
};

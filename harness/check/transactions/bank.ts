/** Checks transfers between accounts: every read shows the same total, and none is lost. */
import type { Json } from "../../record/types.ts";
import type { Checker } from "../checker.ts";
import type { AnyOperation } from "../shared/operations.ts";
import {
  isCollection,
  isNumber,
  namedField,
  parseNumber,
  sumOf,
  textOf,
  withType,
} from "../shared/values.ts";
import { counted, grouped } from "../shared/wording.ts";
import { nameOf } from "./lists.ts";

/**
 * Checks that each `read` returns balances with the same sum, across `transfer` operations. The
 * option `total` is that sum. Without it, the first read sets it.
 */
export const bankChecker: Checker = {
  name: "bank",
  summary: "every read of all accounts shows the same total",
  check({ operations, options: { total: given } }) {
    const all = readsOf(operations);
    const reads = all.flatMap(({ read, balances }) =>
      balances === null ? [] : { read, balances, total: totalOf(balances) },
    );
    const isGiven = typeof given === "string" || typeof given === "number";
    const expected = isGiven
      ? textOf(parseNumber(`${given}`))
      : reads.find(({ total }) => total !== null)?.total;
    const wrong = reads.filter(({ total }) => total !== null && total !== expected);
    const invalid = reads.filter(({ total }) => total === null);
    const found = (some: typeof reads, what: string): readonly string[] =>
      some.slice(0, 1).map(({ read, balances, total }) => {
        const shown =
          total ?? withType(textOf(balances.find((balance) => !isNumber(balance)) ?? null));
        const count = `${grouped(some.length)} of ${counted(all.length, "read")}`;
        return `${count} showed ${what}; the first, ${nameOf(read)}, showed ${shown}`;
      });
    const problems = [
      ...found(wrong, `a total other than ${expected}`),
      ...found(invalid, "a balance that is not a number"),
    ];
    if (problems.length > 0) return { verdict: "fail", why: problems.join("; ") };
    const odd = all.find(({ balances }) => balances === null);
    if (odd !== undefined) {
      return { verdict: "unknown", why: `${nameOf(odd.read)} read something other than balances` };
    }
    const transfers = operations.filter(({ f, end }) => f === "transfer" && end.kind === "ok");
    const doneAt = transfers.reduce((first, { invokedAt }) => Math.min(first, invokedAt), Infinity);
    if (!reads.some(({ read, balances }) => read.invokedAt > doneAt && balances.length > 0)) {
      return { verdict: "unknown", why: "no read of balances followed a committed transfer" };
    }
    if (!isGiven && reads.length === 1) {
      return { verdict: "unknown", why: "only one read succeeded; give the total with --initial" };
    }
    const why = `${counted(reads.length, "read")} showed the total ${expected}, across ${counted(transfers.length, "transfer")}`;
    return { verdict: "pass", why };
  },
};

/** A history that writes every amount and balance as a string has changed no type. */
function readsOf(
  operations: readonly AnyOperation[],
): readonly { readonly read: AnyOperation; readonly balances: readonly Json[] | null }[] {
  const reads = operations.flatMap((read) =>
    read.f === "read" && read.end.kind === "ok"
      ? { read, balances: balancesOf(read.end.value) }
      : [],
  );
  const isQuoted = ({ f, value }: AnyOperation): boolean =>
    f !== "transfer" || typeof namedField(value, "amount") === "string";
  if (!operations.every(isQuoted) || reads.some(({ balances }) => balances?.some(isNumber)))
    return reads;
  const unquoted = (balance: Json): Json =>
    typeof balance === "string" ? (parseNumber(balance) ?? balance) : balance;
  return reads.map(({ read, balances }) => ({ read, balances: balances?.map(unquoted) ?? null }));
}

/** Null unless the value is a list of balances, or a map from accounts to balances. */
function balancesOf(value: Json): readonly Json[] | null {
  if (value === null) return [];
  if (!isCollection(value)) return null;
  const balances: readonly Json[] = Object.values(value);
  return balances.some(isCollection) ? null : balances;
}

function totalOf(balances: readonly Json[]): string | null {
  return balances.every(isNumber) ? textOf(sumOf(balances)) : null;
}

/** Transfers between accounts in SQL transactions. Every read must show the same total. */
import { bankChecker, transfersChecker } from "../../check/transactions/bank.ts";
import { type Call, type Isolation, OWN_SCHEMA, type WorkloadDefinition } from "../contract.ts";
import { randomPause } from "./register.ts";

const ACCOUNTS = 8;
const BALANCE = 100;
const AMOUNT_MAX = 9;

interface Transfer {
  readonly from: number;
  readonly to: number;
  readonly amount: number;
}

export const bank: WorkloadDefinition = {
  name: "bank",
  summary: "transfers between accounts in SQL transactions; every read must show the same total",
  needs: ["sql"],
  options: { isolation: ["serializable", "repeatable-read", "read-committed"] },
  generator: () => ({
    setUp: () => [{ f: "open", value: Array.from({ length: ACCOUNTS }, () => BALANCE) }],
    next({ random }) {
      if (random.below(2) === 0) return { f: "read" };
      const from = random.below(ACCOUNTS);
      const to = (from + 1 + random.below(ACCOUNTS - 1)) % ACCOUNTS;
      return { f: "transfer", value: { from, to, amount: 1 + random.below(AMOUNT_MAX) } };
    },
    pauseMs: randomPause,
    finalReads: () => [{ f: "read" }],
  }),
  async invoke(client, call, { isolation }) {
    const rows = await client.sql(statementsOf(call), isolation as Isolation, OWN_SCHEMA);
    return call.f === "read" ? rows.map(([balance]) => Number(balance)) : null;
  },
  checkers: [
    {
      ...bankChecker,
      check: (input) => bankChecker.check({ ...input, options: { total: ACCOUNTS * BALANCE } }),
    },
    transfersChecker,
  ],
};

function statementsOf({ f, value }: Call): readonly string[] {
  if (f === "read") return ["SELECT balance FROM faultline_accounts ORDER BY id"];
  if (f === "open") {
    const rows = (value as readonly number[]).map((balance, id) => `(${id}, ${balance})`);
    return [
      "CREATE TABLE IF NOT EXISTS faultline_accounts (id INTEGER PRIMARY KEY, balance INTEGER NOT NULL)",
      `INSERT INTO faultline_accounts VALUES ${rows.join(", ")} ON CONFLICT (id) DO NOTHING`,
    ];
  }
  const { from, to, amount } = value as unknown as Transfer;
  // The subquery reads the balance as an application would, so weak isolation can lose an update.
  // Accounts are updated in the order of their ids, which prevents deadlocks.
  return [Math.min(from, to), Math.max(from, to)].map((id) => {
    const balance = `(SELECT balance FROM faultline_accounts WHERE id = ${id})`;
    const change = `${id === from ? "-" : "+"} ${amount}`;
    return `UPDATE faultline_accounts SET balance = ${balance} ${change} WHERE id = ${id}`;
  });
}

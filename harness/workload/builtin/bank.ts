/**
 * The workload `bank`, as in Jepsen: transfers between accounts in SQL transactions. Every read
 * must show the same total.
 */
import { bankChecker } from "../../check/transactions/bank.ts";
import { transfersChecker } from "../../check/transactions/transfers.ts";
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
    setUp: () => [
      { f: "open", isWrite: true, value: Array.from({ length: ACCOUNTS }, () => BALANCE) },
    ],
    next({ random }) {
      if (random.below(2) === 0) return { f: "read", isWrite: false };
      const from = random.below(ACCOUNTS);
      const to = (from + 1 + random.below(ACCOUNTS - 1)) % ACCOUNTS;
      return {
        f: "transfer",
        isWrite: true,
        value: { from, to, amount: 1 + random.below(AMOUNT_MAX) },
      };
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

/** The same SQL runs on PostgreSQL, MySQL and SQLite. */
function statementsOf({ f, value }: Call): readonly string[] {
  if (f === "read") return ["SELECT balance FROM faultline_accounts ORDER BY id"];
  if (f === "open") {
    const rows = (value as readonly number[]).map(
      (balance, id) => `SELECT ${id} AS id, ${balance} AS balance`,
    );
    return [
      "CREATE TABLE IF NOT EXISTS faultline_accounts (id INTEGER PRIMARY KEY, balance INTEGER NOT NULL)",
      `INSERT INTO faultline_accounts SELECT * FROM (${rows.join(" UNION ALL ")}) AS opening WHERE NOT EXISTS (SELECT 1 FROM faultline_accounts)`,
    ];
  }
  const { from, to, amount } = value as unknown as Transfer;
  // The subquery reads the balance as an application would, so weak isolation can lose an update.
  // MySQL lets it read the updated table only through a derived one, which LIMIT keeps apart.
  // Accounts are updated in the order of their ids, which prevents deadlocks.
  return [Math.min(from, to), Math.max(from, to)].map((id) => {
    const balance = `(SELECT balance FROM (SELECT balance FROM faultline_accounts WHERE id = ${id} LIMIT 1) AS own)`;
    const change = `${id === from ? "-" : "+"} ${amount}`;
    return `UPDATE faultline_accounts SET balance = ${balance} ${change} WHERE id = ${id}`;
  });
}

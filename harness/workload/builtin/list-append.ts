/**
 * The workload `list-append`, as in Jepsen: SQL transactions that read lists and append to them, in
 * any order. Its checker finds the anomalies that the isolation level forbids.
 */
import { ISOLATION_LEVELS } from "../../check/transactions/anomalies.ts";
import { listAppendChecker } from "../../check/transactions/list-append.ts";
import {
  type Call,
  type Isolation,
  OWN_SCHEMA,
  type Row,
  type SqlDialect,
  type SystemClient,
  type WorkloadDefinition,
} from "../contract.ts";
import { randomPause } from "./register.ts";

/** Few enough that transactions conflict. */
const OPEN_LISTS = 6;
/** A list is replaced after this many appends, which keeps its reads short. */
const APPENDS_MAX = 32;
const STEPS_MAX = 5;

/** SQL has no name for these levels. PostgreSQL calls snapshot isolation repeatable read. */
const SQL_LEVELS = new Map<unknown, Isolation>([
  ["snapshot-isolation", "repeatable-read"],
  ["strict-serializable", "serializable"],
]);

type Step = readonly ["append", number, number] | readonly ["r", number, null];

const transaction = (steps: readonly Step[]): Call => ({
  f: "txn",
  value: steps,
  isWrite: steps.some(([kind]) => kind === "append"),
});

export const listAppend: WorkloadDefinition = {
  name: "list-append",
  summary: "SQL transactions on lists; finds anomalies that the isolation level forbids",
  needs: ["sql"],
  // Transactions ask for `isolation`. The history is checked against `claim`.
  options: { isolation: ISOLATION_LEVELS, claim: ["same", ...ISOLATION_LEVELS] },
  generator({ operations }) {
    const open = Array.from({ length: OPEN_LISTS }, (_, key) => ({ key, appends: 0 }));
    let keys = OPEN_LISTS;
    return {
      // The empty transaction creates the table.
      setUp: () => [transaction([])],
      next({ random }) {
        for (const list of open) {
          if (list.appends < APPENDS_MAX) continue;
          Object.assign(list, { key: keys, appends: 0 });
          keys += 1;
        }
        const some = (count: number): typeof open =>
          Array.from({ length: count }).flatMap(() => open[random.below(OPEN_LISTS)] ?? []);
        const length = 1 + random.below(STEPS_MAX);
        // In the order of their keys: PostgreSQL takes a second to notice a deadlock.
        const written = some(random.below(length + 1)).sort((a, b) => a.key - b.key);
        const steps = written.map((list): Step => {
          list.appends += 1;
          return ["append", list.key, list.appends];
        });
        for (const other of some(length - written.length)) {
          // Half of the reads are of a list that it appends to, as a lost update needs.
          const { key } = written[random.below(2 * written.length || 1)] ?? other;
          const isLast = !operations.includes("transaction");
          steps.splice(isLast ? steps.length : random.below(steps.length + 1), 0, ["r", key, null]);
        }
        return transaction(steps);
      },
      pauseMs: randomPause,
      finalReads: () =>
        Array.from({ length: keys }, (_, key) => ({
          ...transaction([["r", key, null]]),
          role: "readback",
        })),
    };
  },
  async invoke(client, { value }, { isolation }) {
    const steps = value as readonly Step[];
    const level = SQL_LEVELS.get(isolation) ?? (isolation as Isolation);
    const results = await rowsOfEach(client, steps, level);
    return steps.map((step, at) => {
      if (step[0] === "append") return step;
      const row = results[at]?.find(([key]) => Number(key) === step[1]);
      return ["r", step[1], row === undefined ? [] : String(row[1]).split(" ").map(Number)];
    });
  },
  checkers: [
    {
      ...listAppendChecker,
      check({ options: { isolation, claim = "same", ...rest }, ...input }) {
        const options = { ...rest, isolation: claim === "same" ? isolation : claim };
        return listAppendChecker.check({ ...input, options });
      },
    },
  ],
};

const CREATE = "CREATE TABLE IF NOT EXISTS faultline_appends (k INTEGER PRIMARY KEY, v TEXT)";

async function rowsOfEach(
  client: SystemClient,
  steps: readonly Step[],
  level: Isolation,
): Promise<readonly (readonly Row[])[]> {
  if (steps.length === 0) return [await client.sql([CREATE], level, OWN_SCHEMA)];
  if (Object.hasOwn(client, "transaction")) {
    return client.transaction(
      (query, dialect) => Promise.all(steps.map((step) => query(statementOf(step, dialect)))),
      level,
      OWN_SCHEMA,
    );
  }
  // `sql` returns the rows of the last statement only, so that one does all the reads.
  const appends = steps.flatMap((step) =>
    step[0] === "append" ? statementOf(step, "postgres") : [],
  );
  const read = `SELECT k, v FROM faultline_appends WHERE k IN (${steps.map((step) => step[1]).join(", ")})`;
  const rows = await client.sql([...appends, read], level, OWN_SCHEMA);
  return steps.map(() => rows);
}

function statementOf([f, key, element]: Step, dialect: SqlDialect): string {
  if (f === "r") return `SELECT k, v FROM faultline_appends WHERE k = ${key}`;
  const update =
    dialect === "mysql"
      ? `ON DUPLICATE KEY UPDATE v = CONCAT(v, ' ${element}')`
      : `ON CONFLICT (k) DO UPDATE SET v = faultline_appends.v || ' ${element}'`;
  return `INSERT INTO faultline_appends VALUES (${key}, '${element}') ${update}`;
}

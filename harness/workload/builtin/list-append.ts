/** SQL transactions that append to some lists and then read others. */
import { ISOLATION_LEVELS } from "../../check/transactions/anomalies.ts";
import { listAppendChecker } from "../../check/transactions/list-append.ts";
import { type Call, type Isolation, OWN_SCHEMA, type WorkloadDefinition } from "../contract.ts";
import { randomPause } from "./register.ts";

/** Few enough that transactions conflict. */
const OPEN_LISTS = 6;
/** A list is replaced after this many appends, which keeps its reads short. */
const APPENDS_MAX = 32;

/** SQL has no name for these levels. PostgreSQL calls snapshot isolation repeatable read. */
const SQL_LEVELS = new Map<unknown, Isolation>([
  ["snapshot-isolation", "repeatable-read"],
  ["strict-serializable", "serializable"],
]);

type Step = readonly ["append", number, number] | readonly ["r", number, null];

const transaction = (steps: readonly Step[]): Call => ({ f: "txn", value: steps });

export const listAppend: WorkloadDefinition = {
  name: "list-append",
  summary: "SQL transactions on lists; finds anomalies that the isolation level forbids",
  needs: ["sql"],
  options: { isolation: ISOLATION_LEVELS },
  generator() {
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
        const some = (most: number, least: number): typeof open => {
          const count = least + random.below(most - least + 1);
          const places = Array.from({ length: count }, () => random.below(OPEN_LISTS));
          // In the order of their keys, which prevents deadlocks.
          return open.filter((_, at) => places.includes(at)).sort((a, b) => a.key - b.key);
        };
        const appends = some(2, 0).map((list): Step => {
          list.appends += 1;
          return ["append", list.key, list.appends];
        });
        return transaction([...appends, ...some(3, 1).map(({ key }): Step => ["r", key, null])]);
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
    const rows = await client.sql(statementsOf(steps), level, OWN_SCHEMA);
    const lists = new Map(
      rows.map(([key, text]) => [Number(key), String(text).split(" ").map(Number)]),
    );
    return steps.map((step) => (step[0] === "r" ? ["r", step[1], lists.get(step[1]) ?? []] : step));
  },
  checkers: [listAppendChecker],
};

/** A client returns the rows of the last statement only, so one statement does all the reads. */
function statementsOf(steps: readonly Step[]): readonly string[] {
  if (steps.length === 0)
    return ["CREATE TABLE IF NOT EXISTS faultline_appends (k INTEGER PRIMARY KEY, v TEXT)"];
  const upsert = "ON CONFLICT (k) DO UPDATE SET v = faultline_appends.v || ' ' || excluded.v";
  const read = steps.flatMap(([f, key]) => (f === "r" ? [key] : []));
  return [
    ...steps.flatMap(([f, key, element]) =>
      f === "append"
        ? [`INSERT INTO faultline_appends VALUES (${key}, '${element}') ${upsert}`]
        : [],
    ),
    `SELECT k, v FROM faultline_appends WHERE k IN (${read.join(", ")})`,
  ];
}

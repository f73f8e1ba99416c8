/**
 * The workload `set`, as in Jepsen: adds unique numbers to an SQL table, and reads them all at the
 * end. That read must contain every acknowledged number.
 */
import { setChecker } from "../../check/transactions/set.ts";
import { OWN_SCHEMA, type WorkloadDefinition } from "../contract.ts";
import { randomPause } from "./register.ts";

export const set: WorkloadDefinition = {
  name: "set",
  summary: "inserts unique rows with SQL; the last read must have every acknowledged one",
  needs: ["sql"],
  generator() {
    let last = 0;
    return {
      setUp: () => [{ f: "open", isWrite: true }],
      next() {
        last += 1;
        return { f: "add", isWrite: true, value: last };
      },
      pauseMs: randomPause,
      finalReads: () => [{ f: "read" }],
    };
  },
  async invoke(client, { f, value }) {
    const sql = (statement: string) => client.sql([statement], "serializable", OWN_SCHEMA);
    if (f === "read")
      return (await sql("SELECT n FROM faultline_elements")).map(([n]) => Number(n));
    const create = "CREATE TABLE IF NOT EXISTS faultline_elements (n INTEGER PRIMARY KEY)";
    await sql(f === "open" ? create : `INSERT INTO faultline_elements VALUES (${Number(value)})`);
    return null;
  },
  checkers: [setChecker],
};

/** Adds unique numbers to an SQL table, and reads them all at the end. */
import { setChecker } from "../../check/transactions/set.ts";
import type { WorkloadDefinition } from "../contract.ts";
import { randomPause } from "./register.ts";

export const set: WorkloadDefinition = {
  name: "set",
  summary: "inserts unique rows with SQL; the last read must have every acknowledged one",
  needs: ["sql"],
  generator() {
    let last = 0;
    return {
      setUp: () => [{ f: "open" }],
      next() {
        last += 1;
        return { f: "add", value: last };
      },
      pauseMs: randomPause,
      finalReads: () => [{ f: "read" }],
    };
  },
  async invoke(client, { f, value }) {
    if (f === "read") return (await client.sql(["SELECT n FROM elements"])).map(([n]) => Number(n));
    const create = "CREATE TABLE IF NOT EXISTS elements (n INTEGER PRIMARY KEY)";
    await client.sql([f === "open" ? create : `INSERT INTO elements VALUES (${Number(value)})`]);
    return null;
  },
  checkers: [setChecker],
};

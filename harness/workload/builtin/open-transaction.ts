/**
 * The workload `open-transaction`: one client keeps a write transaction open across the first
 * fault. Each of its operations commits transaction n and begins n + 1, which inserts the row n +
 * 1. Other writers get their turn between the two.
 */
import { openTransactionChecker } from "../../check/transactions/open-transaction.ts";
import type { SystemClient, WorkloadDefinition } from "../contract.ts";

const PAUSE_MS = 5;
/** The readers are background load. They must leave the guest time for the waiting writers. */
const READ_PAUSE_MS = 40;
/** The chain ends after so many replies in the fault phase, and leaves the database unlocked. */
const REPLIES_AFTER_FAULT = 40;

export const openTransaction: WorkloadDefinition = {
  name: "open-transaction",
  summary: "an SQL transaction that is open when the first fault strikes",
  needs: ["execute"],
  generator() {
    let commits = 0;
    let left = REPLIES_AFTER_FAULT;
    return {
      setUp: () => [{ f: "create", isWrite: true }],
      next({ index }) {
        if (index > 0 || left === 0) return { f: "count", isWrite: false };
        commits += 1;
        return { f: left === 1 ? "commit" : "commit-and-begin", isWrite: true, value: commits };
      },
      ended({ index, isFaultWindow }, { kind }) {
        if (index === 0 && isFaultWindow && kind === "ok" && left > 0) left -= 1;
      },
      pauseMs: ({ index }, usual) =>
        index === 0 && left > 0 ? PAUSE_MS : Math.max(usual, READ_PAUSE_MS),
      finalReads: () => [{ f: "read-ledger" }],
    };
  },
  async invoke(client, { f, value }) {
    if (f === "create")
      return client.execute("CREATE TABLE IF NOT EXISTS faultline_ledger (n INTEGER)");
    if (f === "count")
      return (await client.execute("SELECT count(*) FROM faultline_ledger")).flat();
    if (f === "read-ledger") return (await client.execute("SELECT n FROM faultline_ledger")).flat();
    const begin = `BEGIN IMMEDIATE; INSERT INTO faultline_ledger VALUES (${Number(value) + 1})`;
    // Pipelined, so that there is no moment without an open transaction.
    const [isCommitted] = await Promise.all([
      commit(client),
      f === "commit" ? null : client.execute(begin),
    ]);
    return isCommitted;
  },
  checkers: [openTransactionChecker],
};

/** False if the connection has no transaction. */
async function commit(client: SystemClient): Promise<boolean> {
  try {
    await client.execute("COMMIT");
    return true;
  } catch (error: unknown) {
    if (error instanceof Error && error.message.includes("no transaction is active")) return false;
    throw error;
  }
}

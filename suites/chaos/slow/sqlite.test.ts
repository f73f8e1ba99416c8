/**
 * SQLite as the VM's application, in the simulator. Tests what a failover does to an open
 * transaction at Level 2 (mirrored disk) and Level 3 (lockstep), and runs the SQL workloads.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import type { AnyOperation } from "../../../harness/check/shared/operations.ts";
import { openTransactionChecker } from "../../../harness/check/transactions/open-transaction.ts";
import type { Json, RunEvent, VerdictDocument } from "../../../harness/record/types.ts";
import { HUNG_AFTER_MS } from "../../support/hung.ts";
import { commandHere } from "../cli/here.ts";

t.setTimeout(HUNG_AFTER_MS);

/** Runs a scenario, and returns the verdict and the reason of each check. */
async function run(dir: string, line: string): Promise<Readonly<Record<string, string>>> {
  const { status, err } = await commandHere(dir, ...`run ${line} --bed sim --seed 1`.split(" "));
  if (status > 2) throw new Error(err);
  const text = readFileSync(join(dir, ".faultline/runs/latest/verdict.json"), "utf8");
  const { verdict, checks } = JSON.parse(text) as VerdictDocument;
  return { verdict, ...Object.fromEntries(checks.map(({ name, why }) => [name, why])) };
}

await t.test("an open transaction commits at Level 3 and is rolled back at Level 2", async (t) => {
  const dir = t.testdir({});
  t.match(await run(dir, "sqlite/open-transaction-level3"), {
    verdict: "pass",
    "open-transaction": /was open at kill-host of [ab], and committed/,
    integrity: /ok after 1 boot$/,
  });
  t.match(await run(dir, "sqlite/open-transaction-level2"), {
    verdict: "pass",
    "open-transaction": /was open at kill-host of [ab], and was rolled back/,
    integrity: /ok after 2 boots$/,
  });
});

await t.test("the bank keeps its total and its commits through a takeover", async (t) => {
  t.match(await run(t.testdir({}), "level3/kill-active --guest sqlite --workload bank"), {
    verdict: "pass",
    transfers: /follow from \d+ transfers/,
    durability: /./,
  });
});

await t.test("the check fails a lost commit, and a rollback on a live connection", async (t) => {
  const operation = (f: string, value: number, result: Json): AnyOperation => ({
    op: value,
    process: 0,
    f,
    key: "",
    value,
    expected: null,
    role: "load",
    site: null,
    invokedAt: 10 * value,
    end: { kind: "ok", at: 10 * value + 1, value: result },
  });
  const kill: RunEvent = {
    at: 15,
    source: "harness",
    what: "fault",
    state: "injected",
    fault: "kill-host",
    target: "a",
    atInjectUs: 15,
  };
  const reset: RunEvent = { at: 16, source: "switch s1", what: "sessions-reset" };
  const verdictOf = (isCommitted: boolean, rows: number[], events: RunEvent[]): string => {
    const operations = [
      operation("commit-and-begin", 1, false),
      operation("commit", 2, isCommitted),
      operation("read-ledger", 3, rows),
    ];
    return openTransactionChecker.check({ operations, events, options: {} }).verdict;
  };
  t.equal(verdictOf(true, [2], [kill]), "pass");
  t.equal(verdictOf(false, [], [kill, reset]), "pass");
  t.equal(verdictOf(true, [], [kill, reset]), "fail", "acknowledged and lost");
  t.equal(verdictOf(false, [2], [kill, reset]), "fail", "rolled back and present");
  t.equal(verdictOf(false, [], [kill]), "fail", "rolled back on a live connection");
  t.equal(verdictOf(true, [2], []), "unknown");
});

await t.test("a set and lists keep their commits through a reboot", async (t) => {
  const line = "level2/kill-active --guest sqlite --workload";
  t.match(await run(t.testdir({}), `${line} set`), { verdict: "pass", set: /has all of/ });
  t.match(await run(t.testdir({}), `${line} list-append`), { verdict: "pass", isolation: /holds/ });
});

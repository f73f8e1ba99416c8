/**
 * Checks the workload `open-transaction`. An operation with the value n commits transaction n, and
 * returns false if its connection had none. The final read lists the transactions that took effect.
 */
import type { Micros, RunEvent } from "../../record/types.ts";
import type { Checker, Finding } from "../checker.ts";
import { faultsOf } from "../shared/events.ts";
import type { AnyOperation } from "../shared/operations.ts";

export const openTransactionChecker: Checker = {
  name: "open-transaction",
  summary: "a transaction that is open at a fault commits, unless its connection is lost",
  check({ operations, events }) {
    const read = operations.findLast(({ f, end }) => f === "read-ledger" && end.kind === "ok")?.end;
    if (read?.kind !== "ok" || !Array.isArray(read.value))
      return { verdict: "unknown", why: "the final read got no reply" };
    const stored = new Set<unknown>(read.value);
    const commits = operations.filter(({ f }) => f.startsWith("commit"));
    const wrong = commits.find(
      ({ value, end }) => end.kind === "ok" && end.value !== stored.has(value),
    );
    if (wrong === undefined) return acrossFault(commits, stored, events);
    const what = stored.has(wrong.value)
      ? "rolled back, but took effect"
      : "committed, but is lost";
    return { verdict: "fail", why: `transaction ${Number(wrong.value)} was ${what}` };
  },
};

function acrossFault(
  commits: readonly AnyOperation[],
  stored: ReadonlySet<unknown>,
  events: readonly RunEvent[],
): Finding {
  const [fault] = faultsOf(events);
  const span = fault === undefined ? [] : commitsAround(commits, fault.at);
  const last = span.at(-1);
  if (fault === undefined || last === undefined)
    return { verdict: "unknown", why: "no transaction was open at the first fault" };
  const absent = span.find(({ value }) => !stored.has(value));
  const open = `transaction ${Number((absent ?? last).value)} was open at ${fault.fault} of ${fault.target}`;
  if (absent === undefined) return { verdict: "pass", why: `${open}, and committed` };
  const wasCutOff =
    span.some(({ end }) => end.kind !== "ok") ||
    events.some(({ what, at }) => what === "sessions-reset" && at >= fault.at);
  return wasCutOff
    ? { verdict: "pass", why: `${open}, and was rolled back with its connection` }
    : { verdict: "fail", why: `${open}, and was rolled back although its connection survived` };
}

/**
 * From the commit of the last transaction known to be open before `at`, through the first commit
 * that is sent after `at` and answered. Empty if either is missing.
 */
function commitsAround(commits: readonly AnyOperation[], at: Micros): readonly AnyOperation[] {
  const opener = commits.findLastIndex(({ end }) => end.kind === "ok" && end.at <= at);
  const last = commits.findIndex(({ invokedAt, end }) => invokedAt >= at && end.kind === "ok");
  return commits[opener]?.f === "commit-and-begin" ? commits.slice(opener + 1, last + 1) : [];
}

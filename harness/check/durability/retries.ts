/**
 * Retries: a client that repeats an interrupted write must be able to complete it. A lock that a
 * crash leaves behind can refuse that one write for good, while all others succeed.
 */
import type { CheckResult } from "../../record/types.ts";
import { counted, grouped } from "../shared/wording.ts";
import type { TracedWrite, WriteTable } from "../writes/writes.ts";
import { describeFaultOf, type FaultSpan } from "./interrupted.ts";

const name = "retries";

/** Whether a new write was acknowledged after the wait. */
export function takesWrites({ reads }: WriteTable): boolean {
  return reads.some((read) => read.controls.newWrite.length > 0);
}

/** The writes whose last retry, after the wait, still failed while a new write succeeded. */
function refusedForGood(table: WriteTable): readonly TracedWrite[] {
  const { writes, retriedToEnd } = table;
  const ids = new Set(takesWrites(table) ? retriedToEnd : []);
  return writes.filter(({ id, isAcknowledged }) => ids.has(id) && !isAcknowledged);
}

/** Those of them that are not stored whole. */
export function stuckWritesOf(table: WriteTable): readonly TracedWrite[] {
  return refusedForGood(table).filter(({ fate }) => ["absent", "half-done", "cut"].includes(fate));
}

function isUndecided({ fate }: TracedWrite): boolean {
  return fate === "unread" || fate === "covered";
}

function lastErrorOf({ attempts }: TracedWrite): string {
  const { end } = attempts.at(-1) ?? {};
  return (end?.kind !== "ok" && end?.error) || "no reply";
}

/** Empty unless a write was refused for good. */
export function checkRetries(
  table: WriteTable,
  faults: readonly FaultSpan[],
): readonly CheckResult[] {
  const refused = refusedForGood(table);
  const stuck = stuckWritesOf(table);
  const unread = refused.filter(isUndecided);
  const example = stuck[0] ?? unread[0] ?? refused[0];
  if (example === undefined) return [];
  const whole = refused.length - stuck.length - unread.length;
  const counts = [
    [whole, "stored whole"],
    [stuck.length, "not"],
    [unread.length, "not read back"],
  ] as const;
  const fates = counts.flatMap(([count, what]) => (count === 0 ? [] : `${grouped(count)} ${what}`));
  const stored = whole === 0 && unread.length === 0 ? "none is stored whole" : fates.join(", ");
  const why = `${counted(refused.length, "write")} can never be acknowledged, although new writes succeed: ${stored}; e.g. id ${example.id}, ${describeFaultOf(example, faults)}, last got ${lastErrorOf(example)}`;
  if (stuck.length > 0) return [{ name, verdict: "fail", why }];
  if (unread.length > 0) return [{ name, verdict: "unknown", why }];
  const status = example.attempts.at(-1)?.details?.status;
  const advice = status
    ? `. If that means "already stored", add # @expect status 2xx ${status}`
    : "";
  return [{ name, verdict: "pass", code: "refused-for-good", why: why + advice }];
}

/** Adds to a missed recovery what a native guest was doing when the wait ended. */
import { guestHostOf } from "../../../harness/check/events.ts";
import { type GuestState, guestStateAt } from "../../../harness/check/owners/guest-time.ts";
import { counted } from "../../../harness/check/wording.ts";
import { eventsNamed } from "../../../harness/record/events.ts";
import type { CheckResult, Micros } from "../../../harness/record/types.ts";
import { escapeControls } from "../../../harness/support/input/escape.ts";
import type { Evidence } from "./evidence.ts";

/** @param earlier the results before this one; only the first missed recovery is explained */
export function withLateGuest(
  check: CheckResult,
  earlier: readonly CheckResult[],
  evidence: Evidence,
): CheckResult {
  const { plan, setup, events, injected, watchedTo } = evidence;
  if (!isMissedRecovery(check) || earlier.some(isMissedRecovery) || watchedTo === null)
    return check;
  const state = guestStateAt(events, watchedTo);
  if (state === undefined) return check;
  const { host, phase, since } = state;
  const name = eventsNamed(events, "guest")[0]?.name;
  const span = `${((watchedTo - since) / 1e6).toFixed(1)} s`;
  const serving =
    since < (injected[0]?.at ?? 0)
      ? `kept running on host ${host}`
      : `was back on host ${host} for the last ${span}`;
  const doing = phase === "starting" ? `was still starting on host ${host} after ${span}` : serving;
  const finding = escapeControls(`${name} ${doing}${quoteOf(state, events, watchedTo)}`);
  const advice = `To wait longer than ${(plan.deadlineMs + setup.startMs) / 1_000} s, raise --deadline`;
  return { ...check, why: `${check.why}; ${finding}. ${advice}` };
}

function isMissedRecovery({ name, verdict, excuse, concern }: CheckResult): boolean {
  const hasFailed = verdict === "fail" || excuse !== undefined;
  return hasFailed && concern !== "data" && (name === "recovery" || name === "convergence");
}

function quoteOf(
  { host, phase, since }: GuestState,
  events: Evidence["events"],
  to: Micros,
): string {
  const log = eventsNamed(events, "guest-log").findLast((event) => event.host === host);
  if (phase === "serving" && log?.error !== undefined)
    return `, and logged ${counted(log.count ?? 1, "time")}: ${log.error}`;
  // Records of earlier releases have only this event.
  const progress = eventsNamed(events, "guest-progress").findLast(
    ({ source, at }) => guestHostOf(source) === host && at >= since && at <= to,
  );
  const last = log?.last ?? progress?.line ?? "";
  return last === "" ? "" : `, and last logged: ${last}`;
}

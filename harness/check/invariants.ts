/** Invariant violations reported by the system under test or by the simulator. */

import type { CheckResult, RunEvent } from "../record/types.ts";
import { milliseconds } from "./shared/wording.ts";

/** Exit status of a process that aborted because one of its rules did not hold. */
export const INVARIANT_STATUS = 10;

/** Exit status of a process whose disk failed. */
export const DISK_FAILED_STATUS = 11;

export function checkInvariants(events: readonly RunEvent[]): CheckResult {
  const name = "invariants";
  const violations = events.flatMap((event) => violationIn(event) ?? []);
  const [first] = violations;
  if (first !== undefined) {
    const more = violations.length > 1 ? ` (and ${violations.length - 1} more)` : "";
    return { name, verdict: "fail", ...first, why: `${first.why}${more}` };
  }
  if (events.length === 0) return { name, verdict: "unknown", why: "no event was recorded" };
  return { name, verdict: "pass", why: `no invariant violation in ${events.length} events` };
}

function violationIn(event: RunEvent): Pick<CheckResult, "code" | "rule" | "why"> | null {
  if (event.source === "invariant" && event.what === "violation") {
    const rule = text(event.name);
    const why = `${rule} at ${milliseconds(event.at)} ms: ${text(event.detail)}`;
    return { code: "rule-broken", rule, why };
  }
  if (event.what !== "exit" || event.status !== INVARIANT_STATUS) return null;
  const why = `${text(event.process)} aborted at ${milliseconds(event.at)} ms with status ${event.status}`;
  return { code: "process-aborted", why };
}

function text(value: unknown): string {
  if (value === undefined) return "?";
  return typeof value === "string" ? value : JSON.stringify(value);
}

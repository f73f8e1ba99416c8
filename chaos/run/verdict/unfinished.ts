/** The verdict of a run that was interrupted, or that the harness could not finish. */

import { markUnchecked } from "../../../harness/check/durability/loss.ts";
import { checkInvariants } from "../../../harness/check/invariants.ts";
import { quotesOf } from "../../../harness/check/logs/quotes.ts";
import { phaseStart } from "../../../harness/check/shared/operations.ts";
import { composeVerdict, runGuarded } from "../../../harness/check/verdict.ts";
import { eventsNamed } from "../../../harness/record/events.ts";
import type { CheckResult, HistoryLine, Micros, RunEvent } from "../../../harness/record/types.ts";
import { WORKLOAD_PROCESS } from "../../../harness/rig/rig.ts";
import { messageOf } from "../../../harness/support/errors.ts";
import { evidenceOf, type Recorded, type Seen } from "./evidence.ts";
import { type Judged, NOTHING_JUDGED } from "./facts.ts";
import { lastingGuestFailure } from "./guest-failures.ts";
import { judge } from "./judge.ts";
import { checkProcesses } from "./processes.ts";
import type { OwnCheckers } from "./setup.ts";

export type UnfinishedEnd = "interrupted" | "failed" | "broken";

const INTERRUPTED = { name: "run", verdict: "unknown", why: "the run was interrupted" } as const;

function interrupted(events: readonly RunEvent[]): CheckResult {
  const failure = lastingGuestFailure(events);
  if (failure === null) return INTERRUPTED;
  return { ...INTERRUPTED, why: `${INTERRUPTED.why} while the guest was down: ${failure}` };
}

/** The time since the last success tells a hung system from a limit that was merely too short. */
function outOfTime(lines: readonly HistoryLine[], cutAt: Micros): CheckResult {
  const successes = lines.flatMap((line) => (line.type === "ok" ? line.at : []));
  const servedAt = successes.findLast((at) => at <= cutAt);
  const silence =
    servedAt === undefined
      ? "no request had succeeded"
      : `the last request had succeeded ${((cutAt - servedAt) / 1e6).toFixed(1)} s earlier`;
  const what = "--time-limit ended the run before its recovery and final checks were complete";
  return { ...INTERRUPTED, why: `${what}, and ${silence}; replay it for a verdict` };
}

/**
 * Counts the operations so far and runs the safety checks on them. The result never passes. It is
 * `broken` if the harness failed, unless the record shows that the system caused the failure.
 */
export function judgeUnfinished(seen: Recorded, checkers: OwnCheckers, end: UnfinishedEnd): Judged {
  const causes = end === "broken" ? [] : causesIn(seen);
  const soFar = { ...markUnchecked(judgeSoFar(seen, checkers)), ...quotesIn(seen) };
  const [cut] = eventsNamed(seen.events, "cut-short");
  const isOpen = causes.length === 0;
  const checks = [...causes, ...soFar.checks];
  if (isOpen && end !== "interrupted") return { ...soFar, verdict: "broken" };
  if (isOpen)
    checks.push(
      cut?.by === "time-limit" ? outOfTime(seen.lines, cut.at) : interrupted(seen.events),
    );
  return { ...soFar, checks, verdict: composeVerdict(checks) };
}

/** What the system did that may have ended the run. */
function causesIn(seen: Recorded): readonly CheckResult[] {
  const { events } = seen;
  const failed = [
    ...eventsNamed(events, "never-served").map(
      ({ why }) => ({ name: "start", verdict: "fail", why: String(why) }) as const,
    ),
    ...runGuarded("invariants", () => checkInvariants(events)),
    ...runGuarded("processes", () => {
      const evidence = evidenceOf(seen);
      // The clients belong to the harness.
      const exits = evidence.exits.filter(({ process }) => process !== WORKLOAD_PROCESS);
      return checkProcesses({ ...evidence, exits }, { areRulesChecked: true });
    }),
  ].filter(({ verdict }) => verdict === "fail");
  // A system that served no probe before the first fault says nothing about that fault.
  const untested = eventsNamed(events, "no-baseline").map(
    ({ why }) => ({ name: "baseline", verdict: "unknown", why: String(why) }) as const,
  );
  return [...failed, ...untested];
}

function quotesIn(seen: Seen): Pick<Judged, "quotes"> {
  try {
    return quotesOf(seen);
  } catch {
    // A damaged record must not hide why the run ended.
    return {};
  }
}

/**
 * Whether missing writes may only be late, because a search cut the read-back short before it had
 * read them again. That is no excuse where stale reads have failed the run.
 */
function mayBeLate({ lines, events }: Seen, checks: readonly CheckResult[]): boolean {
  const [cut] = eventsNamed(events, "cut-short");
  if (cut === undefined || (phaseStart(lines, "end") ?? Infinity) < cut.at) return false;
  return !checks.some(({ name, verdict }) => name === "linearizability" && verdict === "fail");
}

function judgeSoFar(seen: Recorded, checkers: OwnCheckers): Omit<Judged, "verdict"> {
  if (!seen.lines.some(({ type }) => type === "invoke")) return NOTHING_JUDGED;
  try {
    const { checks, operations, lost } = judge(evidenceOf(seen, true), checkers);
    // The early end is the reason why a check could not decide.
    const decided = checks.filter(({ verdict }) => verdict !== "unknown");
    if (!mayBeLate(seen, decided)) return { ...NOTHING_JUDGED, checks: decided, operations, lost };
    const others = decided.filter(({ name }) => name !== "durability");
    return { ...NOTHING_JUDGED, checks: others, operations };
  } catch (error: unknown) {
    // A damaged record must not hide why the run ended.
    return {
      ...NOTHING_JUDGED,
      checks: [{ name: "history", verdict: "unknown", why: messageOf(error) }],
    };
  }
}

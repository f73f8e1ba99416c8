/**
 * Checkers that an adapter or a suite adds. They run once, when the run ends, and their results
 * become events. A stored run can therefore be checked again without their code.
 */
import { type Checker, findingOf, runChecker } from "../../../harness/check/checker.ts";
import { ofUser } from "../../../harness/check/concerns.ts";
import { allOperationsOf } from "../../../harness/check/operations.ts";
import { checkerOf } from "../../../harness/check/registry.ts";
import type { CheckResult, HistoryLine, RunEvent } from "../../../harness/record/types.ts";
import type { Plan } from "../../plan/plan.ts";

const VERDICTS = ["pass", "fail", "unknown"] as const;

/** Runs those of `checkers` that the plan names, and returns their results as events. */
export function runCustomCheckers(
  checkers: readonly Checker[],
  { checks, topology }: Plan,
  record: { readonly lines: readonly HistoryLine[]; readonly events: readonly RunEvent[] },
): readonly RunEvent[] {
  const { lines, events } = record;
  const at = events.at(-1)?.at ?? 0;
  return checkers
    .filter(({ name }) => checks.includes(name))
    .map((checker) => {
      // Each gets a copy, so that it cannot change what the other checkers read.
      const input = () =>
        structuredClone({
          operations: allOperationsOf(lines),
          events,
          options: topology.options ?? {},
        });
      const { name, verdict, why } = runChecker(
        { name: checker.name, check: () => findingOf(checker, input()) },
        null,
      );
      return { at, source: "harness", what: "check", name, verdict, why };
    });
}

/** The recorded results of the plan's checks that are not built in. A missing one is `unknown`. */
export function customChecksIn(
  { checks }: Plan,
  events: readonly RunEvent[],
): readonly CheckResult[] {
  return checks
    .filter((name) => checkerOf(name) === undefined)
    .map((name) => {
      const event = events.findLast(
        (event) => event.what === "check" && event.source === "harness" && event.name === name,
      );
      const verdict = VERDICTS.find((verdict) => verdict === event?.["verdict"]);
      if (verdict !== undefined) return ofUser({ name, verdict, why: String(event?.["why"]) });
      return { name, verdict: "unknown", why: "the record has no result of this checker" };
    });
}

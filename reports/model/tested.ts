/**
 * Builds the line that a passing report prints to show its scope: the faults that were exercised
 * and the checks that ran.
 */
import type { Tested, VerdictDocument } from "../../harness/record/types.ts";
import { counted } from "./format.ts";
import { sum } from "./lists.ts";

export type TestedLists = Omit<Tested, "summary">;

const NAMED_MAX = 3;

const kindOf = (fault: string): string => fault.split(" ")[0] ?? fault;

/** With more than `NAMED_MAX` faults, it names only their kinds. */
export function testedLine({ exercised, checked }: TestedLists, operations?: number): string {
  const faults = exercised.length > NAMED_MAX ? [...new Set(exercised.map(kindOf))] : exercised;
  const load =
    operations === undefined ? "" : `, with ${counted(operations, "successful operation")}`;
  return `${faults.join(", ") || "no fault"}${load}; checked ${checked.join(", ")}`;
}

/** The kinds of fault and the checks of several runs, whatever their order. */
export function joinTested(all: readonly (TestedLists | undefined)[]) {
  const sorted = (names: readonly string[]): string[] => [...new Set(names)].sort();
  return {
    exercised: sorted(all.flatMap((lists) => lists?.exercised.map(kindOf) ?? [])),
    checked: sorted(all.flatMap((lists) => lists?.checked ?? [])),
  };
}

/** The line for the runs that passed. Null if none says what it tested. */
export function testedByAll(runs: readonly VerdictDocument[]): string | null {
  const passed = runs.filter(({ tested }) => tested !== undefined);
  const operations = sum(passed.map((run) => run.operations.ok));
  const lists = joinTested(passed.map(({ tested }) => tested));
  return passed.length === 0 ? null : testedLine(lists, operations);
}

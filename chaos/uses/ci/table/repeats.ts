/**
 * Decides when a cell of a service table is repeated, and which of its runs counts. A cell is one
 * fault on one service, and a stack is the running services.
 */

import { concernOf } from "../../../../harness/check/concerns.ts";
import type { RunEntry } from "../../../../reports/ci/summary.ts";
import { figuresOf, isIdle } from "../../../../reports/model/figures.ts";
import type { Task } from "../plan-batch.ts";

/** One run of a cell. */
export interface Attempt<Cell extends Task = Task> {
  readonly run: RunEntry;
  /** The cells that its stack had been through. */
  readonly before: readonly Cell[];
}

export function isClean({ verdict }: RunEntry): boolean {
  return verdict.verdict === "pass" || isIdle(verdict);
}

/** It lost or duplicated a write, or read a wrong value. No load on the machine excuses that. */
export function hasWrongData({ verdict }: RunEntry): boolean {
  if (verdict.verdict !== "fail") return false;
  return (
    verdict.lost.acknowledged > 0 ||
    verdict.checks.some((check) => check.verdict === "fail" && concernOf(check) === "data")
  );
}

function isUnknown({ verdict }: RunEntry, check: string): boolean {
  return verdict.checks.some(({ name, verdict: found }) => name === check && found === "unknown");
}

export function lacksBaseline(run: RunEntry): boolean {
  return isUnknown(run, "baseline");
}

/** Why an `unknown` verdict is not the stack's doing. Null for any other result. */
export function disturbanceOf(run: RunEntry): string | null {
  if (run.verdict.verdict !== "unknown") return null;
  if (run.verdict.starved !== undefined) return "ran on a starved machine";
  return isUnknown(run, "faults") && !isIdle(run.verdict) ? "could not prove its fault" : null;
}

export function reasonToRepeat({ run, before }: Attempt): string | null {
  const isSuspect = !isClean(run) && before.length > 0;
  return disturbanceOf(run) ?? (isSuspect ? "did not pass on a used stack" : null);
}

function namesOf(tasks: readonly Task[]): readonly string[] {
  return tasks.map(({ scenario }) => scenario.name);
}

/**
 * Picks the result that a repeated cell reports. A failure of the first run is kept, and marked as
 * intermittent if the repeat does not show it.
 * @param again the repeat; null if it was interrupted
 */
export function resultOfCell(
  { run: first, before }: Attempt,
  again: RunEntry | null,
): RunEntry | null {
  if (first.verdict.verdict !== "fail") return again;
  if (again === null) return first;
  const hidesLoss = first.verdict.lost.acknowledged > 0 && again.verdict.lost.acknowledged === 0;
  if (again.verdict.verdict === "fail" && !hidesLoss) return again;
  const { scenario } = first.verdict;
  const after = namesOf(before);
  const words = [...new Set([...after, scenario])].join(" ");
  // Only on one stack do the cells follow each other again.
  const jobs = after.length === 0 ? "" : "--jobs 1 ";
  const replay = first.verdict.replay.replace(` run ${scenario} `, ` run ${words} ${jobs}`);
  return { ...first, verdict: { ...first.verdict, replay, intermittent: { after } } };
}

/**
 * Reports a first run that was `unknown` or `broken`, so that a clean repeat does not let the table
 * pass. If the repeat has a problem too, the cell already shows that.
 */
export function unexplained(
  { run: first, before }: Attempt,
  again: RunEntry | null,
): readonly string[] {
  const { verdict, scenario } = first.verdict;
  if (verdict === "fail" || disturbanceOf(first) !== null) return [];
  if (again !== null && !isClean(again)) return [];
  const reasons = figuresOf(first.verdict).reasons.join("; ");
  const earlier = namesOf(before).join(", ");
  const what = `${scenario} was ${verdict} on a stack that had been through ${earlier}`;
  return [`${what}: ${reasons}. Its record is ${first.record}`];
}

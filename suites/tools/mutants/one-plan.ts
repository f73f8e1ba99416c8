/**
 * Runs one plan in the program that this file belongs to, which may be a mutant or the original.
 */

import type { Plan } from "../../../chaos/plan/plan.ts";
import type { Level } from "../../../chaos/plan/system.ts";
import { planSwarm, profileNamed } from "../../../chaos/random/draw-plan.ts";
import { prepareRuns } from "../../../chaos/uses/ci/scenario-runs.ts";
import { verdictOf } from "../../chaos/passes.ts";

interface Turn {
  /** A profile or a scenario. */
  readonly name: string;
  readonly seed: number;
  /** A scenario runs the `short` workload in place of its own. */
  readonly isShort?: boolean | undefined;
}

export function planOf({ name, seed, isShort = false }: Turn, level: Level): Plan {
  const profile = profileNamed(name);
  if (profile !== null && level !== 1) return planSwarm(profile, { seed, bed: "sim", level });
  const place = { cwd: ".", env: {}, signal: new AbortController().signal };
  const workload = isShort ? "short" : undefined;
  const asked = { name, bed: "sim", workload, bootMs: 0, out: "", commit: "" } as const;
  return prepareRuns(level === 1 ? { ...asked, level } : asked, place).planFor(seed);
}

/**
 * Why a run failed. Null if it passed, or if the harness or an assertion of the program crashed,
 * which is no credit to the checkers.
 */
export async function failureOf(plan: Plan): Promise<readonly string[] | null> {
  const verdict = await verdictOf(plan);
  const failed = verdict.checks.filter((check) => check.verdict === "fail");
  const why = failed.map((check) => `${check.name}: ${check.why}`);
  const isCrash = why.some((line) => line.includes(" aborted at "));
  return verdict.verdict !== "fail" || isCrash ? null : why;
}

/** One plan of a hunt, in the program that this file belongs to: a copy with a mistake in it, or the program as it is. */
import { prepareRuns } from "../../../chaos/experiments/batch/scenario-runs.ts";
import type { Plan } from "../../../chaos/plan/plan.ts";
import type { Level } from "../../../chaos/plan/system.ts";
import { planSwarm, profileNamed } from "../../../chaos/random/draw-plan.ts";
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
  return prepareRuns(asked, place).planFor(seed);
}

/** What a failed run says; null: it passed, or the rig broke, or the program tripped over an assertion of its own: nobody had to look for the mistake. */
export async function failureOf(plan: Plan): Promise<readonly string[] | null> {
  const verdict = await verdictOf(plan);
  const failed = verdict.checks.filter((check) => check.verdict === "fail");
  const why = failed.map((check) => `${check.name}: ${check.why}`);
  const isCrash = why.some((line) => line.includes(" aborted at "));
  return verdict.verdict !== "fail" || isCrash ? null : why;
}

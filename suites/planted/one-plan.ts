/** One plan of a hunt, in the program that this file belongs to: a copy with a mistake in it, or the program as it is. */
import { loadScenario } from "../../chaos/plan/catalogue.ts";
import { type Plan, planRun } from "../../chaos/plan/plan.ts";
import type { Protection } from "../../chaos/plan/steps.ts";
import { planSwarm, profileNamed } from "../../chaos/swarm/draw-plan.ts";
import { verdictOf } from "../chaos/passes.ts";

/** @param name a profile or a scenario */
export function planOf(name: string, seed: number, level: Protection): Plan {
  const profile = profileNamed(name);
  if (profile !== null) return planSwarm(profile, { seed, bed: "sim", level });
  return planRun(loadScenario(name), { seed, bed: "sim" });
}

/** What a failed run says; null: it passed, or the rig broke, or the program tripped over an assertion of its own: nobody had to look for the mistake. */
export async function failureOf(plan: Plan): Promise<readonly string[] | null> {
  const verdict = await verdictOf(plan);
  const failed = verdict.checks.filter((check) => check.verdict === "fail");
  const why = failed.map((check) => `${check.name}: ${check.why}`);
  const isCrash = why.some((line) => line.includes(" aborted at "));
  return verdict.verdict !== "fail" || isCrash ? null : why;
}

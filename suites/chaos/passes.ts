import type { Test } from "tap";
import type { Plan } from "../../chaos/plan/plan.ts";
import { bedStarter } from "../../chaos/run/beds.ts";
import { runScenario } from "../../chaos/run/run.ts";
import type { VerdictDocument } from "../../harness/record/types.ts";

/** Runs the plan in simulated time, in this process, and leaves no record. */
export async function verdictOf(plan: Plan): Promise<VerdictDocument> {
  const { verdict } = await runScenario(plan, {
    startBed: bedStarter("sim", { env: {} }),
    isRecorded: false,
    runRoot: "",
    startedAt: new Date(0),
    commit: "test",
    environment: {},
    replayOf: () => "",
    onProgress: () => undefined,
  });
  return verdict;
}

export async function passes(t: Test, drawn: Plan, what: string): Promise<void> {
  const verdict = await verdictOf(drawn);
  const bad = verdict.checks.filter((check) => check.verdict !== "pass");
  t.same({ verdict: verdict.verdict, bad }, { verdict: "pass", bad: [] }, what);
}

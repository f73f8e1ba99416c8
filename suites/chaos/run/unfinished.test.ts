/**
 * An interrupted run fails only on evidence that would also fail a finished one. The inputs are
 * hand-built events, and passing simulated runs that are truncated at many points.
 */

import t from "tap";
import { loadScenario } from "../../../chaos/plan/catalogue.ts";
import { planRun } from "../../../chaos/plan/plan.ts";
import { parseScenario } from "../../../chaos/plan/scenario.ts";
import { bedStarter } from "../../../chaos/run/beds.ts";
import { checkersOf, setupOf } from "../../../chaos/run/judge-run.ts";
import { runScenario } from "../../../chaos/run/run.ts";
import { judgeUnfinished } from "../../../chaos/run/verdict/unfinished.ts";
import { DISK_FAILED_STATUS } from "../../../harness/check/invariants.ts";
import type { RunEvent } from "../../../harness/record/types.ts";
import type { Rig } from "../../../harness/rig/rig.ts";

const CUTS = 8;

await t.test("an exit fails an interrupted run unless a fault explains it", async (t) => {
  const steps = [{ atMs: 0, fault: "break-disk", on: "b" }];
  const scenario = parseScenario(JSON.stringify({ steps }), "disk.yaml");
  const plan = planRun(scenario, { seed: 1, bed: "sim" });
  const head = { at: 1, source: "harness" } as const;
  const fault = { fault: "break-disk", target: "b", step: 1, atInjectUs: 1 };
  const verdictAfterExitOf = (process: string): string => {
    const events: readonly RunEvent[] = [
      { ...head, what: "fault", state: "injected", ...fault },
      { ...head, what: "exit", process, status: DISK_FAILED_STATUS, signal: null, expected: false },
    ];
    return judgeUnfinished(
      { plan, setup: setupOf(plan), lines: [], events },
      checkersOf(plan),
      "interrupted",
    ).verdict;
  };
  t.same(["a", "b"].map(verdictAfterExitOf), ["fail", "unknown"]);
});

for (const name of ["dr/site-loss", "split/resolved"]) {
  await t.test(`no prefix of ${name} passes or fails`, async (t) => {
    const plan = planRun(loadScenario(name), { seed: 1, bed: "sim", workload: "short" });
    const rigs: Rig[] = [];
    const { verdict, covered } = await runScenario(plan, {
      async startBed(spec, run) {
        const rig = await bedStarter("sim", { env: {} })(spec, run);
        rigs.push(rig);
        return rig;
      },
      ...{ runRoot: "", isRecorded: false, startedAt: new Date(0), commit: "", environment: {} },
      replayOf: () => "",
      onProgress: () => undefined,
    });
    t.equal(verdict.verdict, "pass");
    for (let cut = 1; cut <= CUTS; cut += 1) {
      const isEarlier = (it: object): boolean =>
        !("at" in it) || Number(it.at) <= (covered.us * cut) / CUTS;
      const lines = rigs.flatMap(({ history = [] }) => history.filter(isEarlier));
      const events = rigs.flatMap((rig) => rig.events().filter(isEarlier));
      const soFar = judgeUnfinished(
        { plan, setup: setupOf(plan), lines, events },
        checkersOf(plan),
        "interrupted",
      );
      t.equal(soFar.verdict, "unknown", `cut ${cut}`, { checks: soFar.checks });
      t.equal(soFar.operations.ok, lines.filter(({ type }) => type === "ok").length);
    }
  });
}

/**
 * Runs a scenario in the simulator for the tests of this folder. `run` returns the checks that did
 * not pass, and a way to look up the recorded events by name. Level 2 mirrors the disk, and
 * `duplex` requires the pair to end up redundant.
 */
import { planRun } from "../../../../../chaos/plan/plan.ts";
import { parseScenario } from "../../../../../chaos/plan/scenario.ts";
import { runScenario } from "../../../../../chaos/run/run.ts";
import type { RunEvent } from "../../../../../harness/record/types.ts";
import { startSim } from "../../../../../harness/systems/pair/sim/start-sim.ts";

/** Simulates a scenario in which host a is active. */
export async function run(
  steps: object[],
  {
    level = 2,
    topology = {},
    ...more
  }: {
    level?: number;
    topology?: object;
    expect?: object;
    converge?: string;
    workload?: string;
  } = {},
) {
  const body = {
    name: "test/health",
    level,
    workload: "probe",
    converge: "duplex",
    steps,
    ...more,
    topology: { preferred: "a", memoryPages: 16, volumeBlocks: 4_096, ...topology },
  };
  let events = (): readonly RunEvent[] => [];
  const { verdict } = await runScenario(
    planRun(parseScenario(JSON.stringify(body), body.name), { seed: 1, bed: "sim" }),
    {
      async startBed(spec, { scenario, plan }) {
        const rig = await startSim(spec, {
          runDir: null,
          scenario,
          probePeriodMs: plan.workload.probePeriodMs,
        });
        events = () => rig.events();
        return rig;
      },
      isRecorded: false,
      runRoot: "",
      startedAt: new Date(0),
      commit: "test",
      environment: {},
      replayOf: () => "",
      onProgress: () => undefined,
    },
  );
  const problems = verdict.checks
    .filter((check) => check.verdict !== "pass")
    .map((check) => `${check.name}: ${check.why}`);
  return {
    problems,
    eventsNamed: (name: RunEvent["what"]) => events().filter(({ what }) => what === name),
  };
}

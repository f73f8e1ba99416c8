/**
 * Runs a scenario in the simulator for the tests of this folder. `run` returns the checks that did
 * not pass, and a way to look up the recorded events by name. Level 2 mirrors the disk, and
 * `duplex` requires the pair to end up redundant.
 */
import { planRun } from "../../../../../chaos/plan/plan.ts";
import { parseScenario } from "../../../../../chaos/plan/scenario.ts";
import { runScenario } from "../../../../../chaos/run/run.ts";
import type { RunEvent } from "../../../../../harness/record/types.ts";
import { type MakeCore, makeCore } from "../../../../../harness/systems/pair/sim/core.ts";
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
    guest?: string;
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
  let now = (): number => 0;
  const frames: { kind: string; at: number }[] = [];
  const recordingCore: MakeCore = (config) => {
    const core = makeCore(config);
    const step: typeof core.step = (event) => {
      const effects = core.step(event);
      for (const effect of effects)
        if (effect.kind === "send-peer") frames.push({ kind: effect.frame.body.kind, at: now() });
      return effects;
    };
    return { step, peek: () => core.peek() };
  };
  const { verdict } = await runScenario(
    planRun(parseScenario(JSON.stringify(body), body.name), { seed: 1, bed: "sim" }),
    {
      async startBed(spec, { scenario, plan }) {
        const rig = await startSim(spec, {
          runDir: null,
          makeCore: recordingCore,
          scenario,
          probePeriodMs: plan.workload.probePeriodMs,
        });
        events = () => rig.events();
        now = () => rig.now();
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
    frames,
    eventsNamed: (name: RunEvent["what"]) => events().filter(({ what }) => what === name),
  };
}

import { type Plan, planRun } from "../../../../chaos/plan/plan.ts";
import { parseScenario } from "../../../../chaos/plan/scenario.ts";
import type { OperatorStep } from "../../../../chaos/plan/steps.ts";
import { parseClusterSpec, type TopologyOptions } from "../../../../chaos/plan/topology.ts";
import { commandHost } from "../../../../chaos/run/steps/operate.ts";
import type { Rig } from "../../../../harness/rig/rig.ts";
import type { SimPairRig } from "../../../../harness/systems/pair/sim/sim-rig.ts";
import { startSim } from "../../../../harness/systems/pair/sim/start-sim.ts";

const PATIENCE_US = 20_000_000;

/** A short simulated run of a scenario that is given as an object. */
export function planOf(fields: object, seed = 1): Plan {
  const text = JSON.stringify({ workload: "short", calmMs: 200, converge: "duplex", ...fields });
  return planRun(parseScenario(text, "vms.json"), { seed, bed: "sim" });
}

export async function reach(rig: Rig, condition: () => boolean): Promise<void> {
  if (await rig.waitFor(condition, rig.now() + PATIENCE_US)) return;
  throw new Error(`timed out after ${JSON.stringify(rig.events().slice(-5))}`);
}

/** Waits until every VM is protected as requested and its last page is written. */
export async function settle(rig: Rig): Promise<void> {
  await reach(rig, () => rig.isRedundant());
  await rig.until(rig.now() + 50_000);
}

/** A simulated pair without clients, active on host a. */
export async function startPair(topology: TopologyOptions): Promise<SimPairRig> {
  const spec = parseClusterSpec(topology, { seed: 1, level: 2 });
  const rig = await startSim(spec, { scenario: "vms", runDir: null });
  await settle(rig);
  return rig;
}

/** Returns the final reply. */
export async function command(
  rig: Rig,
  operator: OperatorStep["operator"],
  fields: Partial<OperatorStep> = {},
): Promise<string> {
  const step = { operator, on: "active", damaged: false, atMs: 0, when: null, ...fields };
  const given = await commandHost(step, rig);
  await reach(rig, () => given.isSettled?.() ?? true);
  await rig.until(rig.now() + 50_000);
  return given.proof().why;
}

export function statesOf(rig: Rig, vm?: string): readonly (string | null)[] {
  return rig.hosts(vm).map(({ derived }) => derived);
}

/**
 * The hosts' health checks raise no false alert during one simulated hour of load without faults,
 * at Level 2 (mirrored disk) and at Level 3 (lockstep).
 */
import t from "tap";
import { parseClusterSpec } from "../../../chaos/plan/topology.ts";
import { startSim } from "../../../harness/systems/pair/sim/start-sim.ts";

for (const level of [2, 3] as const) {
  await t.test(`level ${level}: validation raises no alert in an undisturbed hour`, async (t) => {
    const spec = parseClusterSpec({ quorum: "two", rtt: 3 }, { seed: level, level });
    const rig = await startSim(spec, { runDir: null, scenario: "test/hour", probePeriodMs: 500 });
    await rig.until(2e6);
    await rig.startWorkload({
      kind: "probe",
      clients: 0,
      thinkMs: 0,
      warmUpMs: 0,
      calmMs: 0,
      seed: 1,
    });
    await rig.until(3_602e6);
    t.equal(rig.now(), 3_602e6);
    t.same(
      rig.events().filter(({ what }) => what === "alert" || what === "violation"),
      [],
    );
    t.equal(rig.events().filter(({ what }) => what === "health").length, 2);
  });
}

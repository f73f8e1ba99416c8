/**
 * `quiesce` brings a simulated pair of hosts to rest before its disks are compared. It must wait
 * until the peer has acknowledged every write, however slow the links are. Here the delay on the
 * replication links (`alink`) exceeds the period for which the hosts must be quiet.
 */
import t from "tap";
import { auditDisks } from "../../../harness/check/disk/divergence.ts";
import { startSim } from "../../../harness/systems/pair/sim/start-sim.ts";
import { REFERENCE, referenceLoad, untilRedundant } from "../../tools/bench/pair.ts";

const MS = 1_000;

await t.test("quiescing waits for a write in flight", async (t) => {
  for (const seed of [1, 2, 3, 4]) {
    const rig = await startSim({ ...REFERENCE, seed }, { runDir: null, scenario: "quiesce" });
    await untilRedundant(rig);
    await rig.startWorkload(referenceLoad("sim", seed));
    await rig.until(rig.now() + 300 * MS);
    const links = rig.topology.links.filter(({ id }) => id.includes("/alink")).map(({ id }) => id);
    await rig.delay(links, { latencyMs: 165, jitterMs: 0, rateKBps: 0 }, "both");
    await rig.until(rig.now() + 15 * MS);
    await rig.quiesce();
    const [low, high] = rig.disks();
    if (low === undefined || high === undefined) throw new Error("there are not two disks");
    const { check } = auditDisks(low, high, { mustBeEqual: true });
    t.equal(check.verdict, "pass", `seed ${seed}: ${check.why}`);
    t.notOk(rig.events().some(({ what }) => what === "not-quiet"));
  }
});

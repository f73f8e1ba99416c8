/** Tests how `faultline limits` times its requests and counts its lost writes. */
import t from "tap";
import { planOf } from "../../../../../chaos/run/suite/options.ts";
import { Load } from "../../../../../chaos/uses/distance/measurement/clients.ts";
import { requestsOf } from "../../../../../chaos/uses/distance/measurement/latency.ts";
import { totalLost } from "../../../../../chaos/uses/distance/measurement/point-checks.ts";
import { planOfPoint } from "../../../../../chaos/uses/distance/measurement/run-point.ts";
import { simulatedTestbed } from "../../../../../chaos/uses/distance/measurement/testbed.ts";
import { TimedRequests } from "../../../../../chaos/uses/distance/measurement/timed.ts";

await t.test("a client's idle time delays its next operation, and is no latency", async (t) => {
  const { topology } = planOf({ seed: 1, level: 2 });
  const bed = await simulatedTestbed(planOfPoint("sim", topology), t.testdir());
  const { rig } = bed;
  await rig.waitFor(() => rig.isRedundant(), rig.now() + 60e6);
  const load = new Load(bed, { valueBytes: 100, isCompacted: true });
  const requests = requestsOf(
    { load, isDatabase: false },
    { operations: ["read", "read"], ownMs: 0 },
  );
  const run = async (idleMs: number) => {
    const timed = new TimedRequests(rig, { ...requests, rate: undefined, seed: 1, idleMs });
    const began = rig.now();
    await timed.runTo(5);
    timed.close();
    return { latencies: timed.latencies, ms: (timed.lastEndedAt - began) / 1_000 };
  };
  const tight = await run(0);
  const idling = await run(50);
  await rig.teardown();
  t.same(idling.latencies, tight.latencies);
  t.ok(tight.ms < 100 && idling.ms > 500, `${tight.ms} and ${idling.ms} ms`);
});

await t.test("no write counts as kept while a check is unfinished", async (t) => {
  t.equal(totalLost([0, 0]), 0);
  t.equal(totalLost([0, null]), null);
  t.equal(totalLost([null, 3]), 3);
});

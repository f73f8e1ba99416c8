/** A measurement that a stalled host has spoilt is repeated once. */
import t from "tap";
import { planOf } from "../../../../../chaos/run/suite/options.ts";
import { Incomplete } from "../../../../../chaos/uses/distance/measurement/clients.ts";
import type { Experiment } from "../../../../../chaos/uses/distance/measurement/experiment.ts";
import { unlessStalled } from "../../../../../chaos/uses/distance/measurement/stalls.ts";

/** Returns the number of the attempt that counted. Each of the first `stalls` has a false failover. */
function measure(stalls: number, failures = 0): Promise<number | null> {
  let attempt = 0;
  const events = () => [{ what: "promoted", at: Math.min(attempt, stalls) }];
  const rig = { capabilities: [], now: () => attempt, events, waitFor: async () => true };
  const experiment = { bed: { rig }, session: { rig, plan: planOf({ seed: 1 }) } };
  return unlessStalled(experiment as unknown as Experiment, async () => {
    attempt += 1;
    if (attempt <= failures) throw new Incomplete("no reply");
    return attempt;
  });
}

await t.test("one stall is measured again, and a second gives no result", async (t) => {
  t.same([await measure(0), await measure(1), await measure(2)], [1, 2, null]);
  t.equal(await measure(1, 1), 2, "requests that fail in a stall are no finding");
  await t.rejects(measure(0, 1), /no reply/, "without a stall they are");
});

/**
 * Resync and power-loss scenarios pass in the simulator with a volume above 1 GiB. Such volumes
 * take other code paths: they pack their digests, and a full resync skips their holes.
 */
import t from "tap";
import { SMALL_BLOCKS_MAX } from "../../../node/core/units.ts";
import { sampled } from "../../support/size.ts";
import { planOf } from "../../tools/mutants/one-plan.ts";
import { verdictOf } from "../passes.ts";

for (const name of sampled(["resync/blank-disk", "resync/crash-target", "power/both-at-once"], 1)) {
  await t.test(name, async (t) => {
    const plan = planOf({ name, seed: 1, isShort: true }, 2);
    const topology = { ...plan.topology, volumeBlocks: SMALL_BLOCKS_MAX + 100 };
    const { verdict, checks } = await verdictOf({ ...plan, topology });
    t.same(
      checks.filter((check) => check.verdict !== "pass"),
      [],
    );
    t.equal(verdict, "pass");
  });
}

/** A frozen host's guest answers pings but commits nothing, until each switch gives the host up. */
import t from "tap";
import { DiskStalls } from "../../../../../chaos/uses/cluster/incidents/disk-stalls.ts";
import { asRunEvent } from "../../../../../harness/record/events.ts";
import { LAN_SILENCE_US } from "../../../../../node/core/switch/contract.ts";

const at = 9_000_000;

function stalledUs(fields: object): readonly number[] {
  const event = asRunEvent({ at, source: "switch s2", what: "unfollowed", vm: "vm1", ...fields });
  return new DiskStalls()
    .take([event], { vm: "vm1", active: "a" }, at)
    .map(({ from }) => at - from);
}

await t.test("the silence counts at both switches, whichever times out first", async (t) => {
  const silentUs = LAN_SILENCE_US + 30_000;
  t.same(stalledUs({ why: "silent" }), [LAN_SILENCE_US]);
  t.same(stalledUs({ why: "closed", silentUs }), [silentUs]);
  t.same(stalledUs({ why: "closed" }), [], "a crashed host served until its end");
  t.same(stalledUs({ why: "closed", silentUs: 5_000_000 }), [], "also one behind the trunk");
});

/**
 * The disk audit compares the two hosts' disks at the end of a run. A difference that a host has
 * marked for resync fails it only while the hosts still report redundancy.
 */
import t from "tap";
import { audited } from "./audited.ts";

await t.test("a failover between convergence and the audit is not divergence", async (t) => {
  t.match(await audited([7], false), { verdict: "unknown", why: "redundancy was lost again" });
  t.match(await audited([7], true), { verdict: "fail" }, "unless the hosts deny it");
  t.match(await audited([], false), { verdict: "fail" }, "or do not know of the difference");
});

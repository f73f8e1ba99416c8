/**
 * The disk audit compares the two hosts' disks at the end of a run. A difference that a host has
 * marked for resync fails it only while the hosts still report redundancy.
 */
import t from "tap";
import { recordAudit } from "../../../chaos/run/compare-disks.ts";
import type { Rig } from "../../../harness/rig/rig.ts";
import { buildDisk } from "../../harness/check/disk-builder.ts";

/** Audits two disks that differ in block 7, which host b has marked if it is in `dirty`. */
async function audited(dirty: number[], isRedundant: boolean): Promise<unknown> {
  const images = [
    buildDisk({ host: "a", written: { 7: 2 } }),
    buildDisk({ host: "b", written: { 7: 9 }, right: "sole", copy: "ahead", dirty }),
  ];
  const reports: unknown[] = [];
  const rig = {
    topology: {},
    saveDisk: null,
    events: () => [],
    quiesce: () => Promise.resolve(),
    isRedundant: () => isRedundant,
    report: (_what: string, fields: unknown) => reports.push(fields),
    disks: () =>
      images.map((image) => ({
        size: image.length,
        read: (offset: number, length: number) => image.subarray(offset, offset + length),
        close: () => undefined,
      })),
  };
  const by = { name: "divergence", mustBeEqual: true, mirror: undefined, wasRedundant: true };
  await recordAudit(rig as unknown as Rig, by);
  return reports[0];
}

await t.test("a failover between convergence and the audit is not divergence", async (t) => {
  t.match(await audited([7], false), { verdict: "unknown", why: "redundancy was lost again" });
  t.match(await audited([7], true), { verdict: "fail" }, "unless the hosts deny it");
  t.match(await audited([], false), { verdict: "fail" }, "or do not know of the difference");
});

/** Every disk, clock, guest and quorum-store fault in turn on one cluster, on any bed. */
import type { Test } from "tap";
import type { HandFault } from "../../../chaos/plan/steps.ts";
import type { Cluster } from "../../../chaos/run/suite/contract.ts";

const disk = { fault: "break-disk", on: "standby" } as const;

const TOUR: readonly (readonly [HandFault, proof: RegExp])[] = [
  [{ fault: "jump-clock", on: "active", byMs: "-1m" }, /time of day 60000 ms behind/],
  [{ fault: "drift-clock", on: "standby", percent: "1%" }, /monotonic clock \d+ ms ahead/],
  [{ ...disk, how: "slow", slowMs: 20 }, /disk calls took longer/],
  [{ ...disk, how: "stall" }, /disk calls were held back/],
  [{ ...disk, how: "full" }, /disk calls failed/],
  [{ ...disk, on: "active", replace: true }, /disk calls failed/],
  [{ fault: "lose-flushes", on: "standby" }, /flushes were acknowledged but skipped/],
  [{ fault: "misdirect-write", on: "standby" }, /^1 writes were misdirected/],
  [{ fault: "restore-quorum" }, /lost the changes/],
  [{ fault: "crash-guest" }, /the guest trapped/],
];

export async function tourHardwareFaults(t: Test, cluster: Cluster): Promise<void> {
  await cluster.load("short");
  for (const [spec, proof] of TOUR) {
    const fault = await cluster.inject(spec);
    await cluster.waitFor(() => fault.proof().hasBitten);
    await cluster.run("300ms");
    t.match(fault.proof().why, proof, JSON.stringify(spec));
    await fault.heal();
    await cluster.run("500ms");
    await cluster.waitFor("redundant", "90s");
    await cluster.waitFor("served");
  }
  const { checks, lost } = await cluster.finish();
  const failed = checks.filter(({ verdict }) => verdict === "fail");
  t.same(failed, []);
  t.match(lost, { acknowledged: 0 });
}

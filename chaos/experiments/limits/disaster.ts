/** The loss of the primary site under load, followed at once by a forced failover. */
import { checkConsistentPrefix } from "../../../harness/check/dr/consistent-prefix.ts";
import { lagsBetween } from "../../../harness/check/dr/epochs.ts";
import { operationsOf } from "../../../harness/check/operations.ts";
import { percentile } from "../../../harness/check/stats.ts";
import { RECOVERY_HOST } from "../../../harness/record/dr.ts";
import type { CheckResult, Micros } from "../../../harness/record/types.ts";
import { has } from "../../../harness/rig/rig.ts";
import { drStatusOf } from "../../../harness/systems/pair/dr/dr-status.ts";
import { invariant } from "../../../node/core/invariant.ts";
import { DR_WRITES_PER_SECOND, type Measurement } from "../../../reports/limits/sweep.ts";
import { loseSite } from "../../faults/lose-site.ts";
import { promote } from "../../run/timeline/promote.ts";
import { Incomplete, type Load } from "./load.ts";
import type { Testbed } from "./testbed.ts";

/** The backlog of the throughput phase drains before the lag is sampled. */
const SETTLE_US = 1_000_000;
const STEADY_US = 2_000_000;
const FAILOVER_US = 10_000_000;

/**
 * Fills in the point's downtime, lost writes and lag, and returns the check of the promoted copy.
 *
 * @throws Incomplete when the recovery site does not take over
 */
export async function measureDisaster(
  bed: Testbed,
  load: Load,
  point: Measurement,
): Promise<CheckResult> {
  const { rig } = bed;
  invariant(has(rig, "pair"), "a recovery site belongs to a pair");
  const connection = bed.connect("a");
  const acks: Micros[] = [];
  const progress = { hasMoved: false };
  const writeUntil = async (deadline: Micros): Promise<void> => {
    for (let due = rig.now(); !progress.hasMoved && due < deadline; await rig.until(due)) {
      const isAtRecovery = drStatusOf(rig).active?.site === "recovery";
      load.write(connection, 0, (isOk) => {
        if (isOk) acks.push(rig.now());
        progress.hasMoved ||= isOk && isAtRecovery;
      });
      due += 1e6 / DR_WRITES_PER_SECOND;
    }
  };
  const strike = async (): Promise<void> => {
    await loseSite.inject({ on: "primary" }, rig, { images: [] });
    await promote({ op: "dr-failover", force: true }, RECOVERY_HOST, rig);
  };
  const lostAt = rig.now() + SETTLE_US + STEADY_US;
  try {
    await writeUntil(lostAt);
    acks.splice(0, acks.length - 1);
    // A real injection takes time, and writes must continue during it. Virtual time must not move.
    const striking = strike();
    if (!bed.isRealTime) await striking;
    await Promise.all([striking, writeUntil(lostAt + FAILOVER_US)]);
  } finally {
    connection.close();
  }
  if (!progress.hasMoved) throw new Incomplete("the recovery site did not take over within 10 s");
  point.downtimeMs = Math.max(...acks.map((at, index) => at - (acks[index - 1] ?? at))) / 1_000;
  await load.readBack("a");
  const { check, lost, promotions } = checkConsistentPrefix(
    operationsOf(load.history),
    rig.events(),
  );
  point.lostWrites = lost;
  point.dr = {
    lagP95Ms: percentile(lagsBetween(rig.events(), lostAt - STEADY_US, lostAt), 0.95),
    rpoMs: promotions[0]?.rpoMs ?? null,
  };
  return check;
}

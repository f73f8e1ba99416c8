/**
 * Replays the outages and stalls of a `--ping` file on a test cluster. For each, the link between
 * the sites holds back all bytes while a client writes. The result is how long writes stalled, and
 * how long the cluster was without redundancy.
 */

import { max, sum } from "simple-statistics";
import type { Micros } from "../../../../harness/record/types.ts";
import type { Replay } from "../../../../reports/limits/sweep.ts";
import { offeredBy } from "../load/workload.ts";
import type { Outages } from "../question/method.ts";
import { impaired, linksBetweenSites } from "./conditions.ts";
import type { Experiment } from "./experiment.ts";
import { countFailovers } from "./failovers.ts";
import { prepareRequests, writesOf } from "./latency.ts";
import { MachineWatch } from "./overload.ts";
import { untilRedundant } from "./site-loss.ts";
import { TimedRequests } from "./timed.ts";

/**
 * By this long after the failure timeout, the cluster has reacted. The rest of a longer outage is
 * skipped, and its length is added to the results.
 */
const SETTLED_MS = 3_000;
/** The wait after an outage, in which the backlog drains and a late failover can still show. */
const AFTER_US = 500_000;
const PROBES_PER_SECOND = 50;

/**
 * Adds to `replays` as it goes, so that they outlast an error.
 * @throws Incomplete if the cluster does not recover
 */
export async function replayOutages(
  experiment: Experiment,
  { lengthsMs, timeoutMs }: Outages,
  replays: Replay[],
): Promise<void> {
  const { bed, session } = experiment;
  const { rig } = bed;
  const { seed } = session.plan;
  const canWrite = offeredBy(session.plan.topology).includes("write");
  const source = (canWrite ? null : await prepareRequests(experiment)) ?? writesOf(experiment);
  const links = linksBetweenSites(rig);
  await impaired(experiment, async () => {
    for (const forMs of lengthsMs) {
      const cutMs = Math.min(forMs, timeoutMs + SETTLED_MS);
      const probe = new TimedRequests(rig, { ...source, rate: PROBES_PER_SECOND, seed });
      const machine = new MachineWatch();
      try {
        await probe.runTo(1);
        const stoppedCount = (): number => sum(links.map((link) => rig.stopped(link)));
        const stoppedBefore = stoppedCount();
        const cutAt = await rig.cut(links, "jam", "both");
        // `watchUntil` assigns it, which the compiler would not follow from a plain null.
        let lostAt = null as Micros | null;
        const isLost = (): boolean => countFailovers(rig, cutAt) > 0;
        const watchUntil = async (deadline: Micros): Promise<void> => {
          if (lostAt === null && (await rig.waitFor(isLost, deadline))) lostAt = rig.now();
          if (lostAt === null || deadline < cutAt + 1_000 * cutMs + AFTER_US)
            await rig.until(deadline);
        };
        await machine.whileMeasuring(() => watchUntil(cutAt + 1_000 * cutMs));
        const hasStoppedTraffic = stoppedCount() > stoppedBefore;
        await rig.mend(links);
        await watchUntil(cutAt + 1_000 * cutMs + AFTER_US);
        if (lostAt !== null) await untilRedundant(session, "an outage of the link");
        const skippedMs = forMs - cutMs;
        const unprotectedMs = lostAt === null ? 0 : (rig.now() - lostAt) / 1_000 + skippedMs;
        await probe.finish();
        const longestMs = max(probe.latencies);
        // A write that waited for the link's return would also have waited for the skipped time.
        const stalledMs = longestMs + (longestMs > cutMs - SETTLED_MS / 3 ? skippedMs : 0);
        const isDisturbed = bed.isRealTime && machine.overload(0).length > 0;
        // A short cut ends before a link's probe does. A write that waited it out proves it too.
        const hasActed = hasStoppedTraffic || longestMs >= cutMs - 1_000 / PROBES_PER_SECOND;
        const doubt = hasActed ? {} : ({ didNotAct: true } as const);
        replays.push({ forMs, stalledMs, unprotectedMs, isDisturbed, ...doubt });
      } finally {
        probe.close();
      }
    }
  });
}

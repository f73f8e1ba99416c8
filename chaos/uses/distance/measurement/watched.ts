/** Watches the link and the machine around the samples of a point. */

import { median } from "simple-statistics";
import type { Measurement } from "../../../../reports/limits/sweep.ts";
import type { Experiment } from "./experiment.ts";
import type { MachineWatch } from "./overload.ts";

const PINGS = { most: 15, fewest: 3, ms: 400 } as const;
/** The time without load in which the machine's other work is seen. */
export const IDLE_US = 200_000;

/**
 * Call it without jitter and loss. The result is the point's position on the distance axis, and any
 * drift in it must then come from the machine.
 */
export async function linkRoundTrip(
  { bed }: Experiment,
  machine: MachineWatch,
  setRttMs = 0,
): Promise<number> {
  const count = Math.min(PINGS.most, Math.max(PINGS.fewest, Math.round(PINGS.ms / setRttMs)));
  const rttMs = median([...(await bed.roundTrips(count))]);
  await machine.whileIdle(() => bed.rig.until(bed.rig.now() + IDLE_US));
  return Number(rttMs.toFixed(3));
}

/** Keeps `point.overload` current, so that sampling does not stop on an answer that it would undo. */
export function watchedBy(
  machine: MachineWatch,
  experiment: Experiment,
  point: Measurement,
): Experiment {
  return {
    ...experiment,
    pause: () => machine.pause(),
    async watch(work) {
      await machine.whileMeasuring(work);
      point.overload = machine.overload(0);
    },
  };
}

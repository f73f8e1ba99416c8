/** Adds up the gaps between one site's replies during an incident. */

import type { Micros } from "../../../harness/record/types.ts";

/** A longer gap is an outage. It spans two observations of the cluster. */
const OUTAGE_MIN_MS = 200;

export interface Gap {
  readonly site: string;
  readonly from: Micros;
  readonly to: Micros;
  /** The probe's period as the gap began. The failure began within that time. */
  readonly periodMs: number;
  /** How often the cluster was observed during the gap. */
  readonly observations: number;
}

export interface GapTally {
  readonly longest: Gap;
  readonly outages: number;
  readonly outagesUs: Micros;
}

export const lengthOf = ({ from, to }: Gap): Micros => to - from;

export function withGap(tally: GapTally | undefined, gap: Gap): GapTally {
  const { longest = gap, outages = 0, outagesUs = 0 } = tally ?? {};
  const length = lengthOf(gap);
  // A gap that a stall of the harness itself has caused is observed at most once, at its end.
  const isOutage =
    gap.observations > 1 && length > 1_000 * Math.max(OUTAGE_MIN_MS, 1.5 * gap.periodMs);
  return {
    longest: length > lengthOf(longest) ? gap : longest,
    outages: outages + (isOutage ? 1 : 0),
    outagesUs: outagesUs + (isOutage ? length : 0),
  };
}

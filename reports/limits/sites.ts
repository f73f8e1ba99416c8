/**
 * Lists the measured properties of the user's own sites, such as round trips and flush times, for
 * the reports of `faultline limits --ssh`. A `Sweep` is that command's stored result.
 */

import { measuredRtt } from "./axis.ts";
import type { Sweep } from "./sweep.ts";
import { describeTime } from "./units.ts";

export type SiteFact = NonNullable<Sweep["sites"]>["facts"][number];

/** The stored facts, and what the test's own relay added to the link. */
export function siteFactsOf({ sites, measurements }: Sweep): readonly SiteFact[] {
  const facts = sites?.facts ?? [];
  const excessesMs = measurements.map((point) => measuredRtt(point) - point.setRttMs);
  if (excessesMs.length === 0) return facts;
  const added = describeTime(Math.max(0, Math.min(...excessesMs)));
  const value = `adds ${added} to each round trip, with the proxy; the measured latencies include it`;
  return [...facts, { name: "relay", value }];
}

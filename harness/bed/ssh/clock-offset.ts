/**
 * Estimates how far a remote site's monotonic clock is from that of the controller, the harness on
 * this machine (Cristian's algorithm). The offset puts all events of an `--ssh` run on one clock.
 */
import { monotonicUs } from "../local/real-time.ts";
import type { SiteSession } from "./session.ts";

/** The fastest of these readings counts. More would rarely find a faster one. */
const READINGS = 12;

export interface ClockOffset {
  /** Add it to the site's clock to get the controller's. */
  readonly offsetUs: number;
  /** The true offset is within this much, however unequal the two directions of the link are. */
  readonly errorUs: number;
}

export async function estimateOffset(session: SiteSession): Promise<ClockOffset> {
  if (session.site.destination === null) return { offsetUs: 0, errorUs: 0 };
  let best = { offsetUs: 0, errorUs: Number.POSITIVE_INFINITY };
  for (let reading = 0; reading < READINGS; reading += 1) {
    const sentUs = monotonicUs();
    const theirsUs = await session.call("clock");
    const errorUs = Math.ceil((monotonicUs() - sentUs) / 2);
    if (errorUs < best.errorUs) best = { offsetUs: sentUs + errorUs - theirsUs, errorUs };
  }
  return best;
}

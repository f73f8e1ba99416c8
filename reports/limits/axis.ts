/** Where the points of a sweep stand on the distance axis. */
import { askedRtt, type Measurement, type Sweep } from "./sweep.ts";

export function measuredRtt({ rttBeforeMs, rttAfterMs }: Measurement): number {
  return (rttBeforeMs + rttAfterMs) / 2;
}

/**
 * A point's place on the distance axis. Estimates hold for the round trip that was asked for. A
 * range without a basis has only measurements, which hold for the round trip of their link.
 */
export function axisRtt(point: Measurement, sweep: Sweep): number {
  return isOnMeasuredAxis(sweep) ? measuredRtt(point) : point.setRttMs;
}

export function isOnMeasuredAxis(sweep: Sweep): boolean {
  return sweep.basis === undefined && askedRtt(sweep) === null;
}

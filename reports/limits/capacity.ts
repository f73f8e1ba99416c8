/** What a point's load leaves of the link, and how long the pair is therefore without protection. */
import { PAYLOAD_SHARE } from "../../harness/record/tcp.ts";
import type { Measurement } from "./sweep.ts";

const OUTAGE_S = 3_600;

export interface ResyncTimes {
  /** Of copied data, beside the load. 0: the load leaves no room. */
  readonly bytesPerSecond: number;
  /** Infinity without room. */
  readonly firstCopyMs: number;
  /** After an hour's outage. Null if the bed could not count the load's bytes. */
  readonly catchUpMs: number | null;
}

/** The share of the link that the load needs. Null unless both the rate and the link are given. */
export function utilisationOf({ bandwidth, openLoop }: Measurement): number | null {
  if (bandwidth === undefined || bandwidth.link === null || openLoop === undefined) return null;
  return bandwidth.needed / bandwidth.link;
}

export function isLinkFull(point: Measurement): boolean {
  return (utilisationOf(point) ?? 0) >= 1;
}

/** Extrapolates the measured resync to the user's data. Null if none was measured. */
export function resyncTimesOf(point: Measurement): ResyncTimes | null {
  const { resync, bandwidth } = point;
  if (resync === undefined) return null;
  const measured = resync.ms === null ? 0 : (1_000 * resync.copiedBytes) / resync.ms;
  // A short copy can borrow from the load, whose queue then grows. A long one cannot.
  const link = point.openLoop === undefined ? null : bandwidth?.link;
  const spare = ((link ?? Infinity) - (resync.needed ?? 0)) * PAYLOAD_SHARE;
  const bytesPerSecond = Math.max(0, Math.min(measured, spare));
  const timeFor = (bytes: number): number => (1_000 * bytes) / bytesPerSecond;
  // At worst no block is written twice, so all that the load would have sent is left to copy.
  const changed = resync.needed === null ? null : OUTAGE_S * resync.needed * PAYLOAD_SHARE;
  return {
    bytesPerSecond,
    firstCopyMs: timeFor(resync.dataBytes),
    catchUpMs: changed === null ? null : timeFor(Math.min(changed, resync.dataBytes)),
  };
}

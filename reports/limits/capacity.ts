/**
 * Computes how much of the link between the sites the load uses, and how long a resync takes on the
 * remaining bandwidth. The pair of hosts has no redundancy until a resync ends.
 */
import { PAYLOAD_SHARE } from "../../harness/record/tcp.ts";
import type { Measurement } from "./sweep.ts";

const OUTAGE_S = 3_600;

export interface ResyncTimes {
  /** The copy rate while the load runs. 0 if the load leaves no bandwidth. */
  readonly bytesPerSecond: number;
  /** The time to copy all of `--data-size`. Infinity if the load leaves no bandwidth. */
  readonly firstCopyMs: number;
  /** The time to catch up after an hour's outage. Null if the load's bytes were not counted. */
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
  // A short copy can take bandwidth from the load, whose queue then grows. A long copy cannot, so
  // the rate is capped at the spare bandwidth.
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

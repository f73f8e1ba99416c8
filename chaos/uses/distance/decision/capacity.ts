/**
 * Computes how much of the link between the sites the load uses, and how long a resync takes on the
 * remaining bandwidth. The pair of hosts has no redundancy until a resync ends.
 */
import { steadyRate } from "../../../../harness/bed/tcp/steady-rate.ts";
import { PAYLOAD_SHARE } from "../../../../harness/record/tcp.ts";
import type { LinkUse, ResyncTimes } from "../../../../reports/limits/curves.ts";
import type { Measurement } from "../../../../reports/limits/sweep.ts";
import { between, exact, type Figure, intervalOf, mapped } from "./figure.ts";
import { deciding } from "./latency-parts.ts";

const OUTAGE_S = 3_600;
/** The thirds of a steady copy differ by up to this share, because it is sent in bursts. */
const BURSTINESS = 0.15;

/** A slow machine batches more writes and so sends fewer bytes. The simulator's count does not vary. */
export function linkUseOf(point: Measurement): LinkUse | null {
  const { bandwidth, openLoop, recorded } = deciding(point);
  if (bandwidth === undefined) return null;
  const { link } = bandwidth;
  // A disk's bytes are whole blocks already, so only packet headers add to them.
  const needed =
    recorded === undefined ? bandwidth.needed : Math.round(recorded.peak / PAYLOAD_SHARE);
  return {
    needed,
    link,
    share: link === null || (openLoop ?? recorded) === undefined ? null : needed / link,
  };
}

/** Bytes a second that a resync must leave to the load. Clients without a rate give way to it. */
export function loadBesideResync(point: Measurement): number {
  const { openLoop, recorded } = deciding(point);
  if (recorded !== undefined) return recorded.inResync / PAYLOAD_SHARE;
  return openLoop === undefined ? 0 : (point.resync?.needed ?? 0);
}

export function isLinkFull(point: Measurement): boolean {
  return (linkUseOf(point)?.share ?? 0) >= 1;
}

/** What the mirror's connection carries in the long run at this point's loss. */
export function tcpRateOf(point: Measurement): ReturnType<typeof steadyRate> {
  const { modelledLoss, inexactLoss } = deciding(point);
  return steadyRate(point.setRttMs, modelledLoss ?? inexactLoss?.percent ?? 0);
}

/** The payload bytes a second that can cross between the sites. */
export function payloadRateOf(point: Measurement): number {
  return Math.min((linkUseOf(point)?.link ?? Infinity) * PAYLOAD_SHARE, tcpRateOf(point).usual);
}

/**
 * The steady rate of a resync in bytes a second. Null if none was timed. The timed copy shows what
 * the hosts and the link allow. It is too short to show where TCP's window settles.
 */
export function resyncRateOf(point: Measurement): Figure | null {
  const timed = timedRateOf(point);
  const { usual, best } = tcpRateOf(point);
  if (timed === null || usual === Infinity) return timed;
  // The copy shares its connection with the load.
  const loadBytes = loadBesideResync(point) * PAYLOAD_SHARE;
  const left = (bytes: number): number => Math.max(0, bytes - loadBytes);
  const rate = mapped(timed, (bytes) => Math.min(bytes, left(usual)));
  const gain = Math.min(intervalOf(timed).high, left(best)) - left(usual);
  return between(rate, "tail", rate.value, rate.value + Math.max(0, gain));
}

function timedRateOf(point: Measurement): Figure | null {
  const { resync } = point;
  if (resync === undefined) return null;
  if (resync.ms === null) return exact(0);
  // A short copy can take bandwidth from the load, whose queue then grows. A long copy cannot.
  const usedBytes = loadBesideResync(point);
  const spare = Math.max(0, (linkUseOf(point)?.link ?? Infinity) - usedBytes) * PAYLOAD_SHARE;
  const capped = (rate: number): number => Math.min(rate, spare);
  const average = capped((1_000 * resync.copiedBytes) / resync.ms);
  const [earlier, later] = resync.lateRates?.map(capped) ?? [];
  const atLeast = (rate: number, doubt: "ramp" | "busy"): Figure =>
    between(exact(rate), doubt, rate, Math.min(spare, Number.MAX_SAFE_INTEGER));
  if (earlier === undefined || later === undefined) return atLeast(average, "ramp");
  if (later > (1 + BURSTINESS) * earlier)
    return between(atLeast(later, "ramp"), "ramp", earlier, later);
  const steady = spare === 0 ? 0 : 2 / (1 / earlier + 1 / later);
  const isBusy = deciding(point).overload.length > 0;
  return between(isBusy ? atLeast(steady, "busy") : exact(steady), "ramp", earlier, later);
}

/** Extrapolates the steady rate to the user's data. Null if no resync was timed. */
export function resyncTimesOf(point: Measurement): ResyncTimes | null {
  const { resync } = point;
  if (resync === undefined) return null;
  const bytesPerSecond = resyncRateOf(point)?.value ?? 0;
  const timeFor = (bytes: number): number => (1_000 * bytes) / bytesPerSecond;
  // At worst no block is written twice, so all that the load would have sent is left to copy.
  const written =
    point.recorded?.inHour ?? (resync.needed === null ? null : resync.needed * PAYLOAD_SHARE);
  const changed = written === null ? null : OUTAGE_S * written;
  return {
    bytesPerSecond,
    firstCopyMs: timeFor(resync.dataBytes),
    catchUpMs: changed === null ? null : timeFor(Math.min(changed, resync.dataBytes)),
  };
}

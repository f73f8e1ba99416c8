import { DEFAULT_POLICY } from "../../../../node/core/pair/contract/policy.ts";
import { timingFor } from "../../../../node/core/timing.ts";
import type { Basis } from "../../../../reports/limits/sweep.ts";

/**
 * The hardware that an estimate assumes unless `--flush` or `--base-latency` says otherwise:
 * a server with a local SSD. `processingMs` is the time of one operation in the hosts, the guest and
 * the LAN. Every answer prints these.
 */
export const DEFAULT_HARDWARE = { processingMs: 1, flushMs: 1 } as const;

/** The slowest flush that is assumed: the p99 that etcd's hardware guide allows. */
export const SLOW_FLUSH_MS = 10;

/**
 * What the software between a commit and its disk may add. `fio` does not time it, so it keeps the
 * whole range of an unknown flush.
 */
export const SLOW_SOFTWARE_MS = SLOW_FLUSH_MS - DEFAULT_HARDWARE.flushMs;

/** The least time that a simulated flush or statement takes. */
export const NEGLIGIBLE_MS = 0.01;

/**
 * A host takes a slower disk out of service. It times a flush in ticks, and may count one more at
 * each end.
 */
const HEALTHY_FLUSH_MAX_MS = DEFAULT_POLICY.slowDiskMs - 2 * timingFor({ peer: 0, quorum: 0 }).tick;

/**
 * The hardware that has the stated time without distance. Any time beyond that of the default
 * hardware counts as flushes, because commits queue behind those.
 */
export function hardwareWithin(
  basis: Basis | undefined,
  ownMs = 0,
): Record<keyof typeof DEFAULT_HARDWARE, number> {
  if (basis?.stated === undefined) return DEFAULT_HARDWARE;
  const { kind, ms, medianMs = ms } = basis.stated;
  const { processingMs, flushMs } = DEFAULT_HARDWARE;
  const operations = kind === "request" ? (basis.operations ?? []) : [kind];
  const flushes = operations.filter((operation) => operation === "write").length;
  const defaultMs = operations.length * processingMs + flushes * flushMs;
  const statedMs = medianMs - (kind === "request" ? ownMs : 0);
  if (statedMs >= defaultMs) {
    const longerMs = flushes === 0 ? 0 : (statedMs - defaultMs) / flushes;
    return { processingMs, flushMs: Math.min(flushMs + longerMs, HEALTHY_FLUSH_MAX_MS) };
  }
  const scaled = (usualMs: number): number =>
    Math.max(NEGLIGIBLE_MS, (usualMs * statedMs) / defaultMs);
  return { processingMs: scaled(processingMs), flushMs: scaled(flushMs) };
}

import type { Basis } from "../../../../reports/limits/sweep.ts";

/**
 * The hardware that an estimate assumes unless `--flush` or `--base-latency` says otherwise: a
 * server with a local SSD. `processingMs` is the time of one operation in the hosts, the guest and
 * the LAN. Every answer prints these.
 */
export const DEFAULT_HARDWARE = { processingMs: 1, flushMs: 1 } as const;

/** The least time that a simulated flush or statement takes. */
export const NEGLIGIBLE_MS = 0.01;

/** The default hardware, made faster if it could not reach the stated time without distance. */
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
  if (statedMs >= defaultMs) return DEFAULT_HARDWARE;
  const scaled = (usualMs: number): number =>
    Math.max(NEGLIGIBLE_MS, (usualMs * statedMs) / defaultMs);
  return { processingMs: scaled(processingMs), flushMs: scaled(flushMs) };
}

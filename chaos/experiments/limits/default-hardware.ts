/**
 * The hardware that an estimate assumes unless `--flush` or `--base-latency` says otherwise: a
 * server with a local SSD. `processingMs` is the time of one operation in the hosts, the guest and
 * the LAN. Every answer prints these.
 */
export const DEFAULT_HARDWARE = { processingMs: 1, flushMs: 1 } as const;

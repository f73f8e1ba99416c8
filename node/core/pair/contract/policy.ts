/**
 * The settings that say how a host treats slow disks, flapping links and crashing guests
 * (docs/reference/health.md). They reach the core in `HostConfig.policy`.
 */

export interface Policy {
  /** A disk whose flushes keep taking this long is taken out of service. */
  readonly slowDiskMs: number;
  /** The longest that a flapping link must stay up before a resync starts. */
  readonly flapBackOffMaxMs: number;
  /** Limit on resync traffic, in 1,000 bytes a second. 0: only the link limits it. */
  readonly resyncKBps: number;
  /** Rate at which the scrub reads, in 1,000 bytes a second. 0 turns it off. */
  readonly scrubKBps: number;
  /** Reboots of a crashing guest on one host before it is left down there. */
  readonly guestCrashLimit: number;
}

export const DEFAULT_POLICY: Policy = {
  slowDiskMs: 100,
  flapBackOffMaxMs: 5_000,
  resyncKBps: 0,
  scrubKBps: 500,
  guestCrashLimit: 6,
};

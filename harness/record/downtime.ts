/** What a downtime is made of: the stages of the failover and the replies that clients got. */

export interface Stages {
  readonly detectMs: number | null;
  readonly arbitrateMs: number | null;
  readonly startMs: number | null;
  /**
   * These make up `startMs` for a native guest, an ordinary program on the mirrored disk. An image
   * has `osBootMs` in place of `mountMs`.
   */
  readonly loadMs?: number | null;
  readonly mountMs?: number | null;
  readonly osBootMs?: number | null;
  readonly recoverMs?: number | null;
  /** For a guest of several services: how far into `recoverMs` each became healthy, or listened. */
  readonly [member: `member:${string}`]: number | null;
  readonly serveMs: number | null;
}

export const MEMBER_STAGE = "member:";

/** The requests that failed in one way. */
export interface FailedReplies {
  /** An HTTP status, or why there was no reply. */
  readonly status: string;
  readonly count: number;
  /** A 4xx that no request got before the first fault. */
  readonly isMisleading?: true;
}

/**
 * This host's claim: its request to a quorum service for permission to continue standalone
 * (authority/claims.ts). A claim is valid only while the pair is registered with that service.
 * Registering is called arming, and this class also tracks when the pair must rearm
 * (authority/arming.ts). Rule numbers refer to docs/internals/protocol.
 */

import type { Generation, ServiceId } from "../../identity.ts";
import { Stopwatch } from "../../stopwatch.ts";
import type { Instant } from "../../units.ts";

export interface ClaimState {
  readonly service: ServiceId;
  readonly conn: number;
  readonly request: number;
  readonly from: Generation;
  readonly gen: Generation;
  readonly sentAt: Instant;
}

export class Claim {
  pending: ClaimState | null = null;
  /** No claim is sent or repeated before this. */
  dueAt: Instant = 0;
  /** The service's record may not match the pair's generation, so the pair must register again. */
  mustRearm = false;
  /** Runs while either host cannot reach the pair's quorum service. */
  readonly serviceLost = new Stopwatch();
  /** Runs while the peer reaches a quorum service and this host reaches none. */
  readonly onlyPeerReachesService = new Stopwatch();
  /** Runs while both hosts reach the preferred service but are registered with the other. */
  readonly preferredBack = new Stopwatch();

  schedule(at: Instant): void {
    this.dueAt = at;
  }

  sent(claim: ClaimState): void {
    this.pending = claim;
  }

  answered(): void {
    this.pending = null;
  }

  /**
   * The service may still have granted the claim. Registering again makes that grant void
   * (rule P10).
   */
  cancel(): void {
    this.pending = null;
    this.mustRearm = true;
  }

  requireRearm(): void {
    this.mustRearm = true;
  }

  /** A new generation makes the old record irrelevant. */
  rearmed(): void {
    this.mustRearm = false;
  }
}

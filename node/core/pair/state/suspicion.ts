/**
 * Whether this host treats its peer as lost, which lets it try to continue standalone.
 *
 * A peer is suspected while all its paths are silent, or while it is excluded. Any module may call
 * `exclude` for a peer that responds but is of no use, such as one whose disk has failed.
 * authority/suspect.ts calls `update` after every event.
 */

import type { Instant } from "../../units.ts";

export class Suspicion {
  isSuspected = false;
  since: Instant = 0;
  /** An excluded peer counts as lost even while it responds. */
  exclusion: { readonly why: string; readonly since: Instant } | null = null;
  /**
   * The peer cannot serve, so this host may ask the quorum service before the peer's lease ends. A
   * boot still waits.
   */
  isGone = false;
  /** The peer reported a failed disk or a drain, so its silence does not implicate the links. */
  hasWithdrawn = false;

  /** Returns true at the moment the peer becomes suspected. */
  update(isSilent: boolean, now: Instant): boolean {
    const wasSuspected = this.isSuspected;
    this.isSuspected = isSilent || this.exclusion !== null;
    if (wasSuspected || !this.isSuspected) return false;
    this.since = now;
    return true;
  }

  exclude(why: string, now: Instant): void {
    this.exclusion = { why, since: now };
  }

  excludeAsGone(why: string, now: Instant): void {
    this.exclude(why, now);
    this.isGone = true;
    this.hasWithdrawn = true;
  }

  rejoined(): void {
    this.hasWithdrawn = false;
  }

  readmit(): void {
    this.exclusion = null;
    this.isGone = false;
  }
}

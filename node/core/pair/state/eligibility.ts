/**
 * Whether this host may boot the VM, or ask the quorum service to continue standalone (a claim).
 *
 * A host is barred from both when a handshake finds its copy unusable, or when the VM has failed on
 * it. After a VM failure it tries again with exponential back-off. guest/boot.ts and
 * authority/claims.ts check `barred` before they act.
 */

import type { ReadBlock } from "../../disk/ops.ts";
import type { RandomId } from "../../identity.ts";
import type { Instant, Milliseconds } from "../../units.ts";

/** The reasons for a bar that ends after a back-off. */
const VM_FAILURES: readonly string[] = ["guest-trapped", "machine-hangs", "bad-block"];
/** Also the time that a VM must run before its earlier failures are forgotten. */
const BACK_OFF_MAX: Milliseconds = 60_000;
const NO_BACK_OFF = { wait: 0, until: Number.NEGATIVE_INFINITY };

export class Eligibility {
  /**
   * A barred host neither boots nor claims. A bar by a handshake's `verdict` lasts until the next
   * session. Under its `own` bar the host also stops sending, so that the peer takes over.
   */
  barred: { readonly by: "verdict" | "own"; readonly why: string } | null = null;
  /** Corrupt blocks that bar a standalone host, as they were read. */
  badBlocks: readonly ReadBlock[] = [];
  backOff: { readonly wait: Milliseconds; readonly until: Instant } = NO_BACK_OFF;
  /** The boot that failed here, until the peer has had its turn. */
  failedBoot: RandomId | null = null;
  readonly #crashLimit: number;
  #failures = 0;

  constructor(crashLimit: number) {
    this.#crashLimit = crashLimit;
  }

  get isBackingOff(): boolean {
    return this.barred?.by === "own" && VM_FAILURES.includes(this.barred.why);
  }

  bar(by: "verdict" | "own", why: string): void {
    this.barred = { by, why };
  }

  /** The host keeps connecting, because its peer may hold good copies of these blocks. */
  barForBlocks(blocks: readonly ReadBlock[]): void {
    this.badBlocks = blocks;
    this.bar("verdict", "bad-block");
  }

  takeBadBlocks(): readonly ReadBlock[] {
    const blocks = this.badBlocks;
    this.badBlocks = [];
    return blocks;
  }

  lift(): void {
    this.barred = null;
  }

  /** Earlier findings expire. A forced boot must not write back blocks that were read long ago. */
  sessionOpened(): void {
    if (this.barred?.by === "verdict") this.lift();
    this.badBlocks = [];
  }

  /** Doubles the back-off after a repeated failure. Returns true when the VM stays down here. */
  vmFailed(boot: RandomId | null, now: Instant, firstWait: Milliseconds): boolean {
    const { wait: before, until } = this.backOff;
    const isRepeated = now - until < BACK_OFF_MAX;
    this.#failures = isRepeated ? this.#failures + 1 : 1;
    const isLeftDown = this.#failures > this.#crashLimit;
    const wait = isRepeated ? Math.min(2 * before, BACK_OFF_MAX) : firstWait;
    this.backOff = { wait, until: isLeftDown ? Number.POSITIVE_INFINITY : now + wait };
    this.failedBoot = boot;
    return isLeftDown;
  }

  forgetFailures(): void {
    this.backOff = NO_BACK_OFF;
  }

  bootYielded(): void {
    this.failedBoot = null;
  }

  /** The peer can now boot the VM, so earlier failures no longer count. */
  peerResynced(): void {
    if (!this.isBackingOff) return;
    this.lift();
    this.backOff = NO_BACK_OFF;
  }
}

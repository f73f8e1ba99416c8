/**
 * Decides, on the source of a resync, when the guest that runs on the target must stop writing
 * (rule P43). Each of its writes has to be copied back, so an unchecked guest could outrun the
 * copy. resync/under-guest.ts exchanges the frames.
 */

/** `pausing` lasts from the request until the target has confirmed it. */
export type WriteFlow = "flowing" | "pausing" | "paused";

/** Blocks to copy for each block that the guest adds. The backlog shrinks at half the copy's rate. */
const COPIES_PER_WRITE = 2;
/** How far the guest may get ahead, besides the blocks in flight: one batch of writes. */
const LEAD_BLOCKS = 256;

export class WritePace {
  flow: WriteFlow = "flowing";
  /** The copy has caught up, so the pause lasts until the hosts have paired. */
  isFinal = false;
  /** Blocks that must be copied to make up for the guest's writes. */
  #debt = 0;

  blockAdded(): void {
    this.#debt += COPIES_PER_WRITE;
  }

  blockCopied(): void {
    this.#debt = Math.max(0, this.#debt - 1);
  }

  /** Nothing is left to copy for now, so a pause would gain nothing. */
  queueEmptied(): void {
    this.#debt = 0;
  }

  /** A guest that was paused for being ahead stays paused until the copy has made up for it. */
  isGuestAhead(blocksInFlight: number): boolean {
    const allowed = this.flow === "flowing" ? COPIES_PER_WRITE * LEAD_BLOCKS + blocksInFlight : 0;
    return this.#debt > allowed;
  }
}

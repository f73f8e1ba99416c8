/** The types that say how far the copies of a VM's disk are apart: at one time, and over a run. */

/** One point of the curve. It holds until the next. */
export interface DivergenceSample {
  /** Blocks that are not the same on every copy. */
  readonly blocks: number;
  /** The highest value of `blocks` since the previous sample. */
  readonly peakBlocks: number;
  /** The part of `blocks` that a host has just found to be corrupt. It differed before. */
  readonly foundBlocks?: number;
  /** In a split brain: by host, the differing blocks that it has written. */
  readonly sides?: Readonly<Record<string, number>>;
  /** With a recovery site: the blocks in which its copy differs from the pair's. */
  readonly recoveryBlocks?: number;
}

export interface CurvePoint extends DivergenceSample {
  /** In microseconds. */
  readonly at: number;
}

/** The curve's figures, from the VM's first protection to the disk audit that follows the faults. */
export interface DivergenceOverTime {
  /** The most blocks that differed at one time. */
  readonly peakBlocks: number;
  readonly peakBytes: number;
  /**
   * The most acknowledged writes that only one host, or only one site, held at one time. They
   * include the probe's, and the earlier ones that went with a replaced disk. Null if the history
   * has no write.
   */
  readonly peakWrites: number | null;
  /** `peakWrites` is a lower bound: blocks were corrupt, or operations do not say if they write. */
  readonly hasUncountedWrites?: true;
  /** How long the copies differed, in total. */
  readonly durationMs: number;
  /** The blocks that still differed at the end, as when a host stays down. */
  readonly endBlocks: number;
}

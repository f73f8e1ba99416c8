/**
 * Decides which sectors of a write reach the medium before the next flush, which storage calls
 * destaging. A real cache writes back at any time and in any order, so a power failure leaves
 * unflushed writes torn and reordered.
 *
 * The simulated disk and the file device call `destaged` for each write and persist those sectors
 * at once, because a killed process cannot do so later. The result depends only on a seed and the
 * write's number.
 */

/** Neighbouring sectors of one write. */
export interface SectorRun {
  /** Index of the first sector within the write, from 0. */
  readonly from: number;
  readonly count: number;
}

/**
 * This many consecutive writes share a write-back mode. Otherwise a power failure would almost
 * never keep, or lose, several writes in a row.
 */
const WRITES_PER_GROUP = 16;
/** The sectors of one write that may be destaged. */
const PATTERNS = ["none", "all", "one side", "random"] as const;
const NO_SECTORS: readonly SectorRun[] = [];
/** One hash decides for this many sectors. */
const MASK_BITS = 32;

/**
 * Half of all write groups destage nothing and a quarter destage everything. In the rest, each
 * write destages none of its sectors, all, those on one side of a cut, or a random subset.
 *
 * @param write the write's sequence number on its disk
 * @param sectors the number of whole sectors in the write
 * @returns the runs in write-back order
 */
export function destaged(seed: number, write: number, sectors: number): readonly SectorRun[] {
  const groupMode = hash(seed, Math.floor(write / WRITES_PER_GROUP)) & 3;
  if (groupMode < 2 || sectors === 0) return NO_SECTORS;
  const draw = hash(seed + 1, write);
  const pattern = groupMode === 2 ? "all" : PATTERNS[(draw >>> 1) & 3];
  if (pattern === "none") return NO_SECTORS;
  if (pattern === "all") return [{ from: 0, count: sectors }];
  if (pattern === "one side" && sectors > 1) {
    const cut = 1 + ((draw >>> 3) % (sectors - 1));
    return (draw & 1) === 0 ? [{ from: 0, count: cut }] : [{ from: cut, count: sectors - cut }];
  }
  const runs = randomSubset(seed, write, sectors);
  return (draw & 1) === 0 ? runs : runs.reverse();
}

/** Selects each sector with probability 1/2. */
function randomSubset(seed: number, write: number, sectors: number): SectorRun[] {
  const runs: SectorRun[] = [];
  let from = -1;
  let mask = 0;
  for (let sector = 0; sector <= sectors; sector += 1) {
    if (sector % MASK_BITS === 0) mask = hash(seed + 2 + sector, write);
    const isChosen = sector < sectors && ((mask >>> (sector % MASK_BITS)) & 1) === 1;
    if (isChosen && from < 0) from = sector;
    if (isChosen || from < 0) continue;
    runs.push({ from, count: sector - from });
    from = -1;
  }
  return runs;
}

/** 32 bits that depend on every bit of both numbers (the MurmurHash3 finalizer). */
function hash(seed: number, number: number): number {
  let bits = (seed ^ Math.imul(number + 1, 0x9e3779b1)) | 0;
  bits = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return (bits ^ (bits >>> 16)) >>> 0;
}

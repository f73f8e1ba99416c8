/**
 * Selects the sectors of a write that reach the medium before a flush. A disk cache writes back at
 * any time and in any order, so a power failure leaves unflushed writes torn and reordered. A
 * killed process runs no code, so the surviving sectors are written in advance. The selection
 * depends only on a seed and the write's number, and is the same for simulated and real disks.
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
const SPELL = 16;
const NOTHING: readonly SectorRun[] = [];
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
  const mood = mix(seed, Math.floor(write / SPELL)) & 3;
  if (mood < 2 || sectors === 0) return NOTHING;
  const draw = mix(seed + 1, write);
  const what = mood === 2 ? 1 : (draw >>> 1) & 3;
  if (what === 0) return NOTHING;
  if (what === 1) return [{ from: 0, count: sectors }];
  if (what === 2 && sectors > 1) {
    const cut = 1 + ((draw >>> 3) % (sectors - 1));
    return (draw & 1) === 0 ? [{ from: 0, count: cut }] : [{ from: cut, count: sectors - cut }];
  }
  const runs = someOf(seed, write, sectors);
  return (draw & 1) === 0 ? runs : runs.reverse();
}

/** Selects each sector with probability 1/2. */
function someOf(seed: number, write: number, sectors: number): SectorRun[] {
  const runs: SectorRun[] = [];
  let from = -1;
  let mask = 0;
  for (let sector = 0; sector <= sectors; sector += 1) {
    if (sector % MASK_BITS === 0) mask = mix(seed + 2 + sector, write);
    const isChosen = sector < sectors && ((mask >>> (sector % MASK_BITS)) & 1) === 1;
    if (isChosen && from < 0) from = sector;
    if (isChosen || from < 0) continue;
    runs.push({ from, count: sector - from });
    from = -1;
  }
  return runs;
}

/** 32 bits that depend on every bit of both numbers (the MurmurHash3 finalizer). */
function mix(seed: number, number: number): number {
  let bits = (seed ^ Math.imul(number + 1, 0x9e3779b1)) | 0;
  bits = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return (bits ^ (bits >>> 16)) >>> 0;
}

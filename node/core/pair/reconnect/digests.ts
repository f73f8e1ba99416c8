/**
 * Finds the extents (runs of 64 blocks) in which the hosts' copies differ, for reconnect.ts and the
 * resync. Each host sends one digest per extent in its handshake, so the comparison reads no disk.
 * A difference is expected where a write-intent log marks the extent, because a write was in
 * flight. Anywhere else it means damage.
 */

import { EMPTY_DIGEST } from "../../block-sum.ts";
import type { VolumeId } from "../../identity.ts";
import { BLOCKS_PER_EXTENT, EXTENTS_MAX } from "../../units.ts";
import type { ExtentList, ReportedState } from "../contract/frames.ts";

export interface Difference {
  /** The number of extents that differ and are in an intent log. */
  readonly markedCount: number;
  /** Extents that differ and are in neither intent log. */
  readonly unmarked: readonly ExtentList[];
}

const unpackedViews = new WeakMap<ReportedState, ReportedState>();

/** Expands the runs of empty extents that `Checksums.digests` packs into negative numbers. */
function unpacked(view: ReportedState): ReportedState {
  const known = unpackedViews.get(view);
  if (known !== undefined) return known;
  const digests: number[] = [];
  for (const digest of view.digests) {
    if (digest >= 0) digests.push(digest);
    for (let empty = -digest; empty > 0 && digests.length < EXTENTS_MAX; empty -= 1)
      digests.push(EMPTY_DIGEST);
  }
  unpackedViews.set(view, { ...view, digests });
  return unpacked(view);
}

/** Both hosts must have the same volumes. */
export function differencesOf(left: ReportedState, right: ReportedState): Difference {
  const leftDigests = unpacked(left).digests;
  const rightDigests = unpacked(right).digests;
  let markedCount = 0;
  let at = 0;
  const unmarked: ExtentList[] = [];
  for (const { id, blocks } of left.page.volumes) {
    const marked = new Set([...extentsIn(left.intents, id), ...extentsIn(right.intents, id)]);
    const found: number[] = [];
    const count = Math.ceil(blocks / BLOCKS_PER_EXTENT);
    for (let extent = 0; extent < count; extent += 1, at += 1) {
      if (leftDigests[at] === rightDigests[at]) continue;
      if (marked.has(extent)) markedCount += 1;
      else found.push(extent);
    }
    if (found.length > 0) unmarked.push({ volume: id, extents: found });
  }
  return { markedCount, unmarked };
}

interface Extent {
  readonly volume: VolumeId;
  readonly extent: number;
}

/** Undefined if the host has no such volume. */
export function digestOf(view: ReportedState, at: Extent): number | undefined {
  let first = 0;
  for (const { id, blocks } of view.page.volumes) {
    if (id === at.volume) return unpacked(view).digests[first + at.extent];
    first += Math.ceil(blocks / BLOCKS_PER_EXTENT);
  }
  return undefined;
}

/** Whether both hosts hold the same bytes there. */
export function isExtentEqual(left: ReportedState, right: ReportedState, at: Extent): boolean {
  const digest = digestOf(left, at);
  return digest !== undefined && digest === digestOf(right, at);
}

export function extentsIn(lists: readonly ExtentList[], volume: number): readonly number[] {
  return lists.find((list) => list.volume === volume)?.extents ?? [];
}

export function countExtents(lists: readonly ExtentList[]): number {
  return lists.reduce((sum, { extents }) => sum + extents.length, 0);
}

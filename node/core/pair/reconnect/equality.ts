/** Finds where two copies differ from their handshake digests. */

import { EMPTY_DIGEST } from "../../block-sum.ts";
import type { VolumeId } from "../../identity.ts";
import { BLOCKS_PER_EXTENT, EXTENTS_MAX } from "../../units.ts";
import type { ExtentList, HelloView } from "../contract/frames.ts";

export interface Difference {
  /** Extents that differ and that an intent log names. */
  readonly inside: number;
  /** Extents that differ and are in neither intent log. */
  readonly outside: readonly ExtentList[];
}

const unpackedViews = new WeakMap<HelloView, HelloView>();

/** The view with one digest for each extent (see `Checksums.digests`). */
function unpacked(view: HelloView): HelloView {
  const known = unpackedViews.get(view);
  if (known !== undefined) return known;
  const digests: number[] = [];
  for (const one of view.digests) {
    if (one >= 0) digests.push(one);
    for (let left = one; left < 0 && digests.length < EXTENTS_MAX; left += 1)
      digests.push(EMPTY_DIGEST);
  }
  unpackedViews.set(view, { ...view, digests });
  return unpacked(view);
}

/** Hosts with the same volumes. */
export function differencesOf(left: HelloView, right: HelloView): Difference {
  const [one, two] = [unpacked(left), unpacked(right)];
  let inside = 0;
  let at = 0;
  const outside: ExtentList[] = [];
  for (const { id, blocks } of one.page.volumes) {
    const named = new Set([...extentsIn(one.intents, id), ...extentsIn(two.intents, id)]);
    const found: number[] = [];
    const count = Math.ceil(blocks / BLOCKS_PER_EXTENT);
    for (let extent = 0; extent < count; extent += 1, at += 1) {
      if (one.digests[at] === two.digests[at]) continue;
      if (named.has(extent)) inside += 1;
      else found.push(extent);
    }
    if (found.length > 0) outside.push({ volume: id, extents: found });
  }
  return { inside, outside };
}

interface Extent {
  readonly volume: VolumeId;
  readonly extent: number;
}

/** Undefined if the host has no such volume. */
export function digestOf(view: HelloView, at: Extent): number | undefined {
  let first = 0;
  for (const { id, blocks } of view.page.volumes) {
    if (id === at.volume) return unpacked(view).digests[first + at.extent];
    first += Math.ceil(blocks / BLOCKS_PER_EXTENT);
  }
  return undefined;
}

/** Whether both hosts hold the same bytes there. */
export function isExtentEqual(one: HelloView, two: HelloView, at: Extent): boolean {
  const digest = digestOf(one, at);
  return digest !== undefined && digest === digestOf(two, at);
}

export function extentsIn(lists: readonly ExtentList[], volume: number): readonly number[] {
  return lists.find((list) => list.volume === volume)?.extents ?? [];
}

export function countExtents(lists: readonly ExtentList[]): number {
  return lists.reduce((sum, { extents }) => sum + extents.length, 0);
}

/** Finds where two copies differ from their handshake digests. */

import type { VolumeId } from "../../identity.ts";
import { BLOCKS_PER_EXTENT } from "../../units.ts";
import type { ExtentList, HelloView } from "../contract/frames.ts";

export interface Difference {
  /** Extents that differ and that an intent log names. */
  readonly inside: number;
  /** Extents that differ and are in neither intent log. */
  readonly outside: readonly ExtentList[];
}

/** Hosts with the same volumes. */
export function differencesOf(one: HelloView, two: HelloView): Difference {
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

/** Whether both hosts hold the same bytes there. */
export function isExtentEqual(
  one: HelloView,
  two: HelloView,
  at: { readonly volume: VolumeId; readonly extent: number },
): boolean {
  let first = 0;
  for (const { id, blocks } of one.page.volumes) {
    if (id === at.volume) return one.digests[first + at.extent] === two.digests[first + at.extent];
    first += Math.ceil(blocks / BLOCKS_PER_EXTENT);
  }
  return false;
}

export function extentsIn(lists: readonly ExtentList[], volume: number): readonly number[] {
  return lists.find((list) => list.volume === volume)?.extents ?? [];
}

export function countExtents(lists: readonly ExtentList[]): number {
  return lists.reduce((sum, { extents }) => sum + extents.length, 0);
}

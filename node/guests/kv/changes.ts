/**
 * List mutations, shared by commands and log replay. A checkpoint saves a long list in parts, from
 * left to right, while the list keeps changing. `partial` names that list, and `gap` counts its
 * rightmost elements that are not saved yet. A replay from the checkpoint knows only the elements
 * left of the gap, and tracks the gap in the same way. Elements pushed on the right therefore join
 * the gap, and are saved with it.
 */
import { entryOf } from "./heap";
import { argumentAt, argumentBytes, header } from "./layout";
import { dropLeft, dropRight, elementSize, listAt, pushLeft, pushRight } from "./lists";

/** The size of arguments `first` to `end` - 1 as list elements. */
export function contentOf(first: u32, end: u32): u32 {
  let bytes: u32 = 0;
  for (let i = first; i < end; i++) bytes += elementSize(argumentBytes(i));
  return bytes;
}

/** Pushes arguments `first` to `end` - 1 in order. The caller has checked that they fit. */
export function pushAll(slot: usize, first: u32, end: u32, isRight: bool): void {
  if (isRight && isPartial(slot)) {
    header().gap += end - first;
    if (header().isGapMissing) return;
  }
  for (let i = first; i < end; i++) {
    if (isRight) pushRight(slot, argumentAt(i), argumentBytes(i));
    else pushLeft(slot, argumentAt(i), argumentBytes(i));
  }
}

/** Removes elements. The count must not exceed the list's length, including the gap. */
export function dropAll(slot: usize, elements: u32, isRight: bool): void {
  if (isPartial(slot)) {
    const isMissing = header().isGapMissing != 0;
    const known = listAt(slot).count;
    const saved = isMissing ? known : known - header().gap;
    const ofGap = isRight ? min(elements, header().gap) : elements - min(elements, saved);
    if (isMissing) elements -= ofGap;
    shrinkGap(ofGap);
  }
  if (isRight) dropRight(slot, elements);
  else dropLeft(slot, elements);
}

export function beginPartial(slot: usize, gap: u32, isMissing: bool): void {
  header().partial = <u32>entryOf(slot);
  header().gap = gap;
  header().isGapMissing = isMissing ? 1 : 0;
}

export function shrinkGap(elements: u32): void {
  header().gap -= elements;
  if (header().gap > 0) return;
  header().partial = 0;
  header().isGapMissing = 0;
}

@inline
export function isPartial(slot: usize): bool {
  return header().partial != 0 && header().partial == <u32>entryOf(slot);
}

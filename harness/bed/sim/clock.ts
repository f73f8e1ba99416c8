/**
 * The simulator's virtual clock. Components schedule actions on it, and time advances only when
 * `step` runs the next one. Ties are broken by seeded random numbers, so a seed determines its run.
 */
import { invariant } from "../../../node/core/invariant.ts";
import type { Micros } from "../../record/types.ts";
import type { Random } from "../../workload/random/forked-random.ts";

export type SimClock = ReturnType<typeof createClock>;

interface Planned {
  readonly at: Micros;
  readonly tie: number;
  /** Order of scheduling. It breaks equal ties, so that equal seeds give equal orders. */
  readonly order: number;
  readonly act: () => void;
}

const TIES = 1 << 30;

export function createClock(ties: Random) {
  const heap: Planned[] = [];
  let now: Micros = 0;
  let planned = 0;
  const at = (time: Micros, act: () => void): void => {
    invariant(Number.isSafeInteger(time) && time >= now, "nothing is planned for the past");
    planned += 1;
    push(heap, { at: time, tie: ties.below(TIES), order: planned, act });
  };
  return {
    now: (): Micros => now,
    /** Schedules `act`. Actions due at the same time run in random order. */
    at,
    after: (span: Micros, act: () => void): void => at(now + Math.max(0, Math.round(span)), act),
    /** The time of the next action; null if none is scheduled. */
    next: (): Micros | null => heap[0]?.at ?? null,
    /** Advances to the next action and runs it. */
    step(): void {
      const first = pop(heap);
      invariant(first !== undefined, "a step needs something planned");
      now = first.at;
      first.act();
    },
    /** Advances to `time`. No action may be scheduled before it. */
    moveTo(time: Micros): void {
      invariant(time >= now && (heap[0]?.at ?? time) >= time, "time skips nothing that is planned");
      now = time;
    },
  };
}

function isBefore(left: Planned, right: Planned): boolean {
  if (left.at !== right.at) return left.at < right.at;
  if (left.tie !== right.tie) return left.tie < right.tie;
  return left.order < right.order;
}

function push(heap: Planned[], item: Planned): void {
  let index = heap.length;
  heap.push(item);
  while (index > 0) {
    const above = (index - 1) >> 1;
    const parent = heap[above];
    if (parent === undefined || !isBefore(item, parent)) break;
    heap[index] = parent;
    index = above;
  }
  heap[index] = item;
}

function pop(heap: Planned[]): Planned | undefined {
  const first = heap[0];
  const last = heap.pop();
  if (first === undefined || last === undefined || heap.length === 0) return first;
  let index = 0;
  for (;;) {
    const child = smallerChild(heap, index);
    const below = heap[child];
    if (below === undefined || !isBefore(below, last)) break;
    heap[index] = below;
    index = child;
  }
  heap[index] = last;
  return first;
}

function smallerChild(heap: readonly Planned[], index: number): number {
  const left = 2 * index + 1;
  const one = heap[left];
  const two = heap[left + 1];
  return one !== undefined && two !== undefined && isBefore(two, one) ? left + 1 : left;
}

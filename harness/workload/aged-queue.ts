/**
 * A FIFO queue with random access. Workloads keep their keys in one, to delete the oldest first.
 */

/** Compact after this many removals, so that a queue used for hours stays small. */
const COMPACT_FROM = 1_024;

/** First in, first out, with random access. */
export type AgedQueue<Item> = ReturnType<typeof createAgedQueue<Item>>;

export function createAgedQueue<Item>() {
  let items: Item[] = [];
  let head = 0;
  return {
    size: () => items.length - head,
    push: (item: Item) => void items.push(item),
    /** Removes the oldest item; undefined when empty. */
    shift(): Item | undefined {
      if (head === items.length) return undefined;
      const item = items[head];
      head += 1;
      if (head >= COMPACT_FROM && head * 2 >= items.length) {
        items = items.slice(head);
        head = 0;
      }
      return item;
    },
    /** `index` 0 is the oldest. */
    at: (index: number) => items[head + index],
    /** Oldest first. A copy. */
    items: (): readonly Item[] => items.slice(head),
  };
}

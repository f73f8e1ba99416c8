/**
 * Delta debugging (Zeller and Hildebrandt, "Simplifying and Isolating Failure-Inducing Input",
 * 2002). Finds a failing sublist from which no single item can be removed.
 */

/**
 * @param items known to fail, and not tested again
 * @param isFailing tests a sublist; returns false once the budget is spent
 * @returns at least one item, unless `items` is empty
 */
export async function ddmin<Item>(
  items: readonly Item[],
  isFailing: (part: readonly Item[]) => Promise<boolean>,
): Promise<readonly Item[]> {
  let left = items;
  let count = 2;
  while (left.length >= 2) {
    const parts = divide(left, count);
    const complement = (part: readonly Item[]) => left.filter((item) => !part.includes(item));
    // Two halves are each other's complement.
    const candidates = count === 2 ? parts : [...parts, ...parts.map(complement)];
    const found = await firstFailing(candidates, isFailing);
    if (found !== null) {
      left = found;
      count = parts.includes(found) ? 2 : Math.max(2, count - 1);
    } else if (count < left.length) {
      count = Math.min(left.length, count * 2);
    } else {
      break;
    }
  }
  return left;
}

/**
 * Splits the items into `count` parts of nearly equal size. None is empty, because `count` never
 * exceeds the number of items.
 */
function divide<Item>(items: readonly Item[], count: number): readonly (readonly Item[])[] {
  return Array.from({ length: count }, (_, part) => {
    const [from, to] = [part, part + 1].map((edge) => Math.floor((edge * items.length) / count));
    return items.slice(from, to);
  });
}

export async function firstFailing<Candidate>(
  candidates: readonly Candidate[],
  isFailing: (candidate: Candidate) => Promise<boolean>,
): Promise<Candidate | null> {
  for (const candidate of candidates) if (await isFailing(candidate)) return candidate;
  return null;
}

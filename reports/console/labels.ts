/** Places the labels of the faults in the console's chart. Lengths are pixels. */

export interface Label {
  /** The position of its fault. */
  readonly at: number;
  readonly width: number;
}

export interface Place {
  readonly left: number;
  readonly row: number;
}

/**
 * A label stands right of its fault, or left of it at the chart's edge. The newest gets its place
 * first, and one without a free row gets none.
 * @param labels oldest first
 */
export function placeLabels(
  labels: readonly Label[],
  chart: { readonly left: number; readonly width: number; readonly rows: number },
): readonly (Place | undefined)[] {
  const taken: (Place & { readonly right: number })[] = [];
  const places = labels.toReversed().map(({ at, width }) => {
    const left = at + width > chart.left + chart.width ? Math.max(chart.left, at - width) : at;
    const right = left + width;
    const isFree = (row: number): boolean =>
      taken.every((other) => other.row !== row || other.right <= left || other.left >= right);
    const row = Array.from({ length: chart.rows }, (_, index) => index).find(isFree);
    if (row === undefined) return undefined;
    taken.push({ left, right, row });
    return { left, row };
  });
  return places.toReversed();
}

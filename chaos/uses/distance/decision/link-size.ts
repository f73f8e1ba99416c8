/** Searches for the slowest link on which a recovery site meets its objective. */
import { PAYLOAD_SHARE } from "../../../../harness/record/tcp.ts";
import type { LinkAlone } from "../../../../reports/limits/curves.ts";
import type { Recording } from "../../../../reports/limits/load.ts";
import { backlogOf, largestBacklogOf, openEndOf } from "./lag.ts";

/** A search ends when its ends are within this ratio. */
const PRECISION = 1.001;
/** For a figure that lies just above a sample's rate, and should round as that rate does. */
export const FINE = 1.0001;

interface Load {
  readonly series: Recording;
  readonly recording: Recording | undefined;
  readonly meanRate: number;
}

/** The value nearest to `bad` that still holds. Both ends are positive. */
export function edgeOf(
  ends: Record<"good" | "bad", number>,
  holds: (value: number) => boolean,
  precision: number = PRECISION,
): number {
  let { good, bad } = ends;
  while (Math.max(good / bad, bad / good) > precision) {
    const middle = Math.sqrt(good * bad);
    if (holds(middle)) good = middle;
    else bad = middle;
  }
  return good;
}

/**
 * In bytes a second on the wire. It is rounded up to three digits in bits, so that it still holds
 * when it is typed back in. Null if `most` does not hold.
 *
 * @param holds takes payload bytes a second, as do both ends of the range
 */
export function leastLinkOf(
  { meanRate, most }: Record<"meanRate" | "most", number>,
  holds: (link: number) => boolean,
  precision?: number,
): number | null {
  if (!holds(most)) return null;
  const payload = edgeOf({ good: most, bad: Math.max(1, meanRate) }, holds, precision);
  // `--bandwidth` is rounded to whole kilobytes a second.
  const bits = 8_000 * Math.ceil(payload / PAYLOAD_SHARE / 1_000);
  const digit = 10 ** (Math.floor(Math.log10(bits)) - 2);
  return (Math.ceil(bits / digit) * digit) / 8;
}

/**
 * The link for a copy that applies writes in order and has no window. Its lag is the time in which
 * the link sends the backlog. Null if the link's delay alone misses the objective.
 *
 * @param budgetMs what the link's delay leaves of the objective
 * @param upShare the share of the time in which the link has no outage
 */
export function linkAloneOf(
  { series, recording, meanRate }: Load,
  budgetMs: number,
  upShare: number,
): LinkAlone | null {
  if (budgetMs <= 0 || upShare <= 0) return null;
  const allWaiting = largestBacklogOf(series, meanRate);
  const most = (2 * Math.max(meanRate, (1_000 * allWaiting) / budgetMs)) / upShare;
  const leastFor = (backlogAt: (capacity: number) => number): number | null =>
    leastLinkOf(
      { meanRate, most },
      (link) => {
        const capacity = link * upShare;
        return capacity > meanRate && 1_000 * backlogAt(capacity) < budgetMs * capacity;
      },
      FINE,
    );
  const needed = leastFor((capacity) => backlogOf(series, capacity).mostBytes);
  if (needed === null) return null;
  const withBursts =
    recording?.source === undefined
      ? needed
      : leastFor((capacity) => largestBacklogOf(series, capacity));
  const isOpenEnded = openEndOf(recording, needed * PAYLOAD_SHARE * upShare) !== undefined;
  const isCovered = !isOpenEnded && (recording?.gaps?.length ?? 0) === 0;
  return { needed, withBursts: isCovered ? withBursts : null };
}

/**
 * Measures what limits the precision of a downtime: late client timers, and writes that the
 * fixed-rate client skipped because too many were unanswered.
 */
import { type HistoryLine, type Micros, NOT_SENT } from "../../record/types.ts";
import type { Operation } from "../shared/operations.ts";
import type { During, Gap } from "./gaps.ts";

export type Lag = Extract<HistoryLine, { readonly type: "lag" }>;

/** A lag line reports the worst gap of the last 100 ms before it. */
const LAG_REPORTED_WITHIN_US = 100_000;

/** How late the clients' own timers were during the gap. */
export function worstLag(gap: Gap, lags: During<Lag>): Micros {
  const within = lags(gap.from, gap.to + LAG_REPORTED_WITHIN_US);
  return within.reduce((worst, { lagUs }) => Math.max(worst, lagUs), 0);
}

/**
 * The longest time between two requests in the gap where scheduled writes were skipped, and
 * otherwise 0.
 */
export function spacingIn(gap: Gap, sent: During<Operation>): Micros {
  let longest = 0;
  let sentAt = gap.from;
  let wasHeldBack = false;
  for (const { invokedAt, end } of sent(gap.from, gap.to)) {
    const isHeldBack = end.kind === "fail" && end.error === NOT_SENT;
    if (wasHeldBack) longest = Math.max(longest, invokedAt - sentAt);
    if (!isHeldBack) sentAt = invokedAt;
    wasHeldBack = isHeldBack;
  }
  return longest;
}

/** Finds the time between two pings, which turns a number of lost pings into an outage's length. */
import { median, sum } from "simple-statistics";
import { DAY_MS, type Line } from "./lines.ts";
import type { PingRun } from "./run.ts";

type Pace = Pick<PingRun, "intervalMs" | "startedAtMs" | "cautions">;

const DEFAULT_INTERVAL_MS = 1_000;
/** Most timestamps have whole seconds. */
const STAMP_MS = 1_000;

/**
 * @param replies the line of each reply
 * @param totalMs the length of the run in its summary, or NaN
 */
export function paceOf(
  { pings, sent, lossWaitMs }: Pick<PingRun, "pings" | "sent" | "lossWaitMs">,
  replies: readonly Line[],
  totalMs: number,
): Pace {
  const places = (pings ?? []).flatMap((ms, index) => (ms === null ? [] : index));
  const isStamped =
    replies.length === places.length && replies.every(({ atMs }) => atMs !== undefined);
  const steps = (isStamped ? replies.slice(1) : []).map(({ number, atMs = 0 }, before) => {
    const ms = atMs - (replies[before]?.atMs ?? 0);
    const place = places[before + 1] ?? 0;
    const count = place - (places[before] ?? 0);
    const waitedMs = (count - 1) * lossWaitMs + (pings?.[place] ?? 0);
    // A time of day starts again at midnight.
    return { number, ms: ms < -DAY_MS / 2 ? ms + DAY_MS : ms, count, waitedMs };
  });
  const stampedMs = sum(steps.map(({ ms }) => ms)) / sum(steps.map(({ count }) => count));
  const shownMs = totalMs > 0 && sent > 1 ? totalMs / (sent - 1) : stampedMs;
  const intervalMs = shownMs > 0 ? Number(shownMs.toPrecision(2)) : DEFAULT_INTERVAL_MS;
  const usualMs =
    steps.length > 0 ? median(steps.map(({ ms, count }) => ms / count)) || intervalMs : 0;
  const [gap] = steps
    .filter(({ ms, count, waitedMs }) => ms > 2 * count * usualMs + waitedMs + STAMP_MS)
    .sort((left, right) => right.ms - left.ms);
  const cautions: string[] = [];
  if (gap !== undefined) {
    cautions.push(
      `lists no ping for ${Math.round(gap.ms / 1_000)} s before line ${gap.number}. An outage in that time was not counted.`,
    );
  }
  const hasLostRun = pings?.some((ms, index) => ms === null && pings[index + 1] === null) === true;
  if (hasLostRun && !(shownMs > 0) && lossWaitMs === 0)
    cautions.push("does not show the time between its pings, so one second is assumed.");
  const firstMs = replies[0]?.atMs ?? 0;
  const startedAtMs = firstMs - (places[0] ?? 0) * intervalMs;
  return { intervalMs, cautions, ...(firstMs > DAY_MS && { startedAtMs }) };
}

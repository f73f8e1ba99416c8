/** The periodic timer of a node's process, which also shows whether the process was starved. */
import { monotonicMs } from "./clock.ts";

/**
 * Starts a timer, and measures its worst event loop lag. Above a few milliseconds, this process's
 * own timings are unreliable.
 * @returns a function that gives the worst lag since the start, and since its last call
 */
export function startTicker(periodMs: number, onTick?: () => void): () => object {
  let tickedAt: number | null = null;
  let worstMs = 0;
  let lastWorstMs = 0;
  setInterval(() => {
    const nowMs = monotonicMs();
    const lag = tickedAt === null ? 0 : Math.max(0, nowMs - tickedAt - periodMs);
    tickedAt = nowMs;
    worstMs = Math.max(worstMs, lag);
    lastWorstMs = Math.max(lastWorstMs, lag);
    onTick?.();
  }, periodMs);
  return () => {
    const taken = { worstMs, lastWorstMs };
    lastWorstMs = 0;
    return taken;
  };
}

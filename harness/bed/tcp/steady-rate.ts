/** The rate at which one TCP connection settles on a lossy path, however fast its link is. */
import { SEGMENT_BYTES } from "../../record/tcp.ts";

/** Mathis's constant for evenly spaced losses, and what sender.ts reaches with random ones. */
const MATHIS = { even: 1.22, random: 1.36 } as const;
/** CUBIC's mean window is this times (round trip in seconds / loss) ^ 0.75, where that is more. */
const CUBIC = 1.054;

/** Payload bytes a second, as expected and at best. Infinity without loss or distance. */
export function steadyRate(rttMs: number, lossPercent: number): Record<"usual" | "best", number> {
  if (rttMs === 0 || lossPercent === 0) return { usual: Infinity, best: Infinity };
  const loss = lossPercent / 100;
  const seconds = rttMs / 1_000;
  const window = MATHIS.even / Math.sqrt(loss);
  const widest = (Math.max(window, CUBIC * (seconds / loss) ** 0.75) * MATHIS.random) / MATHIS.even;
  return { usual: (window * SEGMENT_BYTES) / seconds, best: (widest * SEGMENT_BYTES) / seconds };
}

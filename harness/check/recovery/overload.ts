/** Evidence in a history that the machine was too busy to measure times well. */
import type { HistoryLine, Micros, Recovery } from "../../record/types.ts";
import { phaseStart } from "../operations.ts";
import { percentile } from "../stats.ts";
import { RESOLUTION_MAX_MS } from "./recovery.ts";

/** Limit for the p90 of the clients' worst event-loop lag per 100 ms. */
const USUAL_LAG_MAX_MS = 10;

/** One sentence for users, or null if there is no sign of overload. */
export function overloadIn(
  lines: readonly HistoryLine[],
  recovery: readonly Recovery[],
  until: Micros | null,
): string | null {
  const [from, to] = [phaseStart(lines, "calm") ?? 0, until ?? Number.POSITIVE_INFINITY];
  const lags = lines.flatMap((line) =>
    line.type === "lag" && line.at >= from && line.at <= to ? line.lagUs / 1_000 : [],
  );
  const [usual, worst] = [percentile(lags, 0.9), percentile(lags, 1)];
  if (usual === null || worst === null) return null;
  const isCoarse = recovery.some(({ resolutionMs }) => (resolutionMs ?? 0) > RESOLUTION_MAX_MS);
  if (usual <= USUAL_LAG_MAX_MS && !isCoarse) return null;
  const late = `up to ${worst.toFixed(0)} ms late (p90 ${usual.toFixed(0)} ms)`;
  return `the machine was overloaded: client timers fired ${late}, so times may be too high`;
}

/**
 * The known measurement error of each test bed (the simulator, local processes or containers),
 * compared with real packets. The figures are the largest errors that any run of the accuracy
 * benchmark has shown. A test checks that they cover the run in docs/internals/measurements.md.
 */
import { isSimulated, usesRealSites } from "../../harness/record/beds.ts";
import { protectionLevelOf } from "../../harness/record/level.ts";
import type { Measurement, Sweep } from "./sweep.ts";

/** The largest underestimate and overestimate, as fractions of the true value. */
export interface BedError {
  readonly tooLow: number;
  readonly tooHigh: number;
}

const SIMULATED: BedError = { tooLow: 0.26, tooHigh: 0.15 };
/**
 * Measured in bed `local`. Containers delay their links in the same way. The user's own sites have
 * no measured error, and get this one as a margin.
 */
const REAL: BedError = { tooLow: 0.19, tooHigh: 0.33 };
/**
 * For a system other than the pair, with packet loss. A lost packet that nothing follows waits
 * 200 ms for TCP's timer, so a few more or fewer of them move a percentile by that much.
 */
const SERVER_WITH_LOSS: BedError = { tooLow: 0.62, tooHigh: 0.63 };

/** The largest error of any of these points. */
export function errorOfBed(bed: string, points: readonly Measurement[]): BedError {
  if (isSimulated(bed)) return SIMULATED;
  return points.some(isServerWithLoss) ? SERVER_WITH_LOSS : REAL;
}

export function isServerWithLoss(point: Measurement): boolean {
  return protectionLevelOf(point) === null && point.modelledLoss !== undefined;
}

export function describeError({ bed, measurements, stretchMeasurements = [] }: Sweep): string {
  const { tooLow, tooHigh } = errorOfBed(bed, [...measurements, ...stretchMeasurements]);
  const range = `up to ${Math.round(100 * tooLow)} % too low or ${Math.round(100 * tooHigh)} % too high`;
  return usesRealSites(bed) ? `assumed to be that of bed local, ${range}` : range;
}

/**
 * The known measurement error of each test bed (the simulator, local processes or containers),
 * compared with real packets. The figures are the extremes of the accuracy benchmark
 * (docs/internals/measurements.md), and a test keeps the two in step.
 */
import { isSimulated, usesRealSites } from "../../harness/record/beds.ts";

/** The largest underestimate and overestimate, as fractions of the true value. */
export interface BedError {
  readonly tooLow: number;
  readonly tooHigh: number;
}

const SIMULATED: BedError = { tooLow: 0.22, tooHigh: 0.15 };
/**
 * Measured in bed `local`. Containers delay their links in the same way. The user's own sites have
 * no measured error, and get this one as a margin.
 */
const REAL: BedError = { tooLow: 0.19, tooHigh: 0.33 };

export function errorOfBed(bed: string): BedError {
  return isSimulated(bed) ? SIMULATED : REAL;
}

export function describeError(bed: string): string {
  const { tooLow, tooHigh } = errorOfBed(bed);
  const range = `up to ${Math.round(100 * tooLow)} % too low or ${Math.round(100 * tooHigh)} % too high`;
  return usesRealSites(bed) ? `assumed to be that of bed local, ${range}` : range;
}

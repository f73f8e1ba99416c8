/**
 * The known measurement error of each test bed (the simulator, local processes or containers),
 * compared with real packets. The figures are the extremes of the accuracy benchmark
 * (docs/internals/measurements.md), and a test keeps the two in step.
 */
import { isSimulated } from "../../harness/record/beds.ts";

/** The largest underestimate and overestimate, as fractions of the true value. */
export interface BedError {
  readonly tooLow: number;
  readonly tooHigh: number;
}

const SIMULATED: BedError = { tooLow: 0.22, tooHigh: 0.15 };
/** Measured in bed `local`. The other real beds delay their links in the same way. */
const REAL: BedError = { tooLow: 0.19, tooHigh: 0.33 };

export function errorOfBed(bed: string): BedError {
  return isSimulated(bed) ? SIMULATED : REAL;
}

export function describeError(bed: string): string {
  const { tooLow, tooHigh } = errorOfBed(bed);
  return `up to ${Math.round(100 * tooLow)} % too low or ${Math.round(100 * tooHigh)} % too high`;
}

/**
 * How far each bed's figures were from those on real packets. They are the extremes of the accuracy
 * benchmark (docs/internals/measurements/replication.md), and a test compares the two.
 */
import { isSimulated } from "../../harness/record/beds.ts";

/** Shares of the true value. */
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

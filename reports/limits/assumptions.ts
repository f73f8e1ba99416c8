/**
 * Lists the inputs that a `faultline limits` answer depends on, for the terminal and the HTML
 * report. It adds the known error of the test bed to those that the sweep stored.
 */
import { describeError } from "./bed-error.ts";
import type { Assumption, Sweep } from "./sweep.ts";

/** Releases that stored no assumptions had no flags for these. */
const FIXED_IN_OLDER_SWEEPS: readonly Assumption[] = [
  { name: "write size", value: "100 bytes", flag: "--value-bytes", isDefault: true },
  { name: "flush", value: "the bed's own disk", flag: "--flush", isDefault: true },
];

export function assumptionsOf(sweep: Sweep): Assumption[] {
  const { assumptions = FIXED_IN_OLDER_SWEEPS, bed } = sweep;
  const error = { name: `error of bed ${bed}`, value: describeError(sweep), isDefault: false };
  return [...assumptions, error];
}

export function describeAssumption({ value, flag, isDefault }: Assumption): string {
  return isDefault ? `${value} (default${flag === undefined ? "" : `; ${flag}`})` : value;
}

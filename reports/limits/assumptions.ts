/**
 * Lists the inputs that a `faultline limits` answer depends on, for the terminal and the HTML
 * report.
 */
import type { Assumption, Sweep } from "./sweep.ts";

/** Defaults that the answer itself shows, or that seldom change it. */
const UNLISTED = ["", "--request", "--objective", "--data-size", "--failure-timeout", "--boot-ms"];
const OF_THE_PAIR = ["--base-latency", "--data-size", "--failure-timeout", "--boot-ms"];

export function assumptionsOf({ assumptions, levels }: Sweep): Assumption[] {
  // A question about a recovery site alone starts no pair.
  return assumptions.filter(({ flag = "" }) => levels.length > 0 || !OF_THE_PAIR.includes(flag));
}

export function isAssumed({ assumptions }: Sweep, flag: string): boolean {
  return assumptions.some((assumption) => assumption.flag === flag && assumption.isDefault);
}

/** One paragraph. The user knows what they typed, so it has only defaults. */
export function describeDefaults(sweep: Sweep): string {
  const listed = assumptionsOf(sweep)
    .filter(({ isDefault, flag = "" }) => isDefault && !UNLISTED.includes(flag))
    .filter(({ flag }) => flag !== "--base-latency" || sweep.basis?.source !== "measured")
    .filter(({ flag }) => flag !== "--flush" || sweep.basis?.stated === undefined)
    .map(({ flag, name, value }) =>
      flag === "--base-latency" ? `${name}: ${value} (${flag})` : `${name}: ${value}`,
    );
  return listed.length === 0 ? "" : `Assumed ${listed.join("; ")}.`;
}

export function describeAssumption({ value, flag, isDefault }: Assumption): string {
  return isDefault ? `${value} (default${flag === undefined ? "" : `; ${flag}`})` : value;
}

/**
 * Lists the inputs that a `faultline limits` answer depends on, for the terminal and the HTML
 * report.
 */
import type { Assumption, Sweep } from "./sweep.ts";

/** The defaults that most often change an answer, in that order. */
const DECISIVE = [
  "--guest",
  "--base-latency",
  "--flush",
  "--value-bytes",
  "--route-factor",
  "--bandwidth",
  "--loss",
  "--jitter",
  "--rate",
];

const OF_THE_PAIR = ["--base-latency", "--data-size", "--failure-timeout", "--boot-ms"];

export function assumptionsOf({ assumptions, levels }: Sweep): Assumption[] {
  // A question about a recovery site alone starts no pair.
  return assumptions.filter(({ flag = "" }) => levels.length > 0 || !OF_THE_PAIR.includes(flag));
}

/** One paragraph. The user knows what they typed, so it has only defaults. */
export function describeDefaults(sweep: Sweep, most = Infinity): string {
  const defaults = assumptionsOf(sweep).filter(({ isDefault }) => isDefault);
  const listed = DECISIVE.flatMap((flag) =>
    defaults.filter((assumption) => assumption.flag === flag),
  )
    .filter(({ flag }) => flag !== "--base-latency" || sweep.basis?.source !== "measured")
    .filter(({ flag }) => flag !== "--flush" || sweep.basis?.stated === undefined)
    .map(({ flag, name, value }) =>
      flag === "--base-latency" ? `${name}: ${value} (${flag})` : `${name}: ${value}`,
    );
  return listed.length === 0 ? "" : `Assumed ${listed.slice(0, most).join("; ")}.`;
}

export function describeAssumption({ value, flag, isDefault }: Assumption): string {
  return isDefault ? `${value} (default${flag === undefined ? "" : `; ${flag}`})` : value;
}

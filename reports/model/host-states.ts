/**
 * The colour and name of each host state, in reports, in `status` and in the web console.
 * `HOST_STATES` in reports/trace/columns.ts gives their meanings: `duplex` is redundant, and
 * `simplex` is standalone.
 */
import { type HostState, isState, stateName } from "../trace/columns.ts";

const COLOURS: Readonly<Record<string, readonly HostState[]>> = {
  green: ["duplex", "pre-elected", "standby", "peer", "member", "healthy"],
  amber: ["simplex", "unprotected", "fenced"],
  teal: ["redirect", "running"],
  blue: ["joining", "resync-source", "resync-target", "primary"],
  purple: ["stopped", "split-brain"],
  red: ["paused", "dead"],
};

/** A state that only an outside system reports keeps its own name. */
export function stateView(state: string): { readonly label: string; readonly colour: string } {
  const found = Object.entries(COLOURS).find(([, all]) => isState(state) && all.includes(state));
  return { label: stateName(state), colour: `var(--${found?.[0] ?? "grey"})` };
}

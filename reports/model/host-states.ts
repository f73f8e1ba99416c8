/**
 * The colour and name of each host state, in reports, in `status` and in the web console.
 * `HOST_STATES` in reports/trace/columns.ts gives their meanings: `duplex` is redundant, and
 * `simplex` is standalone.
 */
import { type HostState, isState, stateName } from "../trace/columns.ts";
import { groupBy } from "./lists.ts";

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

/** Gives each state of a timeline its own shade. The longest of a colour keeps the pure one. */
export function distinctViews(
  spans: readonly { readonly state: string; readonly from: number; readonly to: number }[],
): ReadonlyMap<string, ReturnType<typeof stateView>> {
  const longestFirst = spans.toSorted(
    (left, right) => right.to - right.from - (left.to - left.from),
  );
  const states = [...new Set(longestFirst.map(({ state }) => state))];
  const families = groupBy(states, (state) => stateView(state).colour);
  return new Map(
    [...families].flatMap(([pure, family]) =>
      family.map((state, rank) => {
        const share = Math.round((100 * rank) / family.length);
        const colour = rank === 0 ? pure : `color-mix(in srgb, ${pure}, var(--text) ${share}%)`;
        return [state, { label: stateName(state), colour }] as const;
      }),
    ),
  );
}

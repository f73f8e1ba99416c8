/**
 * The colour and name of each host state, in reports, in `status` and in the web console.
 * `HOST_STATES` in reports/trace/columns.ts gives their meanings: `duplex` is redundant, and
 * `simplex` is standalone.
 */
import { type HostState, isState, stateName } from "../trace/columns.ts";
import { groupBy } from "./lists.ts";

const COLOURS: Readonly<Record<string, readonly HostState[]>> = {
  green: ["duplex", "standby", "peer", "member", "healthy"],
  amber: ["simplex", "pre-elected", "unprotected", "fenced"],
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

/** A shade for each state of a timeline, by its label. The longest of a colour keeps it pure. */
export function distinctViews(
  spans: readonly { readonly state: string; readonly from: number; readonly to: number }[],
): ReadonlyMap<string, ReturnType<typeof stateView>> {
  const longestFirst = spans.toSorted(
    (left, right) => right.to - right.from - (left.to - left.from),
  );
  const states = [...new Map(longestFirst.map(({ state }) => [stateName(state), state])).values()];
  const families = groupBy(states, (state) => stateView(state).colour);
  return new Map(
    [...families].flatMap(([pure, family]) =>
      family.map((state, rank) => {
        const share = Math.round((100 * rank) / family.length);
        const colour = rank === 0 ? pure : `color-mix(in srgb, ${pure}, var(--text) ${share}%)`;
        return [stateName(state), { label: stateName(state), colour }] as const;
      }),
    ),
  );
}

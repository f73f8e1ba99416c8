/**
 * Searches for an order of one key's operations that respects real time and the model. This is Wing
 * and Gong's algorithm with Lowe's memoization, on a linked list and without recursion. Only writes
 * branch: a read that matches the state is placed at once. A write whose value was never observed
 * goes just before the next overwrite, or at once if the state is already unseen. The search ends
 * when all required steps are placed, since the remaining writes fit in any order.
 *
 * A step is one operation (step.ts). To place a step is to append it to the candidate order. An
 * unseen state is one that no operation observed.
 */
import { Memory } from "./memory.ts";
import type { Model } from "./models.ts";
import { NOWHERE, type Step } from "./step.ts";
import { Timeline } from "./timeline.ts";

export type SearchResult =
  | { readonly kind: "linearizable" }
  /** `blocked`: the operation whose end no order got past, in the attempt that got furthest. */
  | { readonly kind: "violation"; readonly blocked: Step | null }
  | { readonly kind: "gave-up"; readonly why: "asked" | "memory" };

/** `mayContinue` is called at every new configuration. */
export function search(model: Model, mayContinue: () => boolean): SearchResult {
  const timeline = new Timeline(model);
  if (timeline.requiredLeft() === 0) return { kind: "linearizable" };
  const memory = new Memory();
  /** By depth: steps placed, the state then, and where in `choices` its candidates are. */
  const placed: number[] = [];
  const states: number[] = [];
  const tried: number[] = [];
  /** Candidates of all depths, the deepest last. */
  const choices: number[] = [];
  let furthest = -1;
  let blocked: Step | null = null;

  const enter = (state: number): "done" | "full" | "going" => {
    timeline.settle(state);
    if (timeline.requiredLeft() === 0) return "done";
    if (timeline.placedCount() > furthest) {
      furthest = timeline.placedCount();
      blocked = timeline.firstToEnd();
    }
    const { base, used } = timeline;
    const visit = memory.visit(base, timeline.describe(state), used);
    if (visit === "full") return "full";
    if (visit === "known") return "going";
    placed.push(timeline.placedCount());
    states.push(state);
    tried.push(choices.length);
    timeline.addCandidates(choices);
    return "going";
  };

  if (enter(model.initial) === "done") return { kind: "linearizable" };
  for (let depth = placed.length - 1; depth >= 0; depth = placed.length - 1) {
    timeline.undo(placed[depth] ?? 0);
    const state = states[depth] ?? 0;
    if (choices.length === (tried[depth] ?? 0)) {
      placed.pop();
      states.pop();
      tried.pop();
      continue;
    }
    const index = choices.pop() ?? 0;
    const next = timeline.place(index, state);
    if (next === NOWHERE || model.isDeadEnd(state, next)) continue;
    if (!mayContinue()) return { kind: "gave-up", why: "asked" };
    const entered = enter(next);
    if (entered === "done") return { kind: "linearizable" };
    if (entered === "full") return { kind: "gave-up", why: "memory" };
  }
  return { kind: "violation", blocked };
}

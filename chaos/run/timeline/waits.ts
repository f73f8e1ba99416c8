/** The triggers that a step can wait for, evaluated on the hosts' events. */

import { isAnnouncement } from "../../../harness/check/events.ts";
import type { Micros, RunEvent } from "../../../harness/record/types.ts";
import type { Rig } from "../../../harness/rig/rig.ts";
import { systemOf } from "../../../harness/systems/registry.ts";
import type { Plan } from "../../plan/plan.ts";
import type { PlanStep } from "../../plan/steps.ts";
import { isServed } from "./converge.ts";

type When = NonNullable<PlanStep["when"]>;

export interface WaitContext {
  readonly rig: Rig;
  readonly topology: Plan["topology"];
  /** Time of the previous step or the end of the baseline. Earlier events do not count. */
  readonly since: Micros;
  /** Number of the step before; 0: none. */
  readonly stepBefore: number;
  isInjected(step: number): boolean;
  isHealed(step: number): boolean;
}

/** The condition is polled, and is true once the step may be taken. */
export function createCondition(when: When, context: WaitContext): () => boolean {
  const { rig, topology, since, stepBefore } = context;
  const saw = (matches: (event: RunEvent) => boolean): (() => boolean) =>
    watchEvents(rig, (event) => event.at >= since && matches(event));
  const step = when.step ?? stepBefore;
  // oxlint-disable-next-line typescript/switch-exhaustiveness-check -- the system has the others
  switch (when.after) {
    case "calm":
      return () => true;
    case "injected":
      return () => context.isInjected(step);
    case "healed":
      return () => context.isHealed(step);
    case "answered":
      return saw((event) => event.what === "operator" && event.state === "done");
    case "takeover":
      return saw((event) => isAnnouncement(event) || event.what === "promoted");
    case "service":
      return () => isServed(rig);
    case "redundant":
      return () => rig.isRedundant();
    case "recovered": {
      const healedAt = rig.now();
      return () => rig.isRedundant() && (rig.hasRepliedSince?.(healedAt) ?? true);
    }
    case "host-dead":
      return () => rig.hosts().some(({ alive }) => !alive);
    default: {
      const trigger = systemOf(topology).states?.triggers[when.after];
      return (
        trigger?.({ rig, spec: topology, atPercent: when.atPercent ?? 0, saw }) ?? (() => false)
      );
    }
  }
}

/** The system must reach this state, so a timeout is its failure and not the plan's. */
export function isRequired({ after }: When): boolean {
  return ["service", "redundant", "recovered", "duplex", "pre-elected"].includes(after);
}

/** Looks at each event once. */
function watchEvents(rig: Rig, matches: (event: RunEvent) => boolean): () => boolean {
  let looked = 0;
  let isSeen = false;
  return () => {
    const events = rig.events();
    for (; !isSeen && looked < events.length; looked += 1) {
      const event = events[looked];
      if (event !== undefined && matches(event)) isSeen = true;
    }
    return isSeen;
  };
}

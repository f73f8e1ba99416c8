/** The triggers that a step can wait for, evaluated on the hosts' events. */

import type { EventStates } from "../../../harness/record/events.ts";
import type { Micros, RunEvent } from "../../../harness/record/types.ts";
import type { Rig } from "../../../harness/rig/rig.ts";
import { unreachable } from "../../../harness/support/errors.ts";
import { isPreElected } from "../../../harness/systems/pair/pair-state.ts";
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

/** True once the step may go on; asked again and again, in the order of time. */
export function createCondition(when: When, context: WaitContext): () => boolean {
  const { rig, topology, since, stepBefore } = context;
  const saw = (matches: (event: RunEvent) => boolean): (() => boolean) =>
    createSighting(rig, (event) => event.at >= since && matches(event));
  const step = when.step ?? stepBefore;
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
      return saw((event) => isSaid(event, "vm", "announced") || event.what === "promoted");
    case "service":
      return () => isServed(rig);
    case "duplex": {
      // Damage from earlier steps may persist, and that of the last step may be undetected.
      const wasWhole = rig.isRedundant();
      const isLost = saw(isLossOfDuplex);
      return () => (!wasWhole || isLost()) && rig.isRedundant();
    }
    case "redundant":
      return () => rig.isRedundant();
    case "recovered": {
      const healedAt = rig.now();
      return () => rig.isRedundant() && (rig.hasRepliedSince?.(healedAt) ?? true);
    }
    case "pre-elected":
      return () => isPreElected(rig.hosts());
    case "resync": {
      const least = when.atPercent ?? 0;
      return saw((event) => isCopying(event, least));
    }
    case "joining": {
      // Until the pair is armed, only one host may go standalone. A fault then would not test the
      // join.
      const isJoining = saw((event) => isSaid(event, "lockstep", "joining"));
      const isArmed = (): boolean =>
        topology.quorum === "none" || rig.hosts().every(({ right }) => right === "open");
      return () => isJoining() && isArmed();
    }
    case "host-dead":
      return () => rig.hosts().some(({ alive }) => !alive);
    case "stopped":
    case "split-brain":
      // A host refuses the command until it has detected the condition itself.
      return () => {
        const living = rig.hosts().filter(({ alive }) => alive);
        return living.length > 0 && living.every(({ derived }) => derived === when.after);
      };
    default:
      return unreachable(when.after);
  }
}

/** The system must reach this state, so a timeout is its failure and not the plan's. */
export function isRequired({ after }: When): boolean {
  return ["service", "redundant", "recovered", "duplex", "pre-elected"].includes(after);
}

/** Looks at each event once. */
function createSighting(rig: Rig, matches: (event: RunEvent) => boolean): () => boolean {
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

function isOfHost({ source }: RunEvent): boolean {
  return source.startsWith("host ");
}

function isSaid<Name extends keyof EventStates>(
  event: RunEvent,
  what: Name,
  state: EventStates[Name],
): boolean {
  return isOfHost(event) && event.what === what && event.state === state;
}

function isLossOfDuplex(event: RunEvent): boolean {
  if (event.what === "dr-lag") return event.link !== "streaming";
  if (event.what === "dr-role") return true;
  if (event.source === "harness") return event.what === "exit";
  return isOfHost(event) && event.what === "state" && event.derived !== "duplex";
}

function isCopying(event: RunEvent, leastPercent: number): boolean {
  if (!isOfHost(event) || event.what !== "resync") return false;
  const { state, percent } = event;
  if (state !== "started" && state !== "progress") return false;
  return typeof percent === "number" && percent >= leastPercent;
}

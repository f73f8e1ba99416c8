/**
 * Building blocks for random faults on servers such as etcd: seeded choices of a target and of a
 * duration relative to the failover time. `system-faults.ts` and `system-rounds.ts` combine them.
 */

import type { Topology } from "../../harness/rig/rig.ts";
import type { PlanDraws } from "../../harness/workload/random/plan-draws.ts";

export interface RandomFault {
  readonly fault: string;
  readonly forMs: number;
  readonly when?: { readonly after: string; readonly plusMs: number; readonly withinMs?: number };
  readonly [field: string]: unknown;
}

export interface FaultChoices {
  readonly draws: PlanDraws;
  readonly topology: Topology;
  /** A fault that lasts this long is noticed, and another node takes over. */
  readonly failoverMs: number;
  /** False if no node is the primary. */
  readonly hasPrimary: boolean;
}

export type DrawFault = (choices: FaultChoices) => RandomFault;

/** A share of the failover time, between two percentages. */
export function shareOf({ draws, failoverMs }: FaultChoices, from: number, to: number): number {
  return Math.max(1, Math.round((failoverMs * draws.between(10 * from, 10 * to)) / 1_000));
}

export const brief = (choices: FaultChoices): number => shareOf(choices, 2, 15);
export const long = (choices: FaultChoices): number => shareOf(choices, 100, 125);

/**
 * A duration that outlasts a failover 30 % of the time, and is otherwise 15 to 80 % of one. Some
 * faults therefore end at about the time that the system detects them.
 */
export function span(choices: FaultChoices): number {
  return choices.draws.chance(300) ? long(choices) : shareOf(choices, 15, 80);
}

export function oneOf({ draws }: FaultChoices, names: readonly string[]): string {
  return names[draws.between(0, Math.max(0, names.length - 1))] ?? "";
}

export function primary(choices: FaultChoices): string {
  return choices.hasPrimary ? "active" : oneOf(choices, choices.topology.hosts);
}

/**
 * Picks the primary or a host by name. Unlike the target `random`, a name means the same host after
 * other steps are removed to shrink a failing plan.
 */
export function host(choices: FaultChoices): string {
  return choices.draws.chance(600) ? primary(choices) : oneOf(choices, choices.topology.hosts);
}

/** A fault on one host, with no other field. */
export function onHost(fault: string): DrawFault {
  return (choices) => ({ fault, on: host(choices), forMs: span(choices) });
}

/** @param sign negative sets the clock back */
export function jumpClock(choices: FaultChoices, sign = choices.draws.pick([-1, 1])): RandomFault {
  return { ...onHost("jump-clock")(choices), byMs: sign * shareOf(choices, 300, 3_000) };
}

export const cutPower: DrawFault = (choices) => ({
  fault: "cut-power",
  first: oneOf(choices, choices.topology.hosts),
  during: "unfinished-write",
  forMs: brief(choices),
  secondAfterMs: brief(choices),
});

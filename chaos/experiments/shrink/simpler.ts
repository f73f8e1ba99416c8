/**
 * Proposes simpler variants of a plan (a run's exact steps, cluster and load), one change at a
 * time. shrink-plan.ts runs them and keeps those that still fail. A `place` is a step's zero-based
 * index, and `calm` is the baseline phase before the first fault.
 */
import { VALUE_BYTES } from "../../../harness/workload/builtin/generator.ts";
import { VOLUME_BLOCKS } from "../../plan/choices.ts";
import { completePlan, type Plan } from "../../plan/plan.ts";
import type { PlanStep } from "../../plan/steps.ts";

/** Milliseconds below which a time is not shortened, because that would only cost runs. */
const SHORT_MS = 10;
const CALM_SHORT_MS = 50;

type Fields = Readonly<Record<string, unknown>>;

/** Keeps the steps at these indices. References between steps are renumbered or dropped. */
export function keepSteps(plan: Plan, places: readonly number[]): Plan {
  const newNumber = (number: number): number | null => {
    const place = places.indexOf(number - 1);
    return place < 0 ? null : place + 1;
  };
  const steps = places.flatMap((place, index) => {
    const step = plan.steps[place];
    if (step === undefined) return [];
    // A snapshot taken before a removed step moves to the next remaining step.
    const imageOf = (number: number): number | "calm" => {
      const next = places.findIndex((one) => one >= number - 1);
      return next < 0 || next >= index ? "calm" : next + 1;
    };
    return [renumber(step, newNumber, imageOf)];
  });
  const { mustNotBoot, inResync, inJoin, ...expect } = plan.expect;
  const kept = Object.entries({ mustNotBoot, inResync, inJoin }).flatMap(([name, numbers = []]) => {
    const left = numbers.map(newNumber).filter((number) => number !== null);
    return left.length === 0 ? [] : [[name, left] as const];
  });
  return completePlan({ ...plan, steps, expect: { ...expect, ...Object.fromEntries(kept) } });
}

function renumber(
  step: PlanStep,
  newNumber: (number: number) => number | null,
  imageOf: (number: number) => number | "calm",
): Fields {
  const fields: Fields = { ...step };
  const image = typeof fields["image"] === "number" ? { image: imageOf(fields["image"]) } : {};
  if (step.when?.step === undefined) return { ...fields, ...image };
  const { step: named, ...when } = step.when;
  const number = newNumber(named);
  return { ...fields, ...image, when: number === null ? when : { ...when, step: number } };
}

/** @param takenAtMs when the step last ran, after the baseline; null if it did not */
export function simplerSteps(step: PlanStep, takenAtMs: number | null): readonly Fields[] {
  const fields: Fields = { ...step };
  const { when } = step;
  const found: Fields[] = [];
  const change = (changed: Fields): number => found.push({ ...fields, ...changed });
  if (when !== null && takenAtMs !== null) change({ when: null, atMs: takenAtMs });
  if (when !== null && when.plusMs > 0) change({ when: { ...when, plusMs: 0 } });
  if (typeof fields["intoWriteUs"] === "number") change({ intoWriteUs: null });
  for (const channels of fewerChannels(fields["channels"])) change({ channels });
  if (typeof fields["way"] === "string" && fields["way"] !== "both") change({ way: "both" });
  for (const name of ["jitterMs", "rateKBps"]) if (isAbove(fields[name], 0)) change({ [name]: 0 });
  if (isAbove(fields["secondAfterMs"], 0)) change({ secondAfterMs: 0 });
  if (isAbove(fields["forMs"], SHORT_MS)) change({ forMs: Math.floor(fields["forMs"] / 2) });
  return found;
}

function fewerChannels(channels: unknown): readonly (readonly unknown[])[] {
  if (!Array.isArray(channels)) return [];
  const list: readonly unknown[] = channels;
  if (list.length > 1) return list.map((_, left) => list.filter((__, place) => place !== left));
  return list[0] === "alink" ? [["alink0"], ["alink1"]] : [];
}

export function withStep(plan: Plan, place: number, step: Fields): Plan {
  return completePlan({ ...plan, steps: plan.steps.map((old, at) => (at === place ? step : old)) });
}

/** A smaller cluster, which is easier to follow. */
export function simplerTopologies(plan: Plan): readonly Plan[] {
  const { topology, workload } = plan;
  const { spec } = workload;
  const found: unknown[] = [];
  const change = (changed: Partial<Plan["topology"]>, load: Partial<typeof spec> = {}): number =>
    found.push({
      ...plan,
      topology: { ...topology, ...changed },
      workload: { ...workload, spec: { ...spec, ...load } },
    });
  if (topology.linkDelayMs > 0) change({ linkDelayMs: 0 });
  if (topology.stallMs > 0) change({ stallMs: 0 });
  if (topology.volumeBlocks !== VOLUME_BLOCKS) change({ volumeBlocks: VOLUME_BLOCKS });
  if (topology.release === "compared") change({ release: "received" });
  // A placed quorum service needs both sites, and a site for each service.
  const isPlaced = topology.quorumSite !== undefined;
  if (topology.switches === "two" && !isPlaced) change({ switches: "one" }, { sites: ["a"] });
  if (topology.quorum === "two" && !isPlaced) change({ quorum: "one" });
  if (topology.confirmAfterRestart) change({ confirmAfterRestart: false });
  return found.map(completePlan);
}

export function simplerLoads(plan: Plan): readonly Plan[] {
  const { clients, idleClients = 0, valueBytes } = plan.workload.spec;
  return [
    ...(clients <= 1 ? [] : [withLoad(plan, { clients: Math.floor(clients / 2) })]),
    ...(idleClients === 0 ? [] : [withLoad(plan, { idleClients: Math.floor(idleClients / 2) })]),
    ...(valueBytes <= VALUE_BYTES ? [] : [withLoad(plan, { valueBytes: VALUE_BYTES })]),
  ];
}

/** Variants with less time between the steps that have an `atMs`, and before the first one. */
export function shorterTimes(plan: Plan): readonly Plan[] {
  const { calmMs } = plan.workload.spec;
  const gaps = plan.steps.flatMap(({ atMs }, place) => {
    if (atMs === null) return [];
    const before = plan.steps.slice(0, place).findLast((step) => step.atMs !== null)?.atMs ?? 0;
    return atMs > before ? [{ place, gap: atMs - before }] : [];
  });
  const pulled = gaps.flatMap(({ place, gap }) =>
    gap < SHORT_MS ? [] : [pull(plan, place, gap), pull(plan, place, Math.ceil(gap / 2))],
  );
  const isLong = calmMs >= 2 * CALM_SHORT_MS;
  return [...pulled, ...(isLong ? [withLoad(plan, { calmMs: Math.floor(calmMs / 2) })] : [])];
}

/** Moves this step and all later ones earlier. */
function pull(plan: Plan, from: number, byMs: number): Plan {
  const steps = plan.steps.map((step, place) =>
    place < from || step.atMs === null ? step : { ...step, atMs: Math.max(0, step.atMs - byMs) },
  );
  return completePlan({ ...plan, steps });
}

function withLoad(plan: Plan, load: Partial<Plan["workload"]["spec"]>): Plan {
  const { workload } = plan;
  return completePlan({ ...plan, workload: { ...workload, spec: { ...workload.spec, ...load } } });
}

function isAbove(value: unknown, least: number): value is number {
  return typeof value === "number" && value > least;
}

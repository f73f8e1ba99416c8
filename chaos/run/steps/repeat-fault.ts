/**
 * Injects a run's last fault once more after its load has stopped. The clients can then see what a
 * fault alone adds to the application's data, such as a row for each start.
 *
 * The run has collected its evidence by then, and its record takes none of what follows.
 */
import { eventsAfter } from "../../../harness/record/event-fold.ts";
import { eventsNamed } from "../../../harness/record/events.ts";
import type { RunEvent } from "../../../harness/record/types.ts";
import type { Rig } from "../../../harness/rig/rig.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { damagesData, faultOf } from "../../faults/registry.ts";
import type { Plan } from "../../plan/plan.ts";
import { isFaultStep, nameOfStep, type PlanStep } from "../../plan/steps.ts";
import { isServed } from "./converge.ts";
import { awaitApplication, awaitMembers, writeBack } from "./guest-up.ts";
import { type Injection, Injections } from "./injections.ts";
import type { TimelineRun } from "./run-steps.ts";
import { patienceUs, redundantWithinMs, unnoticedUs } from "./spans.ts";

/** The commands that move a VM, and may be given again. */
const MOVES = ["switch-over", "migrate"];
/** What the harness reports of the run itself after its read-back. */
const CLOSING_EVENTS = ["capacity", "cut-short", "handed-over", "teardown"];

/** Call it as the repetition begins. Returns the source of the events that the record takes. */
export function closeEvents(rig: Rig): () => readonly RunEvent[] {
  const closedAt = rig.now();
  rig.report("fault-repeated", {});
  const before = [...rig.events()];
  // A service's log is read at the end, and each line has its own time.
  const isTaken = ({ what, at }: RunEvent): boolean =>
    CLOSING_EVENTS.includes(what) || (what === "log" && at < closedAt);
  return () => [...before, ...eventsAfter(rig.events(), before.at(-1)).filter(isTaken)];
}

function announcementsOf(rig: Rig): readonly RunEvent[] {
  return eventsNamed(rig.events(), "vm").filter(({ state }) => state === "announced");
}

/** The last step after which a guest or a service started, or else the last that took effect. */
function lastDisturbanceOf(rig: Rig, taken: readonly Injection[]): Injection | undefined {
  const starts = rig.runsVms ? announcementsOf(rig) : eventsNamed(rig.events(), "started");
  const startedAt = starts.at(-1)?.at ?? 0;
  const effective = taken.filter(
    ({ step, proof }) =>
      proof?.hasBitten === true && (isFaultStep(step) || MOVES.includes(step.operator)),
  );
  return effective.findLast(({ at }) => at < startedAt) ?? effective.at(-1);
}

/** A VM has moved since, so the step must follow the role that its host had. */
function retargeted({ step, active, at }: Injection, rig: Rig): PlanStep {
  const host = active.host ?? active.target;
  if (!rig.topology.hosts.includes(host)) return step;
  if (!rig.runsVms) return (step.on === "random" ? { ...step, on: host } : step) as PlanStep;
  const ranOn = announcementsOf(rig).findLast((event) => event.at < at)?.source;
  return { ...step, on: ranOn === `host ${host}` ? "active" : "standby" } as PlanStep;
}

/** Undefined if the run has no fault that can be repeated without harm to its data. */
export function stepToRepeat({ rig, plan, injections }: TimelineRun): PlanStep | undefined {
  const last = lastDisturbanceOf(rig, injections.all);
  if (last === undefined || !allowsRepetition(plan)) return undefined;
  const name = nameOfStep(last.step);
  if (damagesData(name) || faultOf(name)?.editsFiles === true) return undefined;
  // To start a service again would add the rows of a start that the run did not have.
  if (!rig.runsVms && injections.open().length > 0) return undefined;
  if ((rig.drStatus?.().active?.site ?? "primary") !== "primary") return undefined;
  return retargeted(last, rig);
}

function allowsRepetition({ checks, converge }: Plan): boolean {
  return converge !== "safety-only" && !checks.includes("split-brain");
}

/** False if the system was not ready for the fault, or did not recover from it. */
export async function repeatFault(given: TimelineRun, step: PlanStep): Promise<boolean> {
  const { rig, plan, onProgress } = given;
  // The run's own list of faults becomes a part of its verdict.
  const injections = new Injections(rig, { faults: given.injections.faults });
  const run = { rig, plan, onProgress, injections };
  onProgress(`repeating ${nameOfStep(step)} without load`, true);
  if (!(await untilWhole(run))) return false;
  // Nothing that the clients have yet to read may be lost.
  await writeBack(run);
  try {
    const injection = await injections.inject(step, { seed: plan.seed });
    await injections.untilHealed();
    if (!injection.isHealed) await untilSurvived(injection, run);
    await injections.heal(injection);
    // Until then the hosts may still report their state from before the heal.
    await injections.until(rig.now() + unnoticedUs(plan.topology));
    const isBack = (): boolean => (rig.runsVms ? isServed(rig) : rig.isRedundant());
    if (!(await injections.waitFor(isBack, rig.now() + patienceUs(plan)))) return false;
    await awaitMembers(run);
    await awaitApplication(run);
    return injections.proofOf(injection).hasBitten;
  } catch (error: unknown) {
    const hasNoTarget = error instanceof HarnessError && error.code === "BAD_SCENARIO";
    if (hasNoTarget) return false;
    throw error;
  } finally {
    await injections.healAll();
  }
}

/** A host that returns as the standby starts no guest. */
async function untilWhole({ rig, plan }: TimelineRun): Promise<boolean> {
  const { hosts, services } = rig.topology;
  const down = rig.runsVms ? [...services, ...hosts].filter((name) => !rig.alive(name)) : [];
  for (const name of down) await rig.start(name);
  const withinUs = rig.runsVms ? 1_000 * redundantWithinMs(plan.topology) : 0;
  return rig.waitFor(() => rig.isRedundant(), rig.now() + withinUs + patienceUs(plan));
}

/** A fault without a duration lasts until the system has got over it. */
async function untilSurvived({ active, at }: Injection, run: TimelineRun): Promise<void> {
  const { rig, plan, injections } = run;
  const deadline = at + patienceUs(plan);
  await injections.waitFor(() => active.isSettled?.() ?? true, deadline);
  await injections.until(at + unnoticedUs(plan.topology));
  if (rig.runsVms && plan.budget === "inside")
    await injections.waitFor(() => isServed(rig), deadline);
}

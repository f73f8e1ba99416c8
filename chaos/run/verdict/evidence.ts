/**
 * Extracts the checkers' input (`Evidence`) from a run's plan, history and events. It uses only the
 * record, so any stored run can be checked again. An audit is a comparison of the replicas' data.
 */

import { AUDIT, type AuditFigures, auditOf } from "../../../harness/check/disk/audit-event.ts";
import { acceleratorIn } from "../../../harness/check/native/accelerator.ts";
import { numberField, textField } from "../../../harness/check/shared/events.ts";
import type { TimedStep } from "../../../harness/check/timeline/record.ts";
import { eventsNamed, type StoredEvent } from "../../../harness/record/events.ts";
import type { HistoryLine, Micros, RunEvent } from "../../../harness/record/types.ts";
import type { StoredFindings } from "../../../harness/record/upgrade/stored-findings.ts";
import type { ProcessExit, SiteName } from "../../../harness/rig/rig.ts";
import type { Proof } from "../../faults/fault.ts";
import { faultOf } from "../../faults/registry.ts";
import type { Plan } from "../../plan/plan.ts";
import { isFaultStep, nameOfStep } from "../../plan/steps.ts";
import type { InjectedFault } from "../steps/injections.ts";
import type { MissedStep } from "../steps/run-steps.ts";
import type { Setup } from "./setup.ts";

/** After this event the user controls the cluster, and nothing counts for the run. */
export const HANDED_OVER = "handed-over";

const FAULT_PHASE_ENDS = ["converged", "not-converged", "not-redundant"];

export interface Seen {
  readonly lines: readonly HistoryLine[];
  readonly events: readonly RunEvent[];
}

/** All that a run's folder stores for the judge. */
export interface Recorded extends Seen {
  readonly plan: Plan;
  readonly setup: Setup;
  /** Set if the history lacks the evidence for the data checks of its request file. */
  readonly storedFindings?: StoredFindings | undefined;
}

export interface TakenStep extends InjectedFault, TimedStep {
  /** The host or other part that its target names. */
  readonly on: string;
  readonly takenSite: SiteName | null;
}

export interface Evidence extends Recorded {
  /** Set if this is one VM's part of a run with several. */
  readonly vm?: string;
  /** Set together with `vm`. */
  readonly eventsOfAllVms?: readonly RunEvent[];
  /** The run was interrupted or broken, so only safety checks apply. */
  readonly isUnfinished: boolean;
  /** The injections and heals. */
  readonly faultEvents: readonly RunEvent[];
  readonly exits: readonly ProcessExit[];
  readonly injected: readonly TakenStep[];
  /** Null: every step was taken, or none. */
  readonly missed: MissedStep | null;
  /** Null: not before the deadline. */
  readonly convergedAt: Micros | null;
  /**
   * The run ended without recovery from a round that the system does not promise to survive. Such
   * a round has a step with `budget: "outside"` since the system last recovered.
   */
  readonly isBeyondPromises: boolean;
  /** End of the measurement. The audit pauses the hosts after it. */
  readonly watchedTo: Micros | null;
  /** At the end of the fault phase. Null: the run did not get there. */
  readonly audit: AuditFigures | null;
  /**
   * The audit after healing and read-back. Null if the record has none. An external
   * server has both audits at that point, and its second is the check `catch-up`.
   */
  readonly auditAtEnd: AuditFigures | null;
}

/** @throws HarnessError BAD_RECORD for an event without the fields it must have */
export function evidenceOf(recorded: Recorded, isUnfinished = false): Evidence {
  const { plan, setup, lines, events: reported, storedFindings } = recorded;
  const end = reported.findIndex(
    ({ source, what }) => source === "harness" && what === HANDED_OVER,
  );
  const events = end === -1 ? reported : reported.slice(0, end);
  const own = events.filter(({ source }) => source === "harness");
  const [audit, auditAtEnd] = own.filter(({ what }) => what === AUDIT);
  const converged = own.find(({ what }) => what === "converged");
  const injected = injectedIn(plan, own).map((one) => takenStepOf(one, setup));
  const missed = missedIn(plan, own);
  const roundStart = injected.findLastIndex(({ step }) => step.when?.after === "recovered");
  const round = injected.slice(Math.max(0, roundStart));
  return {
    plan,
    // The hosts decide this after the plan. KVM's times are real, and excuse nothing.
    setup: acceleratorIn(events) === "kvm" ? { ...setup, isEmulated: false } : setup,
    storedFindings,
    isUnfinished,
    lines,
    events,
    faultEvents: own.filter(({ what }) => what === "fault"),
    exits: exitsOf(events),
    injected,
    missed,
    isBeyondPromises:
      (missed !== null || converged === undefined) &&
      round.some(({ step }) => "budget" in step && step.budget === "outside"),
    convergedAt: converged === undefined ? null : numberField(converged, "convergedAtUs"),
    watchedTo: own.find(({ what }) => FAULT_PHASE_ENDS.includes(what))?.at ?? null,
    audit: audit === undefined ? null : auditOf(audit),
    auditAtEnd: auditAtEnd === undefined ? null : auditOf(auditAtEnd),
  };
}

/**
 * Whether the plan allows a split brain, as it does by selecting the check `split-brain`. The other
 * checks then run on each side separately.
 */
export function isSplitExpected({ checks, swarm, topology }: Plan): boolean {
  return checks.includes("split-brain") || (swarm && topology.peerLoss === "continue");
}

/** Processes that ended, in the order of their ends. */
function exitsOf(events: readonly RunEvent[]): readonly ProcessExit[] {
  return eventsNamed(events, "exit")
    .filter(({ source }) => source === "harness")
    .map((event) => ({
      process: textField(event, "process"),
      status: typeof event.status === "number" ? event.status : null,
      signal: typeof event.signal === "string" ? event.signal : null,
      expected: event.expected === true,
    }));
}

function injectedIn(plan: Plan, events: readonly RunEvent[]): readonly InjectedFault[] {
  const proofs = eventsNamed(events, "proof");
  return eventsNamed(events, "fault")
    .filter(({ state }) => state === "injected")
    .flatMap((event): readonly InjectedFault[] => {
      const step = plan.steps[numberField(event, "step") - 1];
      const fault = textField(event, "fault");
      const target = textField(event, "target");
      const at = numberField(event, "atInjectUs");
      const proof = proofs.find(
        (one) =>
          one.fault === fault &&
          one.target === target &&
          one.atInjectUs === at &&
          (one.step ?? event.step) === event.step,
      );
      return step === undefined ? [] : [{ step, target, at, proof: proofOf(proof) }];
    });
}

function takenStepOf(injected: InjectedFault, { topology, hostsVms }: Setup): TakenStep {
  const { step, target } = injected;
  const name = nameOfStep(step);
  // A target reads like "a" or "a (alink, mgmt)".
  const [on = target] = target.split(" (");
  // A server's nodes may change sites during the start, so only a host's site is known.
  const strands = hostsVms && topology.hosts.includes(on) ? faultOf(name)?.strands : undefined;
  const takenSite = strands?.({ ...step, on }, { topology, resolve: () => on }) ?? null;
  const isIdle = isFaultStep(step) && injected.proof?.hasBitten === false;
  const isLasting = isFaultStep(step) && step.forMs === null;
  return { ...injected, name, on, isIdle, isLasting, takenSite };
}

function proofOf(event: StoredEvent<"proof"> | undefined): Proof | null {
  if (event === undefined) return null;
  const { replacedBy } = event;
  const replaced = typeof replacedBy === "number" ? { replacedBy } : {};
  return { hasBitten: event.hasBitten === true, why: textField(event, "why"), ...replaced };
}

function missedIn(plan: Plan, events: readonly RunEvent[]): MissedStep | null {
  const event = events.find(({ what }) => what === "not-reached");
  if (event === undefined) return null;
  const number = numberField(event, "step");
  const step = plan.steps[number - 1];
  return step === undefined ? null : { number, step };
}

/**
 * Checks that a plan's steps ran and took effect, and that the system converged after them. A
 * random plan (`swarm`) may skip steps, and its faults need not take effect.
 */

import type { RawResult } from "../../../harness/check/checker.ts";
import { sentAtOf } from "../../../harness/check/clients/held-slots.ts";
import { byTime } from "../../../harness/check/recovery/gaps.ts";
import type { Operation } from "../../../harness/check/shared/operations.ts";
import { counted } from "../../../harness/check/shared/wording.ts";
import { notJudged } from "../../../harness/check/verdict.ts";
import { isSimulated, usesServices } from "../../../harness/record/beds.ts";
import { eventsNamed } from "../../../harness/record/events.ts";
import type { CheckResult, Micros, RunEvent } from "../../../harness/record/types.ts";
import { isFaultStep, isRequired, nameOfStep } from "../../plan/steps.ts";
import type { InjectedFault } from "../steps/injections.ts";
import type { MissedStep } from "../steps/run-steps.ts";
import type { Evidence } from "./evidence.ts";
import { TO_HIT_A_RESYNC } from "./expectations.ts";

/** A fault that was not injected, or had no effect, tests nothing. */
export function checkFaults({ plan, setup, injected, missed, events, vm }: Evidence): CheckResult {
  const name = "faults";
  const early = eventsNamed(events, "not-redundant").at(0);
  // The event only says that no step ran, which a missed trigger explains too.
  if (early !== undefined && missed === null) {
    const why = `none injected: the cluster lost redundancy before the first fault (${early.hosts})`;
    return { name, verdict: "unknown", why };
  }
  if (plan.swarm) {
    const effective = injected.filter(({ proof }) => proof?.hasBitten === true).length;
    const why = `${injected.length} of ${plan.steps.length} random steps ran, ${effective} took effect`;
    if (effective > 0) return { name, verdict: "pass", why };
    const isUntested = setup.isRandomOnServer && plan.steps.length > 0;
    return isUntested ? { name, verdict: "unknown", why } : notJudged(name, why);
  }
  const isUnmoved = (one: InjectedFault): boolean =>
    (vm === undefined || vm === one.step.vm) && !hasMoved(one, events);
  const describe = (one: InjectedFault): string => {
    const { step, target, proof } = one;
    const doubt = isUnmoved(one) ? ", but no other host took over the VM" : "";
    return `${nameOfStep(step)} of ${target}: ${proof?.why ?? "its effect was not checked"}${doubt}`;
  };
  const problems = [
    ...injected
      .filter((one) => one.proof?.hasBitten !== true || isUnmoved(one))
      .map((one) => `step ${plan.steps.indexOf(one.step) + 1}, ${describe(one)}`),
    ...(missed === null ? [] : [`step ${describeMissed(missed)}`]),
  ];
  const ran = `${injected.length} of ${plan.steps.length} steps ran`;
  // A series passes over a move that is not needed, and its steps are too many to list.
  const left = plan.steps.length - injected.length - eventsNamed(events, "passed-over").length;
  const few = (texts: readonly string[]): readonly string[] =>
    plan.failovers === undefined || texts.length <= 2
      ? texts
      : [...texts.slice(0, 2), `and ${texts.length - 2} more`];
  if (left === 0 && problems.length === 0)
    return { name, verdict: "pass", why: [ran, ...few(injected.map(describe))].join("; ") };
  return { name, verdict: "unknown", why: [...few(problems), ran].join("; ") };
}

/** A move counts only if another host resumed the VM, or a host exited before it could. */
function hasMoved({ step, target, at }: InjectedFault, events: readonly RunEvent[]): boolean {
  if (isFaultStep(step) || (step.operator !== "migrate" && step.operator !== "switch-over"))
    return true;
  const end = events.find(({ source, what }) => source === "harness" && what === "teardown");
  const until = end?.at ?? Number.POSITIVE_INFINITY;
  return events.some((event) => {
    if (event.at < at || event.at >= until) return false;
    if (event.what === "exit") return true;
    const isRun = event.what === "vm" && event.state === "announced";
    return isRun && event.source !== `host ${target}`;
  });
}

/**
 * Checks that a write was in flight at each fault that was aimed at one. It counts from the client
 * history, which is exact. Outside the simulator a fault cannot be timed to within a round trip, so
 * there a miss is only reported.
 */
export function checkUnfinishedWrites(
  { plan, injected }: Evidence,
  operations: readonly Operation[],
): readonly CheckResult[] {
  if (plan.swarm || plan.failovers !== undefined) return [];
  const aimed = injected.filter(({ step }) => isFaultStep(step) && step.intoWriteUs !== null);
  const writes = operations.filter(({ f }) => f === "write" || f === "append" || f === "delete");
  const during = byTime(writes, sentAtOf, closedAt);
  return aimed.map(({ step, target, at }) => {
    const count = during(at, at).filter((write) => closedAt(write) > at).length;
    const why = `${counted(count, "write was", "writes were")} in flight at ${nameOfStep(step)} of ${target}`;
    if (count === 0 && !isSimulated(plan.bed)) return notJudged("unfinished-write", why);
    return { name: "unfinished-write", verdict: count === 0 ? "unknown" : "pass", why };
  });
}

/** An indeterminate write may still take effect later, but its client has stopped waiting. */
function closedAt({ end, abandonedAt = Number.POSITIVE_INFINITY }: Operation): Micros {
  return end.kind === "info" ? abandonedAt : end.at;
}

export function checkConvergence(evidence: Evidence): RawResult {
  const { plan, setup, injected, missed, convergedAt, events } = evidence;
  const name = "convergence";
  // Nothing restarts a node that exited by itself, so the run stopped waiting.
  const { exited } = eventsNamed(events, "not-reached")[0] ?? {};
  const failure = (why: string): CheckResult => ({
    name,
    verdict: "fail",
    why:
      exited === undefined
        ? why
        : `${exited} exited by itself, so the run ended without redundancy`,
  });
  const { converge, budget } = plan;
  const deadlineMs = plan.deadlineMs + setup.startMs;
  const when = missed?.step.when ?? null;
  if (missed !== null && when !== null && isRequired(when) && budget === "inside") {
    const last = injected.at(-1);
    const { hosts = "" } = events.findLast(({ what }) => what.endsWith("converged")) ?? {};
    const done = injected.filter(({ step }) => isFaultStep(step)).length;
    if (plan.failovers !== undefined)
      return failure(
        `the series ended at failover ${done} of ${plan.failovers}: no steady, redundant service within ${deadlineMs} ms (${String(hosts)})`,
      );
    const why =
      setup.isRandomOnServer && last !== undefined
        ? `no recovery after ${nameOfStep(last.step)} of ${last.target} (step ${missed.number - 1}), with every fault healed; --deadline sets the wait`
        : `step ${describeMissed(missed)}`;
    return failure(why);
  }
  if (injected.length === 0 && !plan.swarm) {
    return { name, verdict: "unknown", why: "no fault was injected" };
  }
  if (converge === "safety-only") {
    return notJudged(name, "the faults are outside the fault budget");
  }
  const last = Math.max(0, ...injected.map(({ at }) => at));
  if (convergedAt === null) {
    const { hosts = "" } = eventsNamed(events, "not-converged")[0] ?? {};
    const within = `within ${deadlineMs} ms of the last fault`;
    const why = usesServices(plan.bed)
      ? `no recovery ${within} (${hosts})`
      : `no ${converge} ${within}`;
    return failure(why);
  }
  const { lateAfterMs: lateMs, isUnsteady } = eventsNamed(events, "converged")[0] ?? {};
  if (isUnsteady === true) {
    const why = `requests were not served steadily within ${deadlineMs / 1_000} s of the last fault`;
    return { ...failure(why), part: "steadiness" };
  }
  if (lateMs !== undefined) {
    const advice = `to allow that, give --deadline ${Math.ceil((1.25 * lateMs) / 1_000)}s`;
    const why = `recovered ${(lateMs / 1_000).toFixed(1)} s after the last fault, but the deadline is ${deadlineMs / 1_000} s; ${advice}`;
    return { ...failure(why), code: "recovered-late" };
  }
  const span = ((convergedAt - last) / 1_000).toFixed(0);
  const state = usesServices(plan.bed) ? "recovered" : converge;
  return { name, verdict: "pass", why: `${state} ${span} ms after the last fault` };
}

function describeMissed({ number, step }: MissedStep): string {
  const { when } = step;
  const name = nameOfStep(step);
  const awaited = [
    ...(when === null ? [] : [`"${when.after}"`]),
    ...(name === "dr-failover" || name === "dr-failback" ? ["its site to be ready"] : []),
  ];
  const advice = when?.after === "resync" ? `. ${TO_HIT_A_RESYNC}` : "";
  return `${number} (${name}) timed out waiting for ${awaited.join(" and ") || '"its start time"'}${advice}`;
}

/** Computes a run's verdict from the plan's checkers and the checks that apply to every run. */

import {
  type DurabilityFigures,
  durabilityOf,
} from "../../../harness/check/durability/durability.ts";
import { judgeWrites } from "../../../harness/check/durability/read-back.ts";
import { checkIdleClients } from "../../../harness/check/idle-clients.ts";
import { countOperations, isKeyValue, type Operation } from "../../../harness/check/operations.ts";
import { checkChoices } from "../../../harness/check/pair/choices.ts";
import { findSplit, solePeriods } from "../../../harness/check/pair/sole-periods.ts";
import {
  checkSplitBrain,
  type SplitBrainFigures,
} from "../../../harness/check/pair/split-brain.ts";
import { durabilityBySide, writesBySide } from "../../../harness/check/pair/split-judge.ts";
import { splitSides } from "../../../harness/check/pair/split-sides.ts";
import { overloadIn } from "../../../harness/check/recovery/overload.ts";
import { checkRecovery, type RecoveryFigures } from "../../../harness/check/recovery/recovery.ts";
import { checkerOf, type RunFacts } from "../../../harness/check/registry.ts";
import { checkReplies } from "../../../harness/check/replies.ts";
import {
  composeVerdict,
  type Guarded,
  guardChecker,
  notJudged,
  splitSkipped,
} from "../../../harness/check/verdict.ts";
import { isSimulated } from "../../../harness/record/beds.ts";
import { eventsNamed } from "../../../harness/record/events.ts";
import type {
  CheckResult,
  Micros,
  RunEvent,
  VerdictDocument,
} from "../../../harness/record/types.ts";
import type { Plan } from "../../plan/plan.ts";
import { isFaultStep, nameOfStep } from "../../plan/steps.ts";
import type { InjectedFault } from "../timeline/injections.ts";
import type { MissedStep } from "../timeline/timeline.ts";
import { isOwed } from "../timeline/waits.ts";
import { type Period, periodsOf } from "./able-hosts.ts";
import { type Judged, judgeByVm } from "./by-vm.ts";
import { customChecksIn } from "./custom-checks.ts";
import { type DrFindings, judgeDr } from "./dr.ts";
import type { Evidence } from "./evidence.ts";
import { checkExpectations } from "./expectations.ts";
import { checkGates, gatesOfRun } from "./gates.ts";
import { checkLiveness } from "./liveness.ts";
import { outagesByDesign } from "./outages.ts";
import { checkProcesses, isDueToFault } from "./processes.ts";
import { checkUnexpectedSplit } from "./split.ts";
import { withSystemChecks } from "./system.ts";
import { expectingViolation } from "./violations.ts";
import {
  accountedWrites,
  checkWorkload,
  isUndeclined,
  readOperations,
  servedRequests,
  unlessWithoutData,
} from "./workload.ts";

/** Judges a run that went to its end. */
export function judge(evidence: Evidence): Judged {
  const judged = judgeByVm(evidence, judgeOneVm);
  return { ...judged, ...splitSkipped(judged.checks) };
}

function judgeOneVm(evidence: Evidence): Judged {
  const { plan, lines, events, audit } = evidence;
  const { all, problems } = readOperations(lines);
  const operations = all.filter(isKeyValue);
  const dr = judgeDr(evidence, operations);
  const run = runCheckers(evidence, operations, dr);
  const recovery = run.recovery.figures?.recovery ?? [];
  const asExpected = (check: CheckResult): CheckResult =>
    expectingViolation(check, plan.expect.violations);
  const builtIn = selectedChecks(evidence, run).map((check) =>
    asExpected(unlessWithoutData(plan, check)),
  );
  const hasSplit = (run.split.figures?.sides ?? null) !== null;
  const ofWorkload = checkWorkload(plan, { operations: all, events }, hasSplit);
  const custom = [...ofWorkload, ...customChecksIn(plan, events).map(asExpected)];
  const own = withSystemChecks(builtIn, evidence, operations);
  const expected = checkExpectations({
    bed: plan.bed,
    expect: plan.expect,
    events,
    faults: evidence.injected,
    recovery,
    calmGapMs: isSimulated(plan.bed) ? 0 : (run.recovery.figures?.calmGapMs ?? 0),
    operations: countOperations(all.filter(isUndeclined)),
  });
  const availability = run.recovery.figures?.availability ?? null;
  const figures = {
    ...dr.figures(run.durability.figures?.lost ?? NOTHING_LOST),
    ...(isSplitExpected(plan) ? { splitBrain: run.split.figures?.splitBrain ?? null } : {}),
    recovery,
    availability,
  };
  const gates = gatesOfRun(plan, { ...figures, checks: [...own.checks, ...dr.checks] });
  const split = isSplitExpected(plan) ? [] : checkUnexpectedSplit(evidence, operations, own.checks);
  const periods = periodsOf(evidence, operations);
  const exits = evidence.exits.filter((exit) => !isDueToFault(exit, evidence));
  const premises = [
    ...(evidence.auditAtEnd === null || !plan.checks.includes("divergence")
      ? []
      : [evidence.auditAtEnd.check]),
    ...expected,
    ...checkGates(gates),
    ...problems,
    checkReplies(lines),
    ...checkIdleClients(operations, events),
    ...checkChoices(events),
    checkFaults(evidence),
    ...checkUnfinishedWrites(evidence, operations),
    ...checkLiveness(plan, periods, operations),
    checkConvergence(evidence),
    checkProcesses(exits, { areRulesChecked: plan.checks.includes("invariants") }),
  ];
  const checks = [...split, ...own.checks, ...custom, ...dr.checks, ...premises];
  return {
    ...own,
    verdict: composeVerdict(checks),
    checks,
    ...figures,
    operations: countOperations(all),
    divergence: audit?.found?.divergence ?? NO_DIVERGENCE,
    ...(gates.length === 0 ? {} : { gates }),
    ...circumstancesOf(evidence, recovery, operations, periods),
    ...spansOf(run.recovery.figures),
  };
}

/** What a reader must know to interpret the figures. */
function circumstancesOf(
  evidence: Evidence,
  recovery: Judged["recovery"],
  operations: readonly Operation[],
  periods: readonly Period[],
): Pick<Judged, "intendedOutage" | "overload" | "unavailableByDesign"> {
  const { intendedOutage } = evidence.plan.expect;
  const outages = outagesByDesign(periods, operations);
  const overload = overloadIn(evidence.lines, recovery, evidence.watchedTo);
  return {
    ...(intendedOutage === undefined ? {} : { intendedOutage }),
    ...(outages.length === 0 ? {} : { unavailableByDesign: outages }),
    ...(overload === null ? {} : { overload }),
  };
}

function spansOf(
  figures: RecoveryFigures | null,
): Pick<Judged, "availabilityOverMs" | "calmWriteMs"> {
  if (figures === null) return {};
  const { availabilityOverMs, calmWriteMs } = figures;
  return { availabilityOverMs, calmWriteMs };
}

/** Requesting this check declares a split brain. The other checks then run on each side. */
export function isSplitExpected({
  checks,
  swarm,
  topology,
}: Pick<Plan, "checks" | "swarm" | "topology">): boolean {
  return checks.includes("split-brain") || (swarm && topology.peerLoss === "continue");
}

/** The input shared by all checks. */
interface Checked {
  readonly operations: readonly Operation[];
  readonly split: Guarded<SplitBrainFigures & { readonly sides: Sides | null }>;
  readonly durability: Guarded<DurabilityFigures>;
  readonly recovery: Guarded<RecoveryFigures>;
}

type Sides = ReturnType<typeof splitSides>;

function runCheckers(
  evidence: Evidence,
  operations: readonly Operation[],
  dr: DrFindings,
): Checked {
  const { plan, lines, events, audit } = evidence;
  const split = guardChecker("split-brain", () => {
    const found = isSplitExpected(plan) ? findSplit(solePeriods(events)) : null;
    const sides = found === null ? null : splitSides(operations, events, found);
    const seen = { split: found, sides: sides ?? [], events, audit: audit?.found ?? null };
    return { ...checkSplitBrain(seen), sides };
  });
  const sides = split.figures?.sides ?? null;
  const writes = sides === null ? judgeWrites(dr.surviving) : writesBySide(sides);
  const durability = guardChecker("durability", () =>
    sides === null
      ? durabilityOf(accountedWrites(plan, writes), events)
      : durabilityBySide(sides, events),
  );
  const recovery = guardChecker("recovery", () =>
    checkRecovery(
      {
        lines,
        operations,
        events,
        writes: servedRequests(plan, operations) ?? dr.served ?? writes,
      },
      {
        convergedAt: evidence.watchedTo,
        probePeriodUs: plan.workload.probePeriodMs * 1_000,
        timeoutMs: plan.workload.spec.timeoutMs,
        isServiceOwed: plan.budget === "inside",
      },
    ),
  );
  return { operations: dr.surviving, split, durability, recovery };
}

const NOTHING_LOST: VerdictDocument["lost"] = { acknowledged: 0, oldestMs: null };
const NO_DIVERGENCE: VerdictDocument["divergence"] = {
  knownBlocks: 0,
  silentBlocks: 0,
  way: "none",
};

/** Empty figures for an unchecked run. The caller sets `verdict`. */
export const NOTHING_JUDGED: Omit<Judged, "verdict"> = {
  checks: [],
  recovery: [],
  operations: { ok: 0, fail: 0, info: 0 },
  lost: NOTHING_LOST,
  divergence: NO_DIVERGENCE,
  availability: null,
};

const NOT_INJECTED = "no fault was injected";

/** Runs the built-in checkers that the plan names. */
function selectedChecks(evidence: Evidence, run: Checked): readonly CheckResult[] {
  const { plan, events, audit, injected } = evidence;
  const unknown = (name: string, why: string): CheckResult => ({ name, verdict: "unknown", why });
  // No split is expected without a fault.
  const isUntested = injected.length === 0 && run.split.figures?.splitBrain === null;
  const facts: RunFacts = {
    operations: run.operations,
    events,
    isSimulated: isSimulated(plan.bed),
    isSplitExpected: isSplitExpected(plan),
    sides: run.split.figures?.sides ?? null,
    measured: {
      durability: run.durability.check,
      recovery: run.recovery.check,
      split: isUntested ? unknown("split-brain", NOT_INJECTED) : run.split.check,
      audit: audit?.check ?? unknown("divergence", "the disks were not audited"),
    },
  };
  return plan.checks
    .flatMap((name) => checkerOf(name) ?? [])
    .map(
      (it) => guardChecker(it.name, () => ({ check: { ...it.check(facts), name: it.name } })).check,
    );
}

/** A fault that was not injected, or had no effect, tests nothing. */
function checkFaults({ plan, injected, missed, events, vm }: Evidence): CheckResult {
  const name = "faults";
  const early = eventsNamed(events, "not-redundant").at(0);
  if (early !== undefined) {
    const why = `none injected: the pair lost redundancy before the first fault (${early.hosts})`;
    return { name, verdict: "unknown", why };
  }
  if (plan.swarm) {
    const bitten = injected.filter(({ proof }) => proof?.hasBitten === true).length;
    const why = `${injected.length} of ${plan.steps.length} random steps ran, ${bitten} took effect`;
    return bitten === 0 ? notJudged(name, why) : { name, verdict: "pass", why };
  }
  const isUnmoved = (one: InjectedFault): boolean =>
    (vm === undefined || vm === one.step.vm) && !hasMoved(one, events);
  const toothless = injected.filter((one) => one.proof?.hasBitten !== true || isUnmoved(one));
  const said = injected.map((one) => {
    const { step, target, proof } = one;
    const doubt = isUnmoved(one) ? ", but no other host took over the VM" : "";
    return `${nameOfStep(step)} of ${target}: ${proof?.why ?? "its effect was not checked"}${doubt}`;
  });
  const waited = missed === null ? "" : `, step ${describeMissed(missed)}`;
  const why = `${injected.length} of ${plan.steps.length} steps ran${waited}; ${said.join("; ")}`;
  const hasAll = injected.length === plan.steps.length && toothless.length === 0;
  return { name, verdict: hasAll ? "pass" : "unknown", why };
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
 * Counts from the client history, which is exact in every bed. A real-time fault cannot be aimed
 * within a round trip, so there a miss is only reported.
 */
function checkUnfinishedWrites(
  { plan, injected }: Evidence,
  operations: readonly Operation[],
): readonly CheckResult[] {
  if (plan.swarm) return [];
  const aimed = injected.filter(({ step }) => isFaultStep(step) && step.intoWriteUs !== null);
  return aimed.map(({ step, target, at }) => {
    const count = operations.filter((operation) => isWriteUnderWay(operation, at)).length;
    const why = `${count} writes were in flight at ${nameOfStep(step)} of ${target}`;
    if (count === 0 && !isSimulated(plan.bed)) return notJudged("unfinished-write", why);
    return { name: "unfinished-write", verdict: count === 0 ? "unknown" : "pass", why };
  });
}

function isWriteUnderWay({ f, invokedAt, end }: Operation, at: Micros): boolean {
  if (f !== "write" && f !== "append" && f !== "delete") return false;
  return invokedAt <= at && (end.kind === "info" || end.at > at);
}

function checkConvergence({ plan, injected, missed, convergedAt }: Evidence): CheckResult {
  const name = "convergence";
  const { converge, deadlineMs, budget } = plan;
  const when = missed?.step.when ?? null;
  if (missed !== null && when !== null && isOwed(when) && budget === "inside") {
    return { name, verdict: "fail", why: `step ${describeMissed(missed)}` };
  }
  if (injected.length === 0 && !plan.swarm) {
    return { name, verdict: "unknown", why: NOT_INJECTED };
  }
  if (converge === "safety-only") {
    return notJudged(name, "the faults are outside the fault budget");
  }
  const last = Math.max(0, ...injected.map(({ at }) => at));
  if (convergedAt === null) {
    const why = `no ${converge} within ${deadlineMs} ms of the last fault`;
    return { name, verdict: "fail", why };
  }
  const span = ((convergedAt - last) / 1_000).toFixed(0);
  return { name, verdict: "pass", why: `${converge} ${span} ms after the last fault` };
}

function describeMissed({ number, step }: MissedStep): string {
  const { when } = step;
  return `${number} (${nameOfStep(step)}) timed out waiting for "${when?.after ?? "its start time"}"`;
}

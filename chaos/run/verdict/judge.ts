/**
 * Computes a run's verdict. `judge` runs every checker of `registry.ts` on each VM's part of the
 * record, passes the results through `pipeline.ts`, and merges them.
 */

import { markUnchecked } from "../../../harness/check/durability/loss.ts";
import { quotesOf } from "../../../harness/check/logs/quotes.ts";
import { mergeVmChecks, type VmCheck } from "../../../harness/check/merge-vms.ts";
import { worstCurveFigures } from "../../../harness/check/pair/divergence-curve.ts";
import { countFalseFailovers } from "../../../harness/check/recovery/false-failovers.ts";
import { operationsOf } from "../../../harness/check/shared/operations.ts";
import { storiesOf } from "../../../harness/check/stories/stories.ts";
import { timelineOf } from "../../../harness/check/timeline/timeline.ts";
import { composeVerdict, runGuarded, splitSkipped } from "../../../harness/check/verdict.ts";
import { coverageOf } from "../../../harness/check/writes/coverage.ts";
import { concerns, linesOfVm, vmName } from "../../../harness/record/by-vm.ts";
import { eventsNamed } from "../../../harness/record/events.ts";
import type { CheckResult, VmVerdict } from "../../../harness/record/types.ts";
import type { Plan } from "../../plan/plan.ts";
import { type Evidence, evidenceOf } from "./evidence.ts";
import { sumUpExpectations } from "./expectations.ts";
import { type Facts, factsOf, type Judged } from "./facts.ts";
import { checkGates, gatesOfRun } from "./gates.ts";
import { isStuck, settle, settleGate } from "./pipeline.ts";
import { checkersFor } from "./registry.ts";
import type { OwnCheckers, Setup } from "./setup.ts";
import { figuresUntil, STOPPED, violationIn } from "./stopped.ts";
import { checkSystem } from "./system.ts";
import { testedBy } from "./tested.ts";

export function judge(evidence: Evidence, checkers: OwnCheckers): Judged {
  const measured = { ...judgeByVm(evidence, checkers), ...falseFailoversIn(evidence) };
  const violation = violationIn(evidence);
  const judged = markUnchecked(violation ? figuresUntil(violation, measured) : measured);
  const [shortage] = eventsNamed(evidence.events, "starved");
  const starved = shortage && { starved: `the machine was starved: ${shortage.why}` };
  const whole = { ...judged, ...splitSkipped(judged.checks), ...starved };
  if (whole.verdict === "pass") return { ...whole, tested: testedBy(evidence, whole) };
  return { ...whole, ...quotesOf(evidence, whole.checks.some(isStuck)) };
}

function falseFailoversIn(evidence: Evidence): Pick<Judged, "falseFailovers"> {
  const { setup, lines, events, watchedTo: to } = evidence;
  const from = lines.find((line) => line.type === "phase")?.at;
  if (from === undefined || to === null) return { falseFailovers: null };
  const { vms } = setup.topology;
  const failoverUs = 1_000 * setup.failoverMs;
  return { falseFailovers: countFalseFailovers(events, { from, to, failoverUs, vms }) };
}

function judgeOneVm(evidence: Evidence, checkers: OwnCheckers): Judged {
  const facts = factsOf(evidence, checkers);
  const { checks: _, ...system } = facts.ofSystem;
  const run = { ...facts, timeline: timelineOf(facts) };
  const entries = checkersFor(facts);
  const findings = entries.flatMap((entry) =>
    runGuarded(entry.name, () => entry.check(facts)).map((result) => ({
      checker: entry.name,
      result,
    })),
  );
  const settled = settle(findings, run);
  const figures = { ...facts.figures, checks: settled.map(({ result }) => result) };
  const limits = gatesOfRun(facts.plan, withStoredFindings(figures, evidence), facts.setup.level);
  const gates = limits.map((gate) => settleGate(gate, run));
  const checks = entries.flatMap(({ name }) => {
    const results = settled.flatMap(({ checker, result }) => (checker === name ? result : []));
    if (name !== "expectations") return results;
    return [...sumUpExpectations(results), ...checkGates(gates, violationIn(facts) && STOPPED)];
  });
  const coverage = coverageOf(facts.operations);
  const found = {
    ...system,
    ...facts.figures,
    ...(gates.length === 0 ? {} : { gates }),
    ...storiesIn(facts, checks),
    ...(coverage && { coverage }),
    checks,
  };
  const judged = withStoredFindings(found, evidence);
  return { ...judged, verdict: composeVerdict(judged.checks) };
}

function withStoredFindings<Run extends Omit<Judged, "verdict">>(
  run: Run,
  { storedFindings, vm }: Evidence,
): Run {
  if (storedFindings === undefined) return run;
  return { ...storedFindings.figuresIn(run, vm), checks: storedFindings.checksIn(run.checks, vm) };
}

function storiesIn(
  { surviving, events, plan }: Facts,
  checks: readonly CheckResult[],
): Pick<Judged, "stories" | "requestFile"> {
  const stories = storiesOf(surviving, events, checks);
  return stories.length === 0 ? {} : { stories, requestFile: plan.workload.spec.workload ?? "" };
}

interface Part extends Judged {
  readonly vm: string;
}

function judgeByVm(evidence: Evidence, checkers: OwnCheckers): Judged {
  const { setup, lines, events, isUnfinished, storedFindings } = evidence;
  // The plan names the VMs: one that is missing from the record must not pass unnoticed.
  const { vms } = setup.topology;
  if (vms === undefined)
    return judgeOneVm({ ...evidence, plan: planOfVm(evidence, vmName(0)) }, checkers);
  const parts = vms.map((vm): Part => {
    const own = events.filter((event) => concerns(event, vm));
    const seen = { lines: [...linesOfVm(lines, vm)], events: own, storedFindings };
    const part = evidenceOf({ ...seen, setup, plan: planOfVm(evidence, vm) }, isUnfinished);
    return { vm, ...judgeOneVm({ ...part, vm, eventsOfAllVms: events }, checkers) };
  });
  const checks = mergeChecks(parts);
  const isReadable = checks.every(({ name }) => name !== "history");
  const own = checkSystem(evidence, checkers, isReadable ? operationsOf(lines) : []);
  const findings = own.checks.map((result) => ({ checker: "system", result }));
  const settled = settle(findings, { ...evidence, timeline: timelineOf(evidence) });
  const ofSystem = settled.map(({ result }) => result);
  const merged = {
    ...worstOf(parts),
    ...totalsOf(parts),
    ...own,
    checks: [...checks, ...ofSystem],
    vms: parts.map((part) => summaryOf(part, setup)),
  };
  const judged = withStoredFindings(merged, evidence);
  return { ...judged, verdict: composeVerdict(judged.checks) };
}

function planOfVm({ plan, setup }: Evidence, vm: string): Plan {
  const { level, preferred } = setup.vms.find((other) => other.vm === vm) ?? plan.topology;
  const { vms, ...expect } = plan.expect;
  const topology = { ...plan.topology, level, preferred };
  return { ...plan, level, topology, expect: { ...expect, ...vms?.[vm] } };
}

function mergeChecks(parts: readonly Part[]): readonly CheckResult[] {
  const groups = new Map<string, VmCheck[]>();
  for (const { vm, checks } of parts) {
    for (const [index, check] of checks.entries()) {
      // Some checks occur once for each step.
      const nth = checks.slice(0, index).filter(({ name }) => name === check.name).length;
      const key = `${check.name} ${nth}`;
      groups.set(key, [...(groups.get(key) ?? []), { ...check, vm }]);
    }
  }
  return [...groups.values()].map((group) => {
    // A fault is aimed at one write, which belongs to one VM.
    const hit = group.find(
      ({ name, verdict, isSkipped }) =>
        name === "unfinished-write" && verdict === "pass" && isSkipped !== true,
    );
    return mergeVmChecks(hit === undefined ? group : [hit]);
  });
}

/** Figures that cannot be added come from the VM for which they are worst. */
function worstOf(parts: readonly Part[]): Judged {
  const highest = (score: (part: Part) => number): Part =>
    parts.reduce((worst, part) => (score(part) > score(worst) ? part : worst));
  const { vm: _vm, ...leastAvailable } = highest(({ availability }) => -(availability ?? -1));
  const { calmWriteMs } = highest((part) => part.calmWriteMs?.p95 ?? 0);
  const found = Object.entries({
    calmWriteMs,
    stories: parts.find((part) => part.stories)?.stories,
    requestFile: parts.find((part) => part.stories)?.requestFile,
    coverage: parts.find((part) => part.coverage)?.coverage,
    splitBrain: parts.find((part) => part.splitBrain)?.splitBrain,
    overload: parts.find((part) => part.overload)?.overload,
    intendedOutage: parts.find((part) => part.intendedOutage)?.intendedOutage,
  });
  return { ...leastAvailable, ...Object.fromEntries(found.filter(([, it]) => it !== undefined)) };
}

function totalsOf(parts: readonly Part[]): Partial<Judged> {
  const sum = (of: (part: Part) => number): number => parts.reduce((n, part) => n + of(part), 0);
  const named = <Item extends { readonly why: string }>(
    of: (part: Part) => readonly Item[] | undefined,
  ): Item[] =>
    parts.flatMap((part) =>
      (of(part) ?? []).map((item) => ({ ...item, why: `${part.vm}: ${item.why}` })),
    );
  const gates = named((part) => part.gates);
  const unavailableByDesign = named((part) => part.unavailableByDesign);
  const ages = parts.flatMap(({ lost }) => lost.oldestMs ?? []);
  const givenUp = sum(({ lost }) => lost.givenUp ?? 0);
  const ways = parts.map(({ divergence }) => divergence.way);
  return {
    recovery: parts.flatMap(({ vm, recovery }) => recovery.map((entry) => ({ ...entry, vm }))),
    operations: {
      ok: sum(({ operations }) => operations.ok),
      fail: sum(({ operations }) => operations.fail),
      info: sum(({ operations }) => operations.info),
    },
    lost: {
      acknowledged: sum(({ lost }) => lost.acknowledged),
      oldestMs: ages.length === 0 ? null : Math.max(...ages),
      ...(givenUp > 0 && { givenUp }),
    },
    divergence: {
      knownBlocks: sum(({ divergence }) => divergence.knownBlocks),
      silentBlocks: sum(({ divergence }) => divergence.silentBlocks),
      way: (["two", "one"] as const).find((way) => ways.includes(way)) ?? "none",
      ...worstCurveFigures(parts.map(({ divergence }) => divergence)),
    },
    ...(gates.length === 0 ? {} : { gates }),
    ...(unavailableByDesign.length === 0 ? {} : { unavailableByDesign }),
  };
}

function summaryOf(part: Part, setup: Setup): VmVerdict {
  const { vm, checks, operations, lost, divergence, availability } = markUnchecked(part);
  const own = setup.vms.find((other) => other.vm === vm);
  const level = setup.level ?? (own?.startsUnprotected === false ? own.level : null);
  const verdict = composeVerdict(checks.filter(({ name }) => name !== "unfinished-write"));
  return { vm, level, verdict, operations, lost, divergence, availability };
}

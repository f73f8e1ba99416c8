/**
 * Computes, once for each VM, what several checkers and the verdict's figures share: the parsed
 * operations, the lost writes and the recovery times. `judge.ts` passes these `Facts` to every
 * checker. Figures named `calm…` come from the baseline phase, before any fault.
 */

import * as v from "valibot";
import { durabilityOf } from "../../../harness/check/durability/durability.ts";
import {
  type AcknowledgedWrite,
  checkWrites,
} from "../../../harness/check/durability/read-back.ts";
import { halfDoneIn } from "../../../harness/check/durability/request-file.ts";
import { acceleratorIn } from "../../../harness/check/native/accelerator.ts";
import { curveFigures, divergenceCurve } from "../../../harness/check/pair/divergence-curve.ts";
import { overloadIn } from "../../../harness/check/recovery/overload.ts";
import { checkRecovery, type RecoveryOptions } from "../../../harness/check/recovery/recovery.ts";
import type { RunFacts } from "../../../harness/check/registry.ts";
import { healedAt } from "../../../harness/check/shared/events.ts";
import {
  type AnyOperation,
  allOperationsOf,
  countOperations,
  isKeyValue,
  type Operation,
} from "../../../harness/check/shared/operations.ts";
import { sharesOfDowntime } from "../../../harness/check/timeline/emulator-time.ts";
import { timelineOf } from "../../../harness/check/timeline/timeline.ts";
import { guardChecker } from "../../../harness/check/verdict.ts";
import { isSimulated, usesServices } from "../../../harness/record/beds.ts";
import { eventsNamed } from "../../../harness/record/events.ts";
import type { CheckResult, Micros, VerdictDocument } from "../../../harness/record/types.ts";
import { ownCallsSchema } from "../../../harness/record/verdict-file.ts";
import type { Impairment, VmFindings, VmRecord } from "../../../harness/rig/definition.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { impairedByCustom } from "../../faults/custom-step.ts";
import { faultOf } from "../../faults/registry.ts";
import type { Places } from "../../faults/target.ts";
import { scopeOfCommand } from "../../faults/vm-target.ts";
import { type Evidence, isSplitExpected } from "./evidence.ts";
import { effectOf } from "./fault-effects.ts";
import type { OwnCheckers } from "./setup.ts";
import { checkSystem } from "./system.ts";

/** The part of a verdict that comes from the record. */
export type Judged = Omit<
  VerdictDocument,
  | "schema"
  | "scenario"
  | "seed"
  | "bed"
  | "level"
  | "proxy"
  | "commit"
  | "replay"
  | "broken"
  | "conditions"
>;

export interface Facts extends Evidence, RunFacts {
  readonly checkers: OwnCheckers;
  /** What the guest's and the system's `check` found. */
  readonly ofSystem: ReturnType<typeof checkSystem>;
  readonly all: readonly AnyOperation[];
  /** The key-value operations. */
  readonly operations: readonly Operation[];
  /** Why the history cannot be read. */
  readonly problems: readonly CheckResult[];
  readonly own: VmFindings | undefined;
  readonly figures: Omit<Judged, "verdict" | "checks">;
  /** The longest gap between replies before the first fault, which measures machine noise. */
  readonly calmGapMs: number;
}

/** Empty figures for an unchecked run. */
export const NOTHING_JUDGED: Omit<Judged, "verdict"> = {
  checks: [],
  recovery: [],
  falseFailovers: null,
  operations: { ok: 0, fail: 0, info: 0 },
  lost: { acknowledged: 0, oldestMs: null },
  divergence: { knownBlocks: 0, silentBlocks: 0, way: "none" },
  availability: null,
};

const NOT_AUDITED = {
  name: "divergence",
  verdict: "unknown",
  why: "the disks were not audited",
} as const;

export function factsOf(evidence: Evidence, checkers: OwnCheckers): Facts {
  const { plan, lines, events, audit, watchedTo } = evidence;
  const { all, problems } = readOperations(lines);
  const operations = all.filter(isKeyValue);
  const own = checkers.vm(vmRecordOf(evidence, operations));
  const surviving = own?.surviving?.filter(isKeyValue) ?? operations;
  const writes = checkWrites(surviving);
  const durability = guardChecker(
    "durability",
    own?.durabilityBySide ?? (() => durabilityOf(accountedWrites(evidence, writes), events)),
  );
  const { check, figures: timed } = guardChecker("recovery", () =>
    checkRecovery(
      { lines, operations, events, writes },
      {
        convergedAt: watchedTo,
        effectOf: (fault) => effectOf(fault, evidence),
        probePeriodUs: plan.workload.probePeriodMs * 1_000,
        timeoutMs: plan.workload.probeTimeoutMs ?? plan.workload.spec.timeoutMs,
        // A restart behind a load balancer may fail only the requests that were in flight.
        countsCutOff: usesServices(plan.bed),
        hasOwnRequests: evidence.setup.hasApplication,
        areSeparate: plan.failovers !== undefined,
        sharesOf: sharesMeter(evidence),
        isServiceRequired: plan.budget === "inside" && !evidence.isBeyondPromises,
      },
    ),
  );
  const lost = durability.figures?.lost ?? NOTHING_JUDGED.lost;
  const recovery = timed?.recovery ?? [];
  const overload = overloadIn(lines, recovery, watchedTo);
  const { intendedOutage } = plan.expect;
  return {
    ...evidence,
    checkers,
    ofSystem: checkSystem(evidence, checkers, operations, surviving),
    all,
    operations,
    surviving,
    problems,
    own,
    isSimulated: isSimulated(plan.bed),
    measured: { durability: durability.check, recovery: check, audit: audit?.check ?? NOT_AUDITED },
    calmGapMs: isSimulated(plan.bed) ? 0 : (timed?.calmGapMs ?? 0),
    figures: {
      ...(own?.figures(lost) ?? { lost }),
      recovery,
      // It is counted once for all VMs.
      falseFailovers: null,
      availability: timed?.availability ?? null,
      operations: countOperations(all),
      divergence: divergenceOf(evidence),
      ...ownCallsIn(evidence),
      ...halfDoneIn(surviving, events),
      ...(intendedOutage === undefined ? {} : { intendedOutage }),
      ...(overload === null ? {} : { overload }),
      ...(timed && {
        availabilityOverMs: timed.availabilityOverMs,
        calmWriteMs: timed.calmWriteMs,
        ...(!isSimulated(plan.bed) && plan.workload.spec.burst === undefined && { isCold: true }),
      }),
    },
  };
}

function sharesMeter(evidence: Evidence): RecoveryOptions["sharesOf"] {
  const { setup, events } = evidence;
  // A takeover under KVM has a warm-up too: the VM starts with no memory mapped.
  const hasKvm = acceleratorIn(events) === "kvm" && eventsNamed(events, "guest-member").length > 0;
  if (!setup.isEmulated && !hasKvm) return undefined;
  const timeline = timelineOf(evidence);
  return (period, downtimeUs) => {
    const shares = sharesOfDowntime(timeline, period, downtimeUs);
    return hasKvm ? { pairMs: shares.pairMs } : shares;
  };
}

/** A history that cannot be read has no operations, and a check that says why. */
function readOperations(lines: Evidence["lines"]): {
  readonly all: readonly AnyOperation[];
  readonly problems: readonly CheckResult[];
} {
  const { figures, check } = guardChecker("history", () => {
    return {
      all: allOperationsOf(lines),
      check: { name: "history", verdict: "pass", why: "" } as const,
    };
  });
  return figures === null ? { all: [], problems: [check] } : { all: figures.all, problems: [] };
}

/**
 * The writes that the durability check must account for. That check requires half of them to be
 * checkable by the final reads, which the default workloads ensure. A user-chosen or random load
 * may overwrite keys as often as it likes: linearizability covers those writes.
 */
function accountedWrites(
  { plan, setup }: Evidence,
  writes: readonly AcknowledgedWrite[],
): readonly AcknowledgedWrite[] {
  const { spec } = plan.workload;
  if ((spec.workload ?? spec.rate) === undefined && !setup.isRandomOnServer) return writes;
  return writes.filter(
    ({ operation, outcome }) => operation.role === "probe" || outcome.kind !== "unchecked",
  );
}

function ownCallsIn({ events }: Evidence): Pick<Judged, "ownCalls"> {
  const [event] = eventsNamed(events, "own-calls");
  if (event === undefined) return {};
  if (v.is(ownCallsSchema, event.figures)) return { ownCalls: event.figures };
  throw new HarnessError("BAD_RECORD", "the event own-calls has invalid figures", {
    hint: "Compare it with docs/reference/record.md.",
  });
}

function divergenceOf({ audit, lines, events }: Evidence): Judged["divergence"] {
  const audited = audit?.found?.divergence ?? NOTHING_JUDGED.divergence;
  const curve = divergenceCurve(lines, events);
  return curve === null ? audited : { ...audited, ...curveFigures(curve) };
}

export function vmRecordOf(evidence: Evidence, operations: readonly Operation[]): VmRecord {
  const { plan, injected } = evidence;
  return {
    ...evidence,
    spec: plan.topology,
    operations,
    isSimulated: isSimulated(plan.bed),
    hasApplication: evidence.setup.hasApplication,
    selected: plan.checks,
    clientSites: plan.workload.spec.sites,
    isSplitExpected: isSplitExpected(plan),
    hasFaults: injected.length > 0,
    impairments: () => impairmentsOf(evidence),
  };
}

/** With slower flushes, a boot or a write can outlast the limits of `liveness`. */
const TOLERABLE_FLUSH_MS = 200;

/** For each fault, the parts of the cluster that it impaired, and from when to when. */
function impairmentsOf({
  setup,
  injected,
  events,
  faultEvents,
  vm,
}: Evidence): readonly Impairment[] {
  const places: Places = { topology: setup.topology, resolve: (name) => name };
  return injected.flatMap(({ step, name: fault, target, on, at }) => {
    const definition = faultOf(fault);
    // A fault inside another VM excuses no outage of this one.
    const isInsideVm = (definition ?? scopeOfCommand(fault)).vm === "one";
    if (vm !== undefined && step.vm !== vm && isInsideVm) return [];
    const parts =
      definition?.impairs({ ...step, on }, places) ?? impairedByCustom({ ...step, on }, places);
    const { damage, isPowerLoss = false, unnoticedMs = 0 } = definition ?? {};
    const healed = healedAt({ fault, target, at }, faultEvents);
    const to = damage === undefined ? healed : redundantAfter(healed, events);
    const isTolerable =
      "slowMs" in step && step.how === "slow" && Number(step.slowMs) <= TOLERABLE_FLUSH_MS;
    return { fault, parts, isTolerable, from: at, to, isPowerLoss, unnoticedMs };
  });
}

function redundantAfter(from: Micros, events: Evidence["events"]): Micros {
  const duplex = eventsNamed(events, "state").find(
    (event) => event.at > from && event.derived === "duplex",
  );
  return duplex?.at ?? Number.POSITIVE_INFINITY;
}

/**
 * The request rate of an HTTP workload. Its requests replace the probe. The rate is open if the
 * user gives none. The run then chooses it (harness/workload/probe/capacity.ts), and runs that are
 * compared with that run reuse it.
 */
import type { Workload } from "../../harness/rig/rig.ts";
import { traitsOf } from "../../harness/workload/traits.ts";
import type { Plan } from "./plan.ts";

type Load = Plan["workload"];

/** Plans store the period, which is inexact for a rate such as 3. Rounding recovers the rate. */
const RATE_DIGITS = 6;

const perSecond = (periodMs: number): number => Number((1_000 / periodMs).toPrecision(RATE_DIGITS));

/** For a plan whose rate the user left open. Without an earlier run's rate, the run chooses. */
export function withOpenRate(plan: Plan, earlierRate?: number): Plan {
  if (!traitsOf(plan.workload.name).replacesProbe) return plan;
  const chosen = { ...plan, workload: { ...plan.workload, choosesRate: true } };
  // An earlier run may have had no emulator.
  return plan.workload.spec.warmsEmulator ? chosen : withChosenRate(chosen, earlierRate);
}

/** Opens the rate of a guest's HTTP workload, whose application may not sustain a probe's rate. */
export function withGuestRate(plan: Plan): Plan {
  const usualMs = traitsOf(plan.workload.name).probePeriodMs;
  if (usualMs === undefined || plan.topology.guest === undefined) return plan;
  const probePeriodMs = Math.max(usualMs, plan.workload.probePeriodMs);
  return withOpenRate({ ...plan, workload: { ...plan.workload, probePeriodMs } });
}

/** Fixes the rate that an earlier run chose. A rate that the user gave stays. */
export function withChosenRate(plan: Plan, rate: number | undefined): Plan {
  if (rate === undefined || plan.workload.choosesRate !== true) return plan;
  return { ...plan, workload: atPeriod(plan.workload, 1_000 / rate) };
}

/** The load as it runs now. The same object if it left nothing open. */
export function atCurrentRate(load: Load, workload: Workload): Load {
  const status = load.choosesRate === true ? workload.probeStatus?.() : null;
  const paced = status ? atPeriod(load, status.periodUs / 1_000) : load;
  const { probeTimeoutMs } = workload;
  const isDerived = load.spec.timeoutBeyondWarmUpMs !== undefined && probeTimeoutMs !== undefined;
  return isDerived ? { ...paced, probeTimeoutMs } : paced;
}

function atPeriod({ choosesRate: _isOpen, ...load }: Load, probePeriodMs: number): Load {
  return { ...load, probePeriodMs };
}

/** Empty for other workloads, and while the rate is open. */
export function rateOf({ workload }: Plan): { readonly rate?: number } {
  const isKnown = traitsOf(workload.name).replacesProbe && workload.choosesRate !== true;
  return isKnown ? { rate: perSecond(workload.probePeriodMs) } : {};
}

/** The progress line of a load that has started. */
export function describeLoad(load: Load, plannedPeriodMs: number): string {
  const isLowered = perSecond(load.probePeriodMs) < perSecond(plannedPeriodMs);
  const why = isLowered ? " (chosen to leave the application room; --rate sets another)" : "";
  const timeout = load.probeTimeoutMs ? `, with a timeout of ${load.probeTimeoutMs / 1_000} s` : "";
  return `load: ${load.name}, ${describeOperations(load)}${why}${timeout}`;
}

function describeOperations({ name, spec, probePeriodMs }: Load): string {
  const { kind, clients, rate } = spec;
  const requests = perSecond(probePeriodMs);
  const plural = String(requests) === "1" ? "" : "s";
  if (traitsOf(name).requests?.hasRead()) return `${requests} write${plural} a second`;
  if (traitsOf(name).replacesProbe)
    return `${requests} request${plural} a second; no data is checked`;
  if (rate !== undefined) return `the probe and ${rate} operations a second`;
  return kind === "reference"
    ? `the probe and ${clients} client${clients === 1 ? "" : "s"}`
    : "the probe only";
}

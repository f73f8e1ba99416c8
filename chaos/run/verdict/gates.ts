/** Gates: limits on a run's figures. A value that could not be measured never passes. */

import { GATE_CONCERNS } from "../../../harness/check/concerns.ts";
import { lossOf } from "../../../harness/check/durability/loss.ts";
import { RESOLUTION_MAX_MS } from "../../../harness/check/recovery/recovery.ts";
import { counted } from "../../../harness/check/shared/wording.ts";
import { composeVerdict, notJudged } from "../../../harness/check/verdict.ts";
import {
  type CheckResult,
  GATE_NAMES,
  type GateName,
  type GateResult,
  type Gates,
  type Recovery,
  type VerdictDocument,
} from "../../../harness/record/types.ts";
import { limitFor } from "../../plan/expectations-schema.ts";
import type { Plan } from "../../plan/plan.ts";

export type GatedFigures = Pick<
  VerdictDocument,
  | "recovery"
  | "availability"
  | "checks"
  | "lost"
  | "dr"
  | "splitBrain"
  | "divergence"
  | "vms"
  | "ownCalls"
>;
type GatedPlan = Pick<Plan, "bed" | "expect" | "gates" | "converge">;

/** The range in which the true value lies. */
interface Bounds {
  readonly atLeast: number;
  readonly atMost: number;
}

const NEVER = Number.POSITIVE_INFINITY;
const UNMEASURED: Bounds = { atLeast: 0, atMost: NEVER };

const TIMES = {
  maxDowntimeMs: { label: "downtime", bounds: downtimeBounds },
  maxRedundancyMs: { label: "time to redundancy", bounds: redundancyBounds },
  maxWriteLatencyMs: { label: "p99 write latency during the fault", bounds: latencyBounds },
} as const;

/**
 * Evaluates the gates in the scenario's `expect`, then those from command-line flags. A scenario
 * can be exempt only from the latter.
 */
export function gatesOfRun(
  plan: GatedPlan,
  figures: GatedFigures,
  level: number | null = null,
): readonly GateResult[] {
  const own = Object.fromEntries(
    GATE_NAMES.map((gate) => [gate, limitFor(plan.expect[gate], plan.bed)]),
  );
  const flags = evaluateGates(figures, plan.gates ?? {}).map((result): GateResult => {
    const reason = exemption(result.gate, plan, level);
    if (reason === null) return { ...result, source: "flag" };
    const why = `${result.why} (exempt: ${reason})`;
    return { ...result, source: "flag", verdict: "exempt", why };
  });
  return [...evaluateGates(figures, own), ...flags];
}

/** The check `gates`; empty if the run has none. */
export function checkGates(
  results: readonly GateResult[],
  whyNot?: string,
): readonly CheckResult[] {
  if (results.length === 0) return [];
  const name = "gates";
  if (whyNot !== undefined) return [notJudged(name, whyNot)];
  const checks = results.map(({ verdict, why }): CheckResult => {
    return { name, verdict: verdict === "exempt" ? "pass" : verdict, why };
  });
  if (results.every(({ verdict }) => verdict === "exempt")) {
    return [notJudged(name, "the scenario is exempt from every gate flag")];
  }
  const missed = checks.filter(({ verdict }) => verdict !== "pass");
  const why = (missed.length > 0 ? missed : checks).map((check) => check.why).join("; ");
  const failed = results.flatMap(({ gate, verdict }) =>
    verdict === "fail" ? GATE_CONCERNS[gate] : [],
  );
  const concern = failed.includes("data") ? "data" : failed[0];
  return [{ name, verdict: composeVerdict(checks), why, ...(concern && { concern }) }];
}

/** Each time limit applies to the worst fault and site. */
export function evaluateGates(figures: GatedFigures, gates: Gates): readonly GateResult[] {
  return GATE_NAMES.flatMap((gate) => {
    const limit = gates[gate];
    if (limit === undefined) return [];
    const probed = compare(gate, figures, limit);
    const own = compareOwnCalls(gate, figures, limit);
    return {
      gate,
      source: "expect",
      limit,
      ...(own === null ? probed : worseOf(gate, probed, own)),
    };
  });
}

/** The check `own-calls`. It is listed only if the suite's client missed a fault. */
export function checkOwnCalls({
  ownCalls,
}: Pick<GatedFigures, "ownCalls">): readonly CheckResult[] {
  const fault = ownCalls?.stoppedBefore;
  if (fault === undefined) return [];
  const why = `your client made no call in measure() from ${fault} on, so its wait was not measured`;
  return [{ name: "own-calls", verdict: "unknown", why }];
}

/** Null if the gate is not about clients, or the suite measured no call. */
function compareOwnCalls(
  gate: GateName,
  { ownCalls }: GatedFigures,
  limit: number,
): Compared | null {
  if (ownCalls === undefined) return null;
  const { longestGapMs: gap, faultP99Ms: p99, availability, stoppedBefore } = ownCalls;
  // The faults that the client missed could have made each figure worse.
  const missed = stoppedBefore === undefined ? [] : [UNMEASURED];
  if (gate === "maxDowntimeMs") {
    const bounds = gap === null ? UNMEASURED : { ...gap, atMost: gap.atMost ?? NEVER };
    return compareBounds("longest gap", [bounds, ...missed], limit);
  }
  if (gate === "maxWriteLatencyMs") {
    const bounds = p99 === null ? UNMEASURED : { atLeast: p99, atMost: p99 };
    return compareBounds("p99 latency", [bounds, ...missed], limit);
  }
  if (gate !== "minAvailability") return null;
  const isOpen = missed.length > 0 && availability !== null && availability >= limit;
  return compareAvailability(isOpen ? null : availability, limit);
}

function worseOf(gate: GateName, probed: Compared, own: Compared): Compared {
  const worst = gate === "minAvailability" ? Math.min : Math.max;
  const values = [probed, own].flatMap(({ value }) => value ?? []);
  return {
    value: values.length === 0 ? null : worst(...values),
    verdict: composeVerdict([probed, own].map((result) => ({ ...result, name: gate }))),
    why: `${probed.why}; your calls: ${own.why}`,
  };
}

function compare(gate: GateName, figures: GatedFigures, limit: number): Compared {
  if (gate === "minAvailability") return compareAvailability(figures.availability, limit);
  if (gate === "maxLostWrites") return compareLostWrites(figures, limit);
  if (gate === "maxRpoMs") return compareRpo(figures, limit);
  if (gate === "maxDivergenceBlocks") return compareDivergence(figures, limit);
  return compareTime(gate, figures.recovery, limit);
}

function exemption(
  gate: GateName,
  { expect, converge }: GatedPlan,
  level: number | null,
): string | null {
  // An intended outage does not excuse lost data.
  if (gate === "maxLostWrites" || gate === "maxRpoMs") return null;
  if (gate === "maxDivergenceBlocks") return level === 1 ? "Level 1 has only one copy" : null;
  if (expect.intendedOutage !== undefined) return "the outage is intended";
  const isAwaited = converge === "duplex" || converge === "redundant" || converge === "resolved";
  if (gate !== "maxRedundancyMs" || isAwaited) return null;
  return "the scenario does not wait for redundancy";
}

type Compared = Pick<GateResult, "value" | "why"> & Pick<CheckResult, "verdict">;

/** `value` is the lower bound where the time is not known exactly. */
export function compareTime(
  gate: keyof typeof TIMES,
  recovery: readonly Recovery[],
  limit: number,
): Compared {
  const { label, bounds } = TIMES[gate];
  return compareBounds(label, recovery.length === 0 ? [UNMEASURED] : recovery.map(bounds), limit);
}

function compareBounds(label: string, all: readonly Bounds[], limit: number): Compared {
  const atLeast = Math.max(...all.map((one) => one.atLeast));
  const atMost = Math.max(...all.map((one) => one.atMost));
  const wanted = `limit ${limit} ms`;
  if (atLeast === NEVER) {
    return { value: null, verdict: "fail", why: `redundancy was not restored, ${wanted}` };
  }
  if (atLeast === 0 && atMost === NEVER) {
    return { value: null, verdict: "unknown", why: `${label} was not measured, ${wanted}` };
  }
  const upper = atMost === NEVER ? " or more" : ` to ${atMost.toFixed(1)} ms`;
  const why = `${label} ${atLeast.toFixed(1)} ms${atLeast === atMost ? "" : upper}, ${wanted}`;
  if (atMost <= limit) return { value: atLeast, verdict: "pass", why };
  return { value: atLeast, verdict: atLeast > limit ? "fail" : "unknown", why };
}

function compareAvailability(value: number | null, limit: number): Compared {
  const percent = (share: number): string => `${Number((share * 100).toFixed(4))} %`;
  const found = value === null ? "was not measured" : percent(value);
  const why = `availability ${found}, minimum ${percent(limit)}`;
  if (value === null) return { value, verdict: "unknown", why };
  return { value, verdict: value >= limit ? "pass" : "fail", why };
}

/** The limit is for each VM. */
function compareLostWrites(figures: GatedFigures, limit: number): Compared {
  const all = lossOf(figures);
  const losses = figures.vms?.map(({ lost }) => lost) ?? [all];
  const value = Math.max(...losses.map(({ acknowledged }) => acknowledged));
  const isSplit = figures.splitBrain?.isResolved === false;
  if (value <= limit && (isSplit || all.isUnchecked === true)) {
    const doubt = isSplit ? "depend on how the split brain is resolved" : "were not counted";
    return { value: null, verdict: "unknown", why: `lost writes ${doubt}, limit ${limit}` };
  }
  const why = `${value} acknowledged writes lost, limit ${limit}`;
  return { value, verdict: value <= limit ? "pass" : "fail", why };
}

function compareDivergence({ divergence }: GatedFigures, limit: number): Compared {
  const { peakBlocks: value = null } = divergence;
  const found = value === null ? "was not measured" : counted(value, "block");
  const why = `peak divergence ${found}, limit ${counted(limit, "block")}`;
  if (value === null) return { value, verdict: "unknown", why };
  return { value, verdict: value <= limit ? "pass" : "fail", why };
}

/** Without a promotion, the replication lag shows what a disaster would have lost. */
function compareRpo(figures: GatedFigures, limit: number): Compared {
  const { dr, splitBrain } = figures;
  const lost = lossOf(figures);
  const lagMs = dr?.promotions.length === 0 ? dr.lagMs.max : 0;
  const splitMs = splitBrain ? (splitBrain.durationMs ?? null) : 0;
  const value = Math.max(lost.oldestMs ?? 0, lagMs ?? 0, splitMs ?? 0);
  const isAgeUnknown =
    lost.isUnchecked === true || (lost.acknowledged > 0 && lost.oldestMs === null);
  if (value <= limit && (isAgeUnknown || lagMs === null || splitMs === null)) {
    return { value: null, verdict: "unknown", why: `the RPO was not measured, limit ${limit} ms` };
  }
  const basis = value > 0 && value === lagMs ? " (the highest replication lag)" : "";
  const why = `RPO ${value.toFixed(1)} ms${basis}, limit ${limit} ms`;
  return { value, verdict: value <= limit ? "pass" : "fail", why };
}

function downtimeBounds(recovery: Recovery): Bounds {
  const { interruptionMs, measuredMs, resolutionMs, silentMs = 0 } = recovery;
  const measured = measuredMs ?? 0;
  const error = resolutionMs ?? 0;
  if (interruptionMs !== null && error <= RESOLUTION_MAX_MS) {
    return { atLeast: interruptionMs, atMost: interruptionMs };
  }
  const hasEnded = measuredMs !== null && silentMs === 0;
  return {
    atLeast: Math.max(silentMs, measured - error),
    atMost: hasEnded ? measured + error : NEVER,
  };
}

function redundancyBounds({ redundantMs }: Recovery): Bounds {
  return { atLeast: redundantMs ?? NEVER, atMost: redundantMs ?? NEVER };
}

function latencyBounds({ writeLatencyMs }: Recovery): Bounds {
  if (writeLatencyMs === null) return UNMEASURED;
  const { n, p99, unanswered } = writeLatencyMs.during;
  if (p99 === null) return UNMEASURED;
  // Above 1 %, the p99 is the wait of an unanswered write and so only a lower bound.
  return { atLeast: p99, atMost: unanswered > n / 100 ? NEVER : p99 };
}

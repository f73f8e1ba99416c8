/** Gates: limits on a run's figures. A value that could not be measured never passes. */
import { RESOLUTION_MAX_MS } from "../../../harness/check/recovery/recovery.ts";
import { composeVerdict } from "../../../harness/check/verdict.ts";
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

export type GatedFigures = Pick<VerdictDocument, "recovery" | "availability">;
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

/** Evaluates the scenario's own gates, then those of the flags. Only flags have exemptions. */
export function gatesOfRun(plan: GatedPlan, figures: GatedFigures): readonly GateResult[] {
  const own = Object.fromEntries(
    GATE_NAMES.map((gate) => [gate, limitFor(plan.expect[gate], plan.bed)]),
  );
  const flags = evaluateGates(figures, plan.gates ?? {}).map((result): GateResult => {
    const reason = exemption(result.gate, plan);
    if (reason === null) return { ...result, source: "flag" };
    return {
      ...result,
      source: "flag",
      verdict: "exempt",
      why: `${result.why} (exempt: ${reason})`,
    };
  });
  return [...evaluateGates(figures, own), ...flags];
}

/** The check `gates`; empty if the run has none. */
export function checkGates(results: readonly GateResult[]): readonly CheckResult[] {
  if (results.length === 0) return [];
  const name = "gates";
  const checks = results.map(({ verdict, why }): CheckResult => {
    return { name, verdict: verdict === "exempt" ? "pass" : verdict, why };
  });
  const missed = checks.filter(({ verdict }) => verdict !== "pass");
  const why = (missed.length > 0 ? missed : checks).map((check) => check.why).join("; ");
  return [{ name, verdict: composeVerdict(checks), why }];
}

/** Each time limit applies to the worst fault and site. */
export function evaluateGates(figures: GatedFigures, gates: Gates): readonly GateResult[] {
  return GATE_NAMES.flatMap((gate) => {
    const limit = gates[gate];
    if (limit === undefined) return [];
    const found =
      gate === "minAvailability"
        ? compareAvailability(figures.availability, limit)
        : compareTime(gate, figures.recovery, limit);
    return { gate, source: "expect", limit, ...found };
  });
}

function exemption(gate: GateName, { expect, converge }: GatedPlan): string | null {
  if (expect.intendedOutage !== undefined) return "the outage is intended";
  const isRestored = converge === "duplex" || converge === "resolved";
  return gate === "maxRedundancyMs" && !isRestored ? "the scenario does not wait for duplex" : null;
}

type Compared = Pick<GateResult, "value" | "why"> & Pick<CheckResult, "verdict">;

/** `value` is the lower bound where the time is not known exactly. */
export function compareTime(
  gate: keyof typeof TIMES,
  recovery: readonly Recovery[],
  limit: number,
): Compared {
  const { label, bounds } = TIMES[gate];
  const all = recovery.length === 0 ? [UNMEASURED] : recovery.map(bounds);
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

function downtimeBounds(recovery: Recovery): Bounds {
  const { interruptionMs, measuredMs, resolutionMs, silentMs = 0 } = recovery;
  const [measured, error] = [measuredMs ?? 0, resolutionMs ?? 0];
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
  if (writeLatencyMs === undefined) return UNMEASURED;
  const { n, p99, unanswered } = writeLatencyMs.during;
  if (p99 === null) return UNMEASURED;
  // Above 1 %, the p99 is the wait of an unanswered write and so only a lower bound.
  return { atLeast: p99, atMost: unanswered > n / 100 ? NEVER : p99 };
}

/**
 * Derives a run's key figures, such as downtime and lost writes, from its stored verdict. Every
 * report format, summary and comparison calls `figuresOf`, so they all agree. A `Recovery` is what
 * one fault cost the clients of one site and VM. A gate is a limit on a figure.
 */
import { lossOf, lostWritesOf } from "../../harness/check/durability/loss.ts";
import { WORST_FIRST } from "../../harness/check/verdict.ts";
import type {
  CheckResult,
  Crash,
  Intermittent,
  PartResult,
  Recovery,
  VerdictDocument,
} from "../../harness/record/types.ts";
import { whole } from "./format.ts";
import { largest } from "./lists.ts";

/** A circumstance that changes how the figures should be read. */
export interface Caveat {
  readonly kind:
    | "violated as expected"
    | "writes given up"
    | "intended outage"
    | "unavailable by design"
    | "exempt from a gate"
    | "overloaded machine"
    | "not fully tested";
  readonly why: string;
}

/**
 * Times are in milliseconds. Null means not measured, and is never shown as 0. A wait that did not
 * end is infinite, so that no maximum or median drops it.
 */
export interface RunFigures {
  /** The fault, site and VM with the longest downtime. */
  readonly worst: Recovery | null;
  /** The downtime of `worst`; see `spanOf`. */
  readonly downtimeMs: number | null;
  /** The longest time from a fault until the system was redundant again. */
  readonly redundancyMs: number | null;
  /** The longest wait of a suite's own calls for a success; the upper bound if it is a range. */
  readonly ownGapMs: number | null;
  /** How much longer that wait was than the downtime. The failover's own noise cancels out of it. */
  readonly ownDelayMs: number | null;
  /** The longest that a user's application took to serve again after its service was back. */
  readonly applicationWaitMs: number | null;
  /** The median latency of a suite's own calls. */
  readonly ownP50Ms: number | null;
  /** The most blocks in which the copies differed at one time. */
  readonly peakBlocks: number | null;
  readonly availability: number | null;
  /** The median write latency before the first fault. */
  readonly writeP50Ms: number | null;
  /** The worst p99 write latency during any fault. */
  readonly faultWriteP99Ms: number | null;
  /** The most probe writes that failed or timed out during any fault. */
  readonly failedRequests: number | null;
  /** The highest lag of a recovery site. */
  readonly lagMs: number | null;
  /** The most losses of redundancy after any fault. */
  readonly redundancyLosses: number | null;
  readonly lostWrites: number | null;
  /** Blocks that differ although both hosts consider them in sync. */
  readonly silentBlocks: number | null;
  /** The checks that did not pass, failures first. */
  readonly problems: readonly CheckResult[];
  /** Why the run did not pass, as sentences. Empty if it did. */
  readonly reasons: readonly string[];
  readonly caveats: readonly Caveat[];
}

export function figuresOf(run: VerdictDocument): RunFigures {
  const { recovery, checks, broken } = run;
  const worst = longestOf(recovery);
  const downtimeMs = worst === null || worst.brokenRule !== undefined ? null : spanOf(worst);
  const isJudged = (name: string): boolean =>
    checks.some((check) => check.name === name && check.verdict !== "unknown");
  const problems = WORST_FIRST.flatMap((verdict) =>
    verdict === "pass" ? [] : checks.filter((check) => check.verdict === verdict),
  );
  return {
    worst,
    downtimeMs,
    redundancyMs: largest(recovery.map(({ redundantMs }) => redundantMs ?? Infinity)),
    ...ownFiguresOf(run, downtimeMs),
    applicationWaitMs: largest(recovery.map((entry) => entry.applicationWaitMs ?? null)),
    peakBlocks: run.divergence.peakBlocks ?? null,
    availability: run.availability,
    writeP50Ms: run.calmWriteMs?.p50 ?? null,
    faultWriteP99Ms: largest(recovery.map(faultWriteP99Of)),
    failedRequests: largest(recovery.map(failuresDuring)),
    lagMs: run.dr?.lagMs.max ?? null,
    redundancyLosses: largest(recovery.map((entry) => entry.redundancyLosses)),
    lostWrites: lostWritesOf(run),
    silentBlocks: isJudged("divergence") ? run.divergence.silentBlocks : null,
    problems,
    reasons: [
      ...(broken === null ? [] : [`${broken.code}: ${broken.message}`]),
      ...problems.map(({ name, why }) => `${name}: ${why}`),
      ...(run.intermittent === undefined ? [] : [intermittenceOf(run.intermittent)]),
      ...(run.parts === undefined ? [] : [`cause: ${causeAmong(run.parts)}`]),
      ...strictnessOf(run).map((text) => `note: ${text}`),
    ],
    caveats: caveatsOf(run),
  };
}

function ownFiguresOf(
  { ownCalls }: VerdictDocument,
  downtimeMs: number | null,
): Pick<RunFigures, "ownGapMs" | "ownDelayMs" | "ownP50Ms"> {
  const gap = ownCalls?.longestGapMs ?? null;
  const delayMs = (gap?.atMost ?? Infinity) - (downtimeMs ?? Infinity);
  return {
    ownGapMs: gap === null ? null : (gap.atMost ?? Infinity),
    ownDelayMs: Number.isFinite(delayMs) ? Math.max(0, delayMs) : null,
    ownP50Ms: ownCalls?.latencyMs.p50 ?? null,
  };
}

function failuresDuring({ writeLatencyMs }: Recovery): number | null {
  const during = writeLatencyMs?.during;
  return during === undefined ? null : during.failed + during.unanswered;
}

/** Infinite if every write during the fault was refused. */
export function faultWriteP99Of({ writeLatencyMs }: Recovery): number | null {
  const { p99 = null, failed = 0 } = writeLatencyMs?.during ?? {};
  return p99 ?? (failed > 0 ? Infinity : null);
}

/** Which parts of a failed `replace` fail it alone. */
export function causeAmong(parts: readonly PartResult[]): string {
  const named = (isWanted: (verdict: PartResult["verdict"]) => boolean): string =>
    parts.flatMap(({ part, verdict }) => (isWanted(verdict) ? `the ${part}` : [])).join(", ");
  const failed = named((verdict) => verdict === "fail");
  const passed = named((verdict) => verdict === "pass");
  const open = named((verdict) => verdict !== "fail" && verdict !== "pass");
  if (failed === "" && open === "") return `a combination. Each of these passed alone: ${passed}`;
  return [
    failed === "" ? "not found" : failed,
    ...(passed === "" ? [] : [`Passed alone: ${passed}`]),
    ...(open === "" ? [] : [`No result alone: ${open}`]),
  ].join(". ");
}

/** Such as `app crashed 3 times with status 1`. */
export function crashText({ service, count, status }: Crash): string {
  const times = count === 1 ? "" : ` ${whole(count)} times`;
  return `${service} crashed${times} with ${status === null ? "SIGKILL" : `status ${status}`}`;
}

function intermittenceOf({ after }: Intermittent): string {
  const other = after.length === 0 ? "" : `, or depend on the cells before it: ${after.join(", ")}`;
  return `A repeat on a fresh stack did not show this. It may depend on timing${other}.`;
}

/** No request depended on what the faults hit, and nothing else is wrong with the run. */
export function isIdle({ verdict, checks }: VerdictDocument): boolean {
  const open = checks.filter((check) => check.verdict !== "pass");
  return verdict === "unknown" && open.length === 1 && open[0]?.name === "exercised";
}

/** Such as `98 × 503`. Undefined if the system does not count them. */
export function failuresOf({ system }: VerdictDocument): readonly string[] | undefined {
  return system?.failures?.map(({ status, count }) => `${whole(count)} × ${status}`);
}

export function hasCaveat({ caveats }: RunFigures, wanted: Caveat["kind"]): boolean {
  return caveats.some(({ kind }) => kind === wanted);
}

export function isExpectedViolation(check: CheckResult): boolean {
  return check.code === "violated-as-expected";
}

function caveatsOf(run: VerdictDocument): readonly Caveat[] {
  const { checks, gates = [], intendedOutage, unavailableByDesign = [], overload } = run;
  const of = (kind: Caveat["kind"], reasons: readonly (string | undefined)[]): Caveat[] =>
    [...new Set(reasons)].flatMap((why) => (why === undefined ? [] : { kind, why }));
  const violated = checks.filter(isExpectedViolation).map(({ name }) => name);
  const byDesign = unavailableByDesign.map(({ why }) => why);
  const exempt = gates.filter(({ verdict }) => verdict === "exempt").map(({ why }) => why);
  return [
    ...of("violated as expected", violated),
    ...of("writes given up", [lossOf(run).givenUp?.toString()]),
    ...of("intended outage", [intendedOutage]),
    ...of("unavailable by design", byDesign),
    ...of("exempt from a gate", exempt),
    ...of("overloaded machine", [overload]),
    ...of("not fully tested", run.system?.warnings ?? []),
  ];
}

export function caveatText({ kind, why }: Caveat): string {
  const isSelfContained = kind === "exempt from a gate" || kind === "overloaded machine";
  return isSelfContained ? why : `${kind}: ${why}`;
}

/** The recovery with the longest downtime; null if no fault was injected. */
export function longestOf(recovery: readonly Recovery[]): Recovery | null {
  return recovery.reduce<Recovery | null>(
    (worst, entry) => (worst === null || spanOf(entry) > spanOf(worst) ? entry : worst),
    null,
  );
}

/** Downtime in milliseconds: the upper bound if measured coarsely, infinite if it never ended. */
export function spanOf({ interruptionMs, measuredMs, resolutionMs, silentMs }: Recovery): number {
  if (interruptionMs !== null) return interruptionMs;
  const isEnded = measuredMs !== null && silentMs === undefined;
  return isEnded ? measuredMs + (resolutionMs ?? 0) : Number.POSITIVE_INFINITY;
}

/** Where the test was stricter than a usual machine. That matters only if the run did not pass. */
export function strictnessOf({ verdict, system }: VerdictDocument): readonly string[] {
  return verdict === "pass" ? [] : (system?.strictness ?? []);
}

/**
 * Turns a run's stored verdict into labelled figures (`Fact`s). The terminal and the HTML report
 * both render `summaryView`, so they agree.
 *
 * The bed is the test bed: the environment of the run. A stack is the running services of a user's
 * compose file. A gate is a limit on a figure, and an audit is a comparison of the replicas.
 */
import { lossOf } from "../../harness/check/durability/loss.ts";
import { worstVerdict } from "../../harness/check/verdict.ts";
import { usesServices } from "../../harness/record/beds.ts";
import { protectionLevelOf } from "../../harness/record/level.ts";
import type { CheckResult, GateName, VerdictDocument } from "../../harness/record/types.ts";
import { storedCommand } from "../../harness/support/command-line.ts";
import { peakDivergence } from "./divergence.ts";
import { drFacts, drWarnings } from "./dr.ts";
import { type Fact, minor, optional, unknown } from "./fact.ts";
import { failoverFacts } from "./failovers.ts";
import { causeAmong, crashText, figuresOf, isExpectedViolation, strictnessOf } from "./figures.ts";
import { counted, formatMs, instant, labelOfKey, whole } from "./format.ts";
import { groupBy } from "./lists.ts";
import { ownCallErrors, ownCallsFact } from "./own-calls.ts";
import { type QuoteView, quoteViews } from "./quotes.ts";
import { type RecoveryView, recoveryView, worstLatency } from "./recovery.ts";
import { failedByReply, failedRequests } from "./requests.ts";
import { returnOf } from "./returns.ts";
import { minorIfRoutine } from "./routine.ts";
import { slowestRecoveries, vmFacts } from "./vms.ts";

export interface SummaryView {
  readonly setting: string;
  readonly replay: string;
  /** Why the run did not pass, most serious first, and then the services that crashed. */
  readonly problems: readonly Fact[];
  /** The failed replies and error lines behind the problems. */
  readonly quotes: readonly QuoteView[];
  /** What a run that passed has exercised and checked, and what it has not. */
  readonly tested: readonly Fact[];
  /** Empty unless the run was a series of failovers. */
  readonly failovers: readonly Fact[];
  readonly recoveries: readonly RecoveryView[];
  /** The longest downtime, with the slowest return to redundancy; null if none was measured. */
  readonly worst: RecoveryView | null;
  readonly worstLatency: readonly Fact[];
  /** Empty unless the run had several VMs. */
  readonly vms: readonly Fact[];
  readonly gates: readonly Fact[];
  /** Lost writes, divergence and availability. */
  readonly headline: readonly Fact[];
  /** The same for the terminal, which always counts the failed requests. */
  readonly glance: readonly Fact[];
  /** Circumstances that change how the figures should be read. */
  readonly warnings: readonly Fact[];
  readonly details: readonly Fact[];
}

export function summaryView(document: VerdictDocument): SummaryView {
  const { seed, bed, operations, proxy, commit, isCold } = document;
  const { system } = document;
  const { ok, fail, info } = operations;
  const { worst, problems: troubles } = figuresOf(document);
  const isStack = usesServices(bed);
  const view = worst === null ? null : recoveryView(worst, isStack, isCold);
  const gated = (fact: Fact, ...names: GateName[]): Fact => withGateTone(fact, names, document);
  return {
    setting: `seed ${seed}, bed ${bed}, ${subjectOf(document)}`,
    replay: storedCommand(document.replay),
    problems: [
      ...problems(document, troubles),
      ...optional("cause", document.parts && causeAmong(document.parts)),
      ...strictnessOf(document).map((value) => ({ label: "note", value })),
      ...(system?.crashes ?? []).flatMap((crash) =>
        optional("finding", crashText(crash), "unknown"),
      ),
    ],
    quotes: quoteViews(document),
    tested: [
      ...optional("exercised", document.tested?.summary),
      ...optional("not exercised", document.tested && system?.notExercised?.join(", "), "unknown"),
    ],
    failovers: failoverFacts([document]),
    recoveries: slowestRecoveries(document).map((entry) => recoveryView(entry, isStack, isCold)),
    vms: vmFacts(document),
    worst: view && {
      ...view,
      downtime: gated(view.downtime, "maxDowntimeMs"),
      facts: view.facts.map((fact) => returnOf(document, fact)),
    },
    ...mainFigures(document),
    worstLatency: worstLatency(document).map((fact) => gated(fact, "maxWriteLatencyMs")),
    gates: gates(document),
    warnings: warningsOf(document),
    details: [
      ...drFacts(document),
      // Checkpoints change what a latency means, so their cost is always shown.
      ...(system?.figures?.["checkpointPauseMs"] === undefined
        ? minor(systemFigures(document))
        : systemFigures(document)),
      ...minor([
        ...(document.splitBrain === null ? [{ label: "split brain", value: "none" }] : []),
        ...writeLatency(document),
        {
          label: "operations",
          value: `${whole(ok)} ok, ${whole(fail)} failed, ${whole(info)} indeterminate`,
          ...(info > 0 && { detail: "a 500 or no reply" }),
        },
        passedChecks(document),
      ]),
      ...unjudged(document).map(minorIfRoutine),
      ...minor([
        ...optional("proxy", proxy),
        ...optional("commit", commit && `${commit} (Faultline)`),
      ]),
    ],
  };
}

function mainFigures(document: VerdictDocument): Pick<SummaryView, "headline" | "glance"> {
  const gated = (fact: Fact, ...names: GateName[]): Fact => withGateTone(fact, names, document);
  const first = [
    ...(document.ownCalls ? [gated(ownCallsFact(document.ownCalls), "maxDowntimeMs")] : []),
    gated(lostWrites(document), "maxLostWrites", "maxRpoMs"),
  ];
  const diverged = differences(document);
  const available = gated(availability(document), "minAvailability");
  return {
    headline: [...first, ...failedByReply(document), ...diverged, available],
    glance: [...first, ...failedRequests(document), ...diverged, ...minor([available])],
  };
}

/** One row for the checks that have the same reason. */
function unjudged(document: VerdictDocument): readonly Fact[] {
  const checks = notJudgedOf(document).filter(({ name }) => name !== "divergence");
  return [...groupBy(checks, ({ why }) => why)].map(([why, group]) => {
    return { label: "not judged", value: group.map(({ name }) => name).join(", "), detail: why };
  });
}

function takenOver({ checks }: VerdictDocument): readonly Fact[] {
  const names = checks.flatMap(({ name, isTakenOver }) => (isTakenOver ? name : []));
  const detail = "from the stored verdict, since this read-back cannot be checked again";
  return names.length === 0 ? [] : [{ label: "taken over", value: names.join(", "), detail }];
}

function warningsOf(document: VerdictDocument): readonly Fact[] {
  const { system, intendedOutage } = document;
  return [
    ...splitBrain(document),
    ...ownCallErrors(document.ownCalls),
    ...optional("warning", document.overload, "unknown"),
    ...optional("outage", intendedOutage && `intended: ${intendedOutage}`, "unknown"),
    ...expectedViolations(document),
    ...takenOver(document),
    ...document.checks.flatMap(({ code, why }) =>
      optional("allowed", code === "allowed" ? why : undefined, "unknown"),
    ),
    ...document.checks.flatMap(({ code, why }) =>
      optional("warning", code === "refused-for-good" ? why : undefined, "unknown"),
    ),
    ...(system?.warnings ?? [])
      .filter((text) => !document.stories?.some(({ remedy }) => remedy === text))
      .flatMap((text) => optional("warning", text, "unknown")),
    ...(system?.notes ?? []).map((value) => minorIfRoutine({ label: "note", value })),
    ...outages(document),
    ...drWarnings(document),
  ];
}

function subjectOf({ level, system }: VerdictDocument): string {
  if (protectionLevelOf({ level }) === null)
    return `${system?.name} ${system?.version ?? ""}`.trim();
  const guest = level > 1 && system?.version !== undefined ? `, ${system.version}` : "";
  return `level ${level}${guest}`;
}

/** Whether there are replicas to compare. A stack has them only if its client compared some. */
function hasCopies({ bed, checks }: VerdictDocument): boolean {
  return !usesServices(bed) || checks.some(({ name }) => name === "divergence");
}

/** The checks that had no data. Omits `divergence` where there are no replicas. */
export function notJudgedOf(document: VerdictDocument): NonNullable<VerdictDocument["notJudged"]> {
  const { notJudged = [] } = document;
  return hasCopies(document) ? notJudged : notJudged.filter(({ name }) => name !== "divergence");
}

function differences(document: VerdictDocument): readonly Fact[] {
  if (protectionLevelOf(document) === null) return hasCopies(document) ? [copies(document)] : [];
  if (document.level < 2) return [];
  const audit = divergence(document);
  const peak = peakDivergence(document.divergence);
  if (peak === null) return [audit];
  const gated = withGateTone(peak, ["maxDivergenceBlocks"], document);
  if (audit.tone !== undefined) return [gated, { ...audit, label: "disk audit" }];
  return [{ ...gated, detail: `${gated.detail}; 0 undetected mismatches` }];
}

/** Marks a figure whose gate did not pass. */
function withGateTone(
  fact: Fact,
  names: readonly GateName[],
  { gates = [] }: VerdictDocument,
): Fact {
  const own = gates.filter(({ gate }) => names.includes(gate)).map(({ verdict }) => verdict);
  const tone = worstVerdict([...own, fact.tone ?? "pass"]);
  return tone === "pass" ? fact : { ...fact, tone };
}

function problems({ broken }: VerdictDocument, checks: readonly CheckResult[]): readonly Fact[] {
  const failed = checks.map(({ name, verdict, why }) => ({
    label: verdict,
    value: `${name}: ${why}`,
    tone: verdict,
  }));
  if (broken === null) return failed;
  return [
    { label: broken.code, value: broken.message, tone: "broken" },
    { label: "hint", value: broken.hint },
    ...failed,
  ];
}

function expectedViolations({ checks }: VerdictDocument): readonly Fact[] {
  return checks
    .filter(isExpectedViolation)
    .map(({ name, why }) => ({ label: "finding", value: `${name} ${why}`, tone: "unknown" }));
}

/** A check that did not pass gives its reason once, among the problems. */
const SEE_ABOVE = "see above";

/** A count of zero means nothing unless its check ran and reached a result. */
function ifChecked(
  label: string,
  check: CheckResult | undefined,
  describe: (check: CheckResult) => Pick<Fact, "value" | "detail">,
): Fact {
  if (check === undefined) return unknown(label, "not checked");
  if (check.verdict === "unknown") return unknown(label, SEE_ABOVE);
  const { value, detail = "" } = describe(check);
  if (check.verdict === "pass") return { label, value, detail };
  return { label, value, detail: detail === check.why ? SEE_ABOVE : detail, tone: "fail" };
}

function lostWrites(document: VerdictDocument): Fact {
  const label = "lost writes";
  const { acknowledged, oldestMs, givenUp, isUnchecked = false } = lossOf(document);
  const check = document.checks.find(({ name }) => name === "durability");
  if (acknowledged === 0) {
    if (isUnchecked && check !== undefined) return unknown(label, SEE_ABOVE);
    return ifChecked(label, check, ({ why }) => ({ value: "0", detail: why }));
  }
  const details = [
    ...(givenUp === undefined ? [] : [`${whole(givenUp)} given up`]),
    oldestMs === null ? SEE_ABOVE : `acknowledged up to ${formatMs(oldestMs)} before the loss`,
    ...(isUnchecked ? ["further losses were not checked"] : []),
  ];
  // A loss that the scenario or a forced promotion accepts is still a loss.
  const tone = check?.verdict === "fail" ? "fail" : "unknown";
  // A total shows the fewest writes that are lost, and neither which nor how old they are.
  const isByTotal = (document.stories ?? []).some(
    (story) => story.check === "durability" && story.reads.some((it) => it.finding === "totals"),
  );
  const least = isByTotal && oldestMs === null ? "at least " : "";
  return { label, value: least + whole(acknowledged), detail: details.join("; "), tone };
}

function divergence({ checks, divergence: found, vms }: VerdictDocument): Fact {
  const audits = checks.filter(({ name }) => name === "divergence" || name === "divergence-at-end");
  const check = audits.find(({ verdict }) => verdict === "fail") ?? audits[0];
  return ifChecked("divergence", check, ({ verdict, why }) => {
    const { knownBlocks, silentBlocks, way } = found;
    // The counts come from the first audit and leave out corrupt blocks.
    if (verdict === "fail" && silentBlocks === 0) return { value: "audit failed", detail: why };
    // The check's own sentence also has the sample size, but of one VM only.
    const counts = `${whole(silentBlocks)} undetected, ${whole(knownBlocks)} awaiting resync`;
    const detail = verdict === "pass" && vms === undefined ? why : counts;
    const value = counted(knownBlocks + silentBlocks, "block");
    return { value, detail: way === "two" ? `${detail}; both disks changed` : detail };
  });
}

function copies({ checks, notJudged = [], divergence: found }: VerdictDocument): Fact {
  const label = "divergence";
  const { unit, silentBlocks, knownBlocks } = found;
  const check = checks.find(({ name }) => name === label);
  const skipped = notJudged.find(({ name }) => name === label);
  if (check === undefined) return { label, value: "not checked", detail: skipped?.why ?? "" };
  if (check.verdict === "unknown" || unit === undefined) return unknown(label, SEE_ABOVE);
  const count = silentBlocks + knownBlocks;
  if (count === 0) return { label, value: "none", detail: check.why };
  const isFailed = checks.some(
    ({ name, verdict }) => verdict === "fail" && [label, "catch-up"].includes(name),
  );
  const detail = `${whole(silentBlocks)} diverged, ${whole(knownBlocks)} behind`;
  return { label, value: counted(count, unit), detail, tone: isFailed ? "fail" : "unknown" };
}

function availability({ availability: share, availabilityOverMs = null }: VerdictDocument): Fact {
  const label = "availability";
  if (share === null) return unknown(label, "not measured");
  const window =
    availabilityOverMs === null ? "" : `the ${(availabilityOverMs / 1_000).toFixed(1)} s `;
  // Rounding must not turn a failed write into 100 %.
  const percent = share < 1 ? Math.min(share * 100, 99.99) : 100;
  return {
    label,
    value: `${percent.toFixed(2)} %`,
    detail: `probe writes answered within 2 s, counting only ${window}after the first fault; this is not uptime`,
  };
}

function gates({ gates: results = [] }: VerdictDocument): readonly Fact[] {
  return results.map(({ verdict, why }) => ({
    label: `gate ${verdict}`,
    value: why,
    tone: verdict === "exempt" ? undefined : verdict,
  }));
}

function outages({ unavailableByDesign = [] }: VerdictDocument): readonly Fact[] {
  return unavailableByDesign.map(({ fromMs, durationMs, why }) => ({
    label: "unavailable",
    value: `by design for ${formatMs(durationMs)} from ${instant(fromMs)}: ${why}`,
    tone: "unknown",
  }));
}

function splitBrain({ splitBrain: split = null }: VerdictDocument): readonly Fact[] {
  if (split === null) return [];
  const parts = split.sides.map(({ host, acknowledged, readBack, blocks }) => {
    const changed = blocks === null ? "" : `, ${counted(blocks, "block")} changed`;
    const writes = counted(acknowledged, "acknowledged write");
    return `${writes} only on ${host} (${whole(readBack)} read back${changed})`;
  });
  if (split.bothBlocks !== null)
    parts.push(`${counted(split.bothBlocks, "block")} changed on both`);
  const lost = split.sides.find(({ host }) => host === split.discarded);
  if (lost !== undefined)
    parts.unshift(`${counted(lost.acknowledged, "write")} of ${lost.host} discarded`);
  const duration = split.durationMs === undefined ? "" : ` for ${formatMs(split.durationMs)}`;
  const since = `from ${instant(split.fromMs)}${duration}${split.isResolved ? ", later resolved" : ""}`;
  return [{ label: "split brain", value: `${since}: ${parts.join("; ")}`, tone: "unknown" }];
}

/** The write latency before the first fault, unless the figures of a fault include it. */
function writeLatency({ calmWriteMs, recovery, isCold }: VerdictDocument): readonly Fact[] {
  if (calmWriteMs === undefined || recovery.some((entry) => entry.writeLatencyMs !== null))
    return [];
  const { n, p50, p95 } = calmWriteMs;
  const value =
    p50 === null || p95 === null ? "unknown" : `p50 ${formatMs(p50)}, p95 ${formatMs(p95)}`;
  return [
    {
      label: "write latency",
      value,
      detail: `${counted(n, "write")} before the first fault${isCold ? ", cold" : ""}`,
    },
  ];
}

/** A system names its own figures: `vmReboots` is shown as "VM reboots", `lagMs` as "lag". */
function systemFigures({ system }: VerdictDocument): readonly Fact[] {
  const { flushesPerCommit, mirroredBytesPerCommit, ...others } = system?.figures ?? {};
  const facts = Object.entries(others).map(([key, value]): Fact => {
    const label = labelOfKey(key);
    if (value === null) return unknown(label, "not measured");
    return { label, value: key.endsWith("Ms") ? formatMs(value) : value.toLocaleString("en-US") };
  });
  if (typeof flushesPerCommit !== "number") return facts;
  const kib = ((mirroredBytesPerCommit ?? 0) / 1_024).toFixed(1);
  const value = `${flushesPerCommit.toFixed(2)} flushes, ${kib} KiB mirrored`;
  return [{ label: "per commit", value, detail: "concurrent commits share a flush" }, ...facts];
}

function passedChecks({ checks }: VerdictDocument): Fact {
  const violated = checks.filter(isExpectedViolation);
  const names = checks
    .filter((check) => check.verdict === "pass" && !violated.includes(check))
    .map(({ name }) => name);
  const expected = violated.length === 0 ? "" : `${violated.length} violated as expected, `;
  const value = `${expected}${names.length} of ${checks.length} passed`;
  return { label: "checks", value, detail: [...new Set(names)].join(", ") };
}

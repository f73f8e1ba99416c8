/**
 * Collects the warnings of a `faultline limits` report: failed safety checks, link outages, an
 * overloaded machine, and known gaps between the test link and a real one.
 */
import { protectionLevelOf } from "../../harness/record/level.ts";
import { INITIAL_WINDOW, SEGMENT_BYTES } from "../../harness/record/tcp.ts";
import { describeAsGiven, describeDistance } from "./answer.ts";
import type { Curve, Findings, Point } from "./curves.ts";
import { endsOf } from "./flush-range.ts";
import { describeInterruptions } from "./link-history.ts";
import { allMeasurementsOf, askedRtt, FAILED_REQUEST_MS, subjectOf } from "./sweep.ts";

const UNCOUNTED =
  "This sweep has no count of round trips, so its answer holds only for the bed that ran it. " +
  "Measure again for an estimate that holds elsewhere.";

const EMULATED =
  "The VM ran on an emulated processor, so its times are not a real server's. Only its round trips carry over.";
const LIGHTENED =
  "Only the simulator ran this load. Real processes counted round trips and lost a site with one client.";
const CHECKPOINTED = "Level 3 was checkpointing, not lockstep: each reply waited for a checkpoint.";

/** Failed safety checks come first, and are those of every point. */
export function warningsOf(
  findings: Findings,
  isWanted: (point: Point) => boolean = () => true,
): readonly string[] {
  const { sweep, curves } = findings;
  const planned = sweep.levels.length * sweep.rttsMs.length;
  const done = sweep.measurements.filter((point) => sweep.rttsMs.includes(point.setRttMs)).length;
  const stopped = sweep.isCutShort === true ? ["The sweep stopped before its search ended."] : [];
  return [
    ...new Set(
      curves
        .flatMap(endsOf)
        .flatMap((curve) => curve.points.flatMap((point) => ofSafety(point, curve, findings))),
    ),
    ...describeInterruptions(findings),
    ...ofTime(findings),
    ...(done < planned ? [`The sweep stopped after ${done} of ${planned} points.`] : stopped),
    ...curves.flatMap((curve) => [
      ...new Set(
        (curve.byPlacement ?? [curve]).flatMap((own) =>
          own.points.filter(isWanted).flatMap((point) => ofPoint(point, own, findings)),
        ),
      ),
      ...new Set(endsOf(curve).flatMap((end) => ofCurve(end, findings))),
    ]),
    ...(sweep.basis === undefined ? [UNCOUNTED] : []),
    ...(sweep.guest?.isEmulated === true ? [EMULATED] : []),
    ...(sweep.guest?.isNative === true && sweep.levels.includes(3) ? [CHECKPOINTED] : []),
    ...(sweep.measurements.some(({ isLightened }) => isLightened) ? [LIGHTENED] : []),
    ...ofLinks(findings),
    ...(sweep.cautions ?? []),
  ];
}

/**
 * The first warnings about the distance that was asked, and a line that counts all others.
 * @param where a sentence that says where those are
 */
export function firstWarnings(findings: Findings, most: number, where: string) {
  const rttMs = askedRtt(findings.sweep);
  const own = warningsOf(findings, ({ setRttMs }) => rttMs === null || setRttMs === rttMs);
  const shown = own.slice(0, most);
  const hidden = warningsOf(findings).filter((warning) => !shown.includes(warning));
  const subject = own.length > most ? "Warnings not shown" : "Warnings about other distances";
  if (hidden.length > 0) shown.push(`${subject}: ${hidden.length}. ${where}.`);
  return { shown, hidden };
}

function ofSafety(point: Point, { level }: Curve, { sweep }: Findings): readonly string[] {
  const where = `${subjectOf(level, sweep)} at ${describeDistance(point.setRttMs, sweep)}`;
  return point.violations.map((why) => `${where} FAILED a safety check: ${why}.`);
}

function ofTime({ sweep }: Findings): readonly string[] {
  const points = allMeasurementsOf(sweep);
  const isOutOfTime = [sweep, ...points].some((part) => part.isOutOfTime === true);
  return isOutOfTime ? ["The test reached its time limit, so this is what was known by then."] : [];
}

function ofPoint(point: Point, curve: Curve, { sweep }: Findings): readonly string[] {
  const { level, cost } = curve;
  const { setRttMs, overload, incomplete, falseFailovers, requestMs, reachedPerSecond } = point;
  const placement = point.isAfterFailover === true ? " after a failover" : "";
  const where = `${subjectOf(level, sweep)} at ${describeAsGiven(setRttMs, sweep)}${placement}`;
  const warnings = (point.outages ?? []).map((outage) => `${where}: ${outage}`);
  // The answer itself gives the rate that a saturated application reaches.
  const isInAnswer = reachedPerSecond !== undefined && setRttMs === askedRtt(sweep);
  if (incomplete !== null && !isInAnswer) warnings.push(`${where}: ${incomplete}.`);
  if (incomplete === null && reachedPerSecond !== undefined)
    warnings.push(
      `${where}: this machine served only ${reachedPerSecond.toFixed(0)} requests a second. The estimate does not depend on it.`,
    );
  if (
    cost?.rttMs === setRttMs &&
    setRttMs > 0 &&
    cost.metric.kind === "write" &&
    cost.roundTrips.value === 0
  )
    warnings.push(
      `${where}: a write does not wait for the other site, so a site loss can lose it.`,
    );
  if (falseFailovers > 0) {
    warnings.push(
      `${where} lost protection without a failure, so its latencies may include unmirrored requests. ${adviceOn(point, curve)}.`,
    );
  }
  if (requestMs !== undefined && requestMs.failed > 0) {
    warnings.push(
      `${where}: ${requestMs.failed} of ${requestMs.n} requests failed. Each counts as ${FAILED_REQUEST_MS / 1_000} s.`,
    );
  }
  // A point stays on the curve only if the machine's speed cannot have changed its answer.
  if (overload.length > 0 && !point.isOnCurve) {
    const effect =
      askedRtt(sweep) === null ? "It is left out of the curve." : "That may have slowed it.";
    warnings.push(`${where}: machine overloaded (${overload.join("; ")}). ${effect}`);
  }
  return warnings;
}

/** For a point that lost protection without a failure. */
function adviceOn({ isDiskDropped }: Point, { level, linkUse }: Curve): string {
  if ((linkUse?.share ?? 0) >= 1) return "Its link is full";
  if (isDiskDropped === true) return "A host dropped its disk";
  return `Try a longer ${protectionLevelOf({ level }) === null ? "timeout in --option" : "--failure-timeout"}`;
}

const INEXACT_LOSS = {
  stalls:
    "Toxiproxy stalls a lost packet for up to 400 ms, which is too long on a busy connection. A limit may be too short.",
  firewall:
    "Lost packets are real, but are resent as on a LAN. A yes allows two more round trips for each; the figures do not.",
} as const;

/** Costs of a real link that the delaying proxy does not reproduce. */
function ofLinks({ sweep: { measurements } }: Findings): readonly string[] {
  const bytes = Math.max(0, ...measurements.map(({ largestBurst = 0 }) => largestBurst));
  // Slow start doubles the window in each round trip.
  const trips = Math.ceil(Math.log2(1 + bytes / (INITIAL_WINDOW * SEGMENT_BYTES))) - 1;
  const warnings: string[] = measurements.flatMap(({ inexactLoss, model }) =>
    inexactLoss === undefined || model !== undefined ? [] : INEXACT_LOSS[inexactLoss.by],
  );
  if (trips > 0) {
    warnings.push(
      `Up to ${Math.round(bytes / 1_000)} kB crossed the link at once. On a new or idle connection TCP needs ${trips} more round trip${trips === 1 ? "" : "s"} for that, which the figures leave out.`,
    );
  }
  if (measurements.some(({ hasFreeHandshakes }) => hasFreeHandshakes))
    warnings.push(
      "This proxy does not delay handshakes. Add a round trip for each new connection.",
    );
  return [...new Set(warnings)];
}

function ofCurve(curve: Curve, { sweep }: Findings): readonly string[] {
  const subject = subjectOf(curve.level, sweep);
  const usable = curve.points.filter((point) => point.isOnCurve).sort((a, b) => a.rttMs - b.rttMs);
  const answers = usable.map(({ answer }) => answer);
  if (answers.includes("no") && answers.lastIndexOf("yes") > answers.indexOf("no")) {
    return [
      `${subject} passes again beyond its first failing point, so noise may have set the limit. Repeat with more --samples.`,
    ];
  }
  if (!curve.marginal || askedRtt(sweep) !== null) return [];
  return [
    `${subject}: the limit's interval crosses an end of the measured range. Repeat with a wider range or more --samples.`,
  ];
}

/** The findings of a sweep in words, for the terminal and the page. */

import { isSimulated } from "../../harness/record/beds.ts";
import { KM_PER_MILE, milesOfRtt } from "../../harness/record/fibre.ts";
import type { Curve, Findings, Point } from "./curves.ts";
import { samplesNeeded } from "./objective.ts";
import type { Sweep } from "./sweep.ts";
import { subjectOf } from "./sweep.ts";

type Scale = Pick<Sweep, "unit" | "routeFactor">;

/** The straight-line distance of a round trip, in the sweep's unit. */
export function distanceOfRtt(rttMs: number, { unit, routeFactor }: Scale): number {
  return milesOfRtt(rttMs, routeFactor) * (unit === "km" ? KM_PER_MILE : 1);
}

export function describeDistance(rttMs: number, scale: Scale): string {
  return `${distanceOfRtt(rttMs, scale).toFixed(0)} ${scale.unit}`;
}

/** One sentence for all levels. */
export function answerOf(findings: Findings): string {
  const goals = findings.objectives.map(({ text }) => text).join(" and ");
  const clauses = findings.curves.map(
    (curve) => `${subjectOf(curve.level, findings.sweep)} ${clause(curve, findings)}`,
  );
  return `For ${goals}, ${clauses.join("; ")}.`;
}

function clause(curve: Curve, { sweep, objectives }: Findings): string {
  const { limit, range, breaksFirst, points } = curve;
  const at = (rttMs: number): string => describeDistance(rttMs, sweep);
  if (range === null) return `has no answer: ${whyUnknown(points)}`;
  const isObvious = objectives.every(({ text }) => text === breaksFirst);
  const cause = isObvious ? "" : `, where "${breaksFirst}" breaks first`;
  if (limit !== null) {
    const interval = `${distanceOfRtt(limit.low, sweep).toFixed(0)} to ${at(limit.high)}`;
    return `reaches ${at(limit.rttMs)} (${limit.rttMs.toFixed(1)} ms round trip, interval ${interval})${cause}`;
  }
  const end = (rttMs: number): string => `${at(rttMs)} (${rttMs.toFixed(1)} ms round trip)`;
  return curve.outcome === "beyond"
    ? `passes up to ${end(range.to)}, so its limit is beyond the measured range`
    : `fails at the nearest measured point, ${end(range.from)}${cause}`;
}

function whyUnknown(points: readonly Point[]): string {
  if (points.length === 0) return "no point was measured";
  if (!points.some(({ usable }) => usable)) return "the machine was overloaded at every point";
  return "the sweep has too few samples for that percentile";
}

/** What a reader must know before trusting the answer. */
export function warningsOf({ sweep, curves, objectives }: Findings): readonly string[] {
  const planned = sweep.levels.length * sweep.rttsMs.length;
  const done = sweep.measurements.length;
  const warnings = done < planned ? [`The sweep stopped after ${done} of ${planned} points.`] : [];
  // Below four samples in the tail, the true percentile may well exceed every sample.
  const wanted = 4 * Math.max(...objectives.map(({ metric }) => samplesNeeded(metric)));
  if (sweep.measurements.some(({ writesMs }) => writesMs.length > 0 && writesMs.length < wanted)) {
    warnings.push(`With fewer than ${wanted} samples per point, the interval is too narrow.`);
  }
  for (const { level, points, marginal } of curves) {
    for (const { setRttMs, overload, incomplete, violations, falseFailovers } of points) {
      const where = `${subjectOf(level, sweep)} at ${describeDistance(setRttMs, sweep)}`;
      warnings.push(...violations.map((why) => `${where} FAILED a safety check: ${why}.`));
      if (incomplete !== null) warnings.push(`${where}: ${incomplete}.`);
      if (falseFailovers > 0) {
        warnings.push(
          `${where} lost protection without a failure, so its latencies may include unmirrored requests. Try a longer ${level === 0 ? "timeout in --option" : "--failure-timeout"}.`,
        );
      }
      if (overload.length > 0) {
        warnings.push(`${where} is left out, machine overloaded: ${overload.join("; ")}.`);
      }
    }
    const results = points.filter(({ usable }) => usable).map(({ meets }) => meets);
    if (results.includes(false) && results.lastIndexOf(true) > results.indexOf(false)) {
      warnings.push(
        `${subjectOf(level, sweep)} passes again beyond its first failing point, so noise may have set the limit. Repeat with more --samples.`,
      );
    } else if (marginal) {
      warnings.push(
        `${subjectOf(level, sweep)}: the limit's interval crosses an end of the measured range. Repeat with a wider range or more --samples.`,
      );
    }
  }
  return warnings;
}

export function describeFit({ fit }: Curve): string {
  if (fit === null) return "too few usable points for a fit";
  const offset = `${fit.offsetMs < 0 ? "-" : "+"} ${Math.abs(fit.offsetMs).toFixed(2)} ms`;
  return `write p50 = ${fit.slope.toFixed(2)} × round trip ${offset}`;
}

export function describeSetup({ bed, proxy, routeFactor, conditions, system }: Sweep): string {
  const links = isSimulated(bed) ? "modelled links and disks, no CPU cost" : proxy;
  return `${[`Bed ${bed} (${links})`, `route factor ${routeFactor}`, ...conditions].join(", ")}.${system === undefined ? "" : " SIGKILL is not a power loss for this system."}`;
}

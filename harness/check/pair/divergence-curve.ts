/**
 * Reads the divergence of one VM's copies over time from a run's record. The verdict and the report
 * both use `divergenceCurve`, so the figures are those of the chart.
 */

import type { CurvePoint, DivergenceOverTime } from "../../record/divergence.ts";
import { eventsNamed, isEvent } from "../../record/events.ts";
import type { Divergence, HistoryLine, Micros, RunEvent } from "../../record/types.ts";
import { BLOCK_BYTES } from "../disk/disk-image.ts";
import { faultsOf } from "../shared/events.ts";
import { type ExposedWrites, exposedWrites } from "./exposed-writes.ts";

export interface DivergenceCurve {
  /** The last point is the end of the measurement. */
  readonly points: readonly CurvePoint[];
  readonly writes: ExposedWrites | null;
}

/**
 * The curve ends at the disk audit that follows the faults. After it, the harness heals the cluster
 * and deletes its own keys. Null if the hosts did not report from before the first fault.
 */
export function divergenceCurve(
  history: Iterable<HistoryLine>,
  events: readonly RunEvent[],
): DivergenceCurve | null {
  const [audit] = eventsNamed(events, "audit");
  const measured = audit === undefined ? events : events.slice(0, events.indexOf(audit));
  const samples = measured
    .filter((event) => isEvent(event, "divergence"))
    .filter(({ blocks, peakBlocks }) => Number.isFinite(blocks + peakBlocks));
  const [first] = samples;
  const last = samples.at(-1);
  const faultAt = eventsNamed(measured, "fault")[0]?.at ?? Number.POSITIVE_INFINITY;
  if (first === undefined || last === undefined || first.at > faultAt) return null;
  // The first resync, which protects a new VM, is no failure.
  const from = Math.max(first.at, protectedAt(measured.filter(({ at }) => at <= faultAt)));
  const atStart = samples.findLast(({ at }) => at <= from) ?? first;
  // The hosts are paused for the audit. That time does not count, but their last writes do.
  const paused = measured.find(({ what }) => what === "converged" || what === "not-converged");
  const to = Math.max(from, (paused ?? audit ?? measured.at(-1) ?? last).at);
  const audited = (audit?.knownBlocks ?? last.blocks) + (audit?.silentBlocks ?? 0);
  const blocks = Math.max(audited, last.recoveryBlocks ?? 0);
  const points = [
    { ...atStart, at: from, peakBlocks: atStart.blocks },
    ...samples.filter(({ at }) => at > from).map((it) => ({ ...it, at: Math.min(it.at, to) })),
    { ...last, at: to, blocks, peakBlocks: blocks },
  ];
  const writes = exposedWrites(history, events, audit?.at ?? to);
  const found = samples.filter(({ foundBlocks = 0 }) => foundBlocks > 0);
  let whole: readonly CurvePoint[] = points;
  for (const sample of found) whole = backdated(whole, sample, measured);
  return { points: whole, writes };
}

/** The faults that corrupt stored blocks at the moment of their injection. */
const CORRUPTING: readonly string[] = ["rot-disk", "damage-disk"];

/** Corrupt blocks differ from the fault on, and not only from when a host finds them. */
function backdated(
  points: readonly CurvePoint[],
  { at: foundAt, foundBlocks = 0 }: CurvePoint,
  events: readonly RunEvent[],
): readonly CurvePoint[] {
  const cause = faultsOf(events).findLast(
    ({ fault, at }) => at < foundAt && CORRUPTING.includes(fault),
  );
  const earlier = points.filter(({ at }) => at <= (cause?.at ?? 0));
  const last = earlier.at(-1);
  if (cause === undefined || last === undefined) return points;
  const later = [
    { ...last, at: cause.at, peakBlocks: last.blocks },
    ...points.slice(earlier.length),
  ];
  const until = Math.min(foundAt, points.at(-1)?.at ?? foundAt);
  const raised = later.map((point) =>
    point.at < until
      ? { ...point, blocks: point.blocks + foundBlocks, peakBlocks: point.peakBlocks + foundBlocks }
      : point,
  );
  return [...earlier, ...raised];
}

/** When every copy was first complete; 0 for a VM that starts unprotected. */
function protectedAt(events: readonly RunEvent[]): Micros {
  const paired = eventsNamed(events, "state").find(
    ({ derived }) => derived === "duplex" || derived === "pre-elected",
  );
  return Math.max(paired?.at ?? 0, eventsNamed(events, "dr-synced")[0]?.at ?? 0);
}

export function curveFigures({ points, writes }: DivergenceCurve): DivergenceOverTime {
  // Nothing says which writes a corrupt block held.
  const hasCorrupt = points.some(({ foundBlocks }) => foundBlocks !== undefined);
  let peakBlocks = 0;
  let durationUs = 0;
  for (const [index, point] of points.entries()) {
    peakBlocks = Math.max(peakBlocks, point.peakBlocks);
    if (point.blocks > 0) durationUs += (points[index + 1] ?? point).at - point.at;
  }
  return {
    peakBlocks,
    peakBytes: peakBlocks * BLOCK_BYTES,
    peakWrites: writes?.peak ?? null,
    ...((writes?.hasUncounted === true || hasCorrupt) && { hasUncountedWrites: true }),
    durationMs: durationUs / 1_000,
    endBlocks: points.at(-1)?.blocks ?? 0,
  };
}

/** Of several VMs: each figure is that of the worst one, as for the gate. */
export function worstCurveFigures(vms: readonly Divergence[]): DivergenceOverTime | null {
  if (vms.some(({ peakBlocks }) => peakBlocks === undefined)) return null;
  const worst = (figure: Exclude<keyof DivergenceOverTime, "hasUncountedWrites">): number =>
    Math.max(...vms.map((vm) => vm[figure] ?? 0));
  return {
    peakBlocks: worst("peakBlocks"),
    peakBytes: worst("peakBytes"),
    peakWrites: vms.every(({ peakWrites }) => peakWrites === null) ? null : worst("peakWrites"),
    ...(vms.some((vm) => vm.hasUncountedWrites) && { hasUncountedWrites: true }),
    durationMs: worst("durationMs"),
    endBlocks: worst("endBlocks"),
  };
}

/**
 * Builds synthetic input for the reports of `faultline limits`. A point is the measurements at one
 * distance, and a sweep is a series of points.
 */
import type { Basis, Measurement, Sweep } from "../../../../reports/limits/sweep.ts";

export const MEASURED: Basis = {
  source: "measured",
  processingMs: 1,
  flushMs: [1],
  isFailoverJudged: false,
  load: null,
};

/** Writes take the round trip plus 2 ms. The proxy adds 1 ms to what was requested. */
export const point = (rtt: number, more: Partial<Measurement> = {}): Measurement => ({
  level: 2,
  setRttMs: rtt - 1,
  rttBeforeMs: rtt,
  rttAfterMs: rtt,
  overload: [],
  writesMs: Array<number>(500).fill(rtt + 2),
  readsMs: [1, 1],
  writesPerSecondAt32: 32_000 / (rtt + 2),
  downtimeMs: 200 + 10 * rtt,
  resyncMs: 1_000,
  falseFailovers: 0,
  lostWrites: 0,
  divergentBlocks: 0,
  incomplete: null,
  violations: [],
  ...more,
});

export function sweepOf(measurements: Measurement[], more: Partial<Sweep> = {}): Sweep {
  return {
    schema: 2,
    startedAt: null,
    given: null,
    assumptions: [],
    commit: "",
    environment: {},
    bed: "sim",
    proxy: "",
    seed: 1,
    routeFactor: 1.5,
    unit: "miles",
    conditions: [],
    objectives: [],
    levels: [2],
    rttsMs: [],
    measurements,
    ...more,
  };
}

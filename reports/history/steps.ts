/**
 * Finds the builds at which a figure moved to a new level. A build is a step if it and the builds
 * after it all lie on one side of the level before it, further away than the series' own noise.
 * One slow build is therefore no step, and a quiet series shows smaller steps than a noisy one.
 */
import { median } from "../../harness/check/shared/stats.ts";

export interface Step {
  /** The first value of the new level. */
  readonly index: number;
  /** The medians before and after. */
  readonly from: number;
  readonly to: number;
  /** False while too few builds follow to rule out a passing disturbance. */
  readonly isConfirmed: boolean;
}

/** How many builds give a level at least, confirm it, and are looked at on each side. */
export const BUILDS = { least: 3, confirming: 5, around: 50 } as const;
/** The share of differences between neighbours that is noise. The rest may be steps and spikes. */
const NOISE_SHARE = 0.9;

/**
 * @param resolution the smallest difference that the figure can show
 * @param allowedRise from a level, before it would be a regression against a baseline
 */
export function stepsIn(
  values: readonly number[],
  resolution: number,
  allowedRise: (from: number) => number = () => Number.POSITIVE_INFINITY,
): readonly Step[] {
  const steps: Step[] = [];
  for (let index: number = BUILDS.least; index < values.length; index += 1) {
    const start = Math.max(steps.at(-1)?.index ?? 0, index - BUILDS.around);
    if (index - start < BUILDS.least) continue;
    const step =
      stepAt(values, start, index, resolution) ??
      (values.length - index < BUILDS.confirming
        ? freshRise(values, start, index, (from) => Math.max(resolution, allowedRise(from)))
        : null);
    if (step !== null) steps.push(step);
  }
  return steps;
}

/** The newest builds are too few to show a level, but would regress against any build before. */
function freshRise(
  values: readonly number[],
  start: number,
  index: number,
  allowedRise: (from: number) => number,
): Step | null {
  const before = values.slice(start, index);
  const after = values.slice(index);
  const highest = Math.max(...before);
  if (Math.min(...after) - highest <= allowedRise(highest)) return null;
  return { index, from: median(before) ?? 0, to: median(after) ?? 0, isConfirmed: false };
}

function stepAt(
  values: readonly number[],
  start: number,
  index: number,
  resolution: number,
): Step | null {
  const before = values.slice(start, index);
  const after = values.slice(index, index + BUILDS.confirming);
  const from = median(before) ?? 0;
  const to = median(after) ?? 0;
  const distances = after.map((value) => Math.sign(to - from) * (value - from));
  const nearest = Math.min(...distances);
  const isAtNewLevel = (distances[0] ?? 0) > Math.abs(to - from) / 2;
  if (nearest <= resolution || !isAtNewLevel) return null;
  const isConfirmed = after.length === BUILDS.confirming;
  const differences = [
    ...differencesIn(values.slice(Math.max(0, index - BUILDS.around), index)),
    ...differencesIn(values.slice(index, index + BUILDS.around)),
  ].sort((left, right) => left - right);
  const usual = differences[Math.floor(NOISE_SHARE * (differences.length - 1))] ?? 0;
  // The last builds may be one more spike, so they must stand out from the earlier spikes too.
  const noise = isConfirmed ? usual : Math.max(usual, ...differencesIn(before));
  // Few builds give an uncertain level, and few differences an uncertain noise.
  const ofLevel = BUILDS.confirming / Math.min(before.length, after.length);
  const ofNoise = 1 + BUILDS.confirming / differences.length;
  return nearest > ofLevel * ofNoise * noise ? { index, from, to, isConfirmed } : null;
}

function differencesIn(values: readonly number[]): readonly number[] {
  return values.slice(1).map((value, index) => Math.abs(value - (values[index] ?? value)));
}

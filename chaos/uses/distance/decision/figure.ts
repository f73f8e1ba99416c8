/**
 * A figure is a value with its errors, each named by its cause. An undecided answer can therefore
 * say which error is in the way.
 */
import { sum } from "simple-statistics";
import type { Doubt, Estimate, Interval } from "../../../../reports/limits/curves.ts";

/** How far the true value may lie below and above the figure, for one cause. */
export interface FigureError {
  readonly doubt: Doubt;
  readonly below: number;
  readonly above: number;
}

export interface Figure extends Omit<Estimate, "low" | "high"> {
  readonly errors: readonly FigureError[];
  /** The part that is known, below which no sum of errors can take the figure. */
  readonly least?: number | undefined;
}

export function exact(value: number): Figure {
  return { value, errors: [], isBounded: true };
}

/** Adds an error that alone could move the value to either of these two. */
export function between(figure: Figure, doubt: Doubt, one: number, other: number): Figure {
  const below = figure.value - Math.min(figure.value, one, other);
  const above = Math.max(figure.value, one, other) - figure.value;
  return { ...figure, errors: [...figure.errors, { doubt, below, above }] };
}

export function added(...figures: readonly Figure[]): Figure {
  return {
    value: sum(figures.map(({ value }) => value)),
    errors: figures.flatMap(({ errors }) => errors),
    isBounded: figures.every(({ isBounded }) => isBounded),
    ...(figures.some(({ isQueueing }) => isQueueing) && { isQueueing: true }),
  };
}

/** Applies a monotonic function to the value and to each of its errors. */
export function mapped(figure: Figure, map: (value: number) => number): Figure {
  const { value, errors } = figure;
  return errors.reduce<Figure>(
    (result, { doubt, below, above }) =>
      between(result, doubt, map(value - below), map(value + above)),
    { ...figure, value: map(value), errors: [], least: undefined },
  );
}

/** All errors may point the same way. */
export function intervalOf({ value, errors, least = 0 }: Figure): Interval {
  const low = value - sum(errors.map(({ below }) => below));
  const high = value + sum(errors.map(({ above }) => above));
  return {
    value: round(value),
    low: round(Math.max(low, Math.min(least, value))),
    high: round(high),
  };
}

export function toEstimate(figure: Figure): Estimate {
  const { isBounded, isQueueing } = figure;
  return { ...intervalOf(figure), isBounded, ...(isQueueing && { isQueueing }) };
}

export function round(value: number, decimals = 3): number {
  return Number(value.toFixed(decimals));
}

/** One row of a benchmark: its result, and whether that meets its target. */
import { type Summary, summarize } from "../../../harness/check/shared/stats.ts";

export type Statistic = "p50" | "p95" | "p99" | "max";

/** `atMost` or `atLeast`, in the row's unit. */
export interface Bound {
  readonly of: Statistic;
  readonly atMost?: number;
  readonly atLeast?: number;
}

export interface Row {
  readonly what: string;
  readonly found: string;
  /** `found` in several columns, for a page of the manual. */
  readonly cells?: readonly string[];
  /** Empty: nothing is aimed at. */
  readonly target: string;
  /** Empty: met. */
  readonly missed: readonly string[];
}

export interface FigureOptions {
  readonly unit: string;
  /** Decimals that mean something. Default 0. */
  readonly decimals?: number;
  readonly bounds?: readonly Bound[];
  /** How fine the figure can be, and what else must be known to read it. */
  readonly note?: string;
}

/** Below it the 99th of a hundred is the largest. */
const P99_FROM = 100;
const P95_FROM = 20;

/**
 * A row of measured values: n, p50, p95, p99 where there are enough, and the largest. No value at
 * all misses every bound, and so does one that is no number.
 */
export function figure(what: string, values: readonly number[], options: FigureOptions): Row {
  const known = values.filter((value) => !Number.isNaN(value));
  const row = figureOf(what, summarize(known), options);
  if (known.length === values.length) return row;
  const doubt = `${values.length - known.length} of ${values.length} values are unknown`;
  const missed = row.target === "" ? [] : [...row.missed, doubt];
  return { ...row, found: `${row.found}; ${doubt}`, missed };
}

export function figureOf(what: string, summary: Summary, options: FigureOptions): Row {
  const { unit, decimals = 0, bounds = [], note } = options;
  const word = (value: number | null): string => {
    if (value === null || Number.isNaN(value)) return "unknown";
    if (value === Number.POSITIVE_INFINITY) return "no end";
    return `${value.toFixed(decimals)}${unit === "" ? "" : ` ${unit}`}`;
  };
  const { n, p50, p95, p99, max } = summary;
  const rare = n < P99_FROM ? "" : `p99 ${word(p99)}, `;
  const high = n < P95_FROM ? "" : `p95 ${word(p95)}, `;
  const spread = `n = ${n}: p50 ${word(p50)}, ${high}${rare}max ${word(max)}`;
  const found = n === 1 ? `${word(p50)}, measured once` : spread;
  return {
    what,
    found: note === undefined ? found : `${found}; ${note}`,
    target: bounds.map((bound) => `${bound.of} ${limitOf(bound, word)}`).join(", "),
    missed: bounds.flatMap((bound) => missOf(bound, summary[bound.of], word) ?? []),
  };
}

/** A row that is one statement. */
export function fact(
  what: string,
  found: string,
  aim: { readonly target: string; readonly isMet: boolean; readonly by?: string } | null = null,
): Row {
  if (aim === null) return { what, found, target: "", missed: [] };
  return {
    what,
    found,
    target: aim.target,
    missed: aim.isMet ? [] : [aim.by ?? "target not reached"],
  };
}

/** What a row that could not be measured says; it counts as missed. */
export function unmeasured(what: string, error: unknown): Row {
  const why = error instanceof Error ? error.message : String(error);
  return { what, found: `not measured: ${why}`, target: "measured", missed: ["not measured"] };
}

function limitOf({ atMost, atLeast }: Bound, word: (value: number) => string): string {
  if (atMost !== undefined) return `≤ ${word(atMost)}`;
  return `≥ ${word(atLeast ?? 0)}`;
}

/** Null: the bound holds. */
function missOf(
  { of, atMost = Number.POSITIVE_INFINITY, atLeast = Number.NEGATIVE_INFINITY }: Bound,
  value: number | null,
  word: (value: number) => string,
): string | null {
  if (value === null || Number.isNaN(value)) return `${of} is unknown`;
  if (Number.isNaN(atMost) || Number.isNaN(atLeast)) return `the bound of ${of} is unknown`;
  if (value === Number.POSITIVE_INFINITY && value > atMost) return `${of} has no end`;
  if (value > atMost) return `${of} by ${word(value - atMost)}`;
  if (value < atLeast) return `${of} by ${word(atLeast - value)}`;
  return null;
}

export function within(what: string, values: readonly number[], min: number, max: number): Row {
  return fact(what, values.map((value) => value.toFixed(max < 10 ? 2 : 0)).join(", "), {
    target: min === 0 ? `≤ ${max}` : `${min} to ${max}`,
    isMet: values.every((value) => value >= min && value <= max),
  });
}

export function atMost(what: string, value: number, max: number): Row {
  return fact(what, value.toPrecision(3), { target: `≤ ${max}`, isMet: value <= max });
}

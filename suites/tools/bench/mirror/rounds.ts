/** Measures several subjects in turns, so that a ratio cancels the drift of the machine's speed. */
import { median } from "../../../../harness/check/shared/stats.ts";
import { type FigureOptions, figure, type Row } from "../row.ts";

/** One value for each subject in each round. An extra first round warms caches and compilers. */
export async function inRounds<Name extends string, Subject>(
  count: number,
  subjects: Readonly<Record<Name, Subject>>,
  measure: (subject: Subject) => Promise<number>,
): Promise<readonly Record<Name, number>[]> {
  const names = Object.keys(subjects) as Name[];
  const rounds: Record<Name, number>[] = [];
  while (rounds.length <= count) {
    const round = {} as Record<Name, number>;
    for (const name of names) round[name] = await measure(subjects[name]);
    rounds.push(round);
    names.reverse();
  }
  return rounds.slice(1);
}

/** As `figure`, but shown as a median with its range. */
export function medianAndRange(
  what: string,
  values: readonly number[],
  options: FigureOptions,
): Row {
  const shown = (value: number | null): string =>
    value?.toFixed(options.decimals ?? 0) ?? "unknown";
  const middle = `${shown(median(values))} ${options.unit}`.trim();
  const found = `${middle} (${shown(Math.min(...values))} to ${shown(Math.max(...values))})`;
  return { ...figure(what, values, options), found };
}

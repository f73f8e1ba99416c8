/**
 * The result of `faultline compare`, which runs one fault against several systems. text.ts and
 * page.ts render the title, table, settings and warnings that this file builds from it.
 */

import { median } from "../../harness/check/shared/stats.ts";
import type { Verdict, VerdictDocument } from "../../harness/record/types.ts";
import { figuresOf, hasCaveat } from "../model/figures.ts";
import { counted, msFigure, whole } from "../model/format.ts";

export const MEASURES = [
  { key: "downtimeMs", title: "Downtime, ms" },
  { key: "lostWrites", title: "Lost writes" },
  { key: "writeP50Ms", title: "Write p50, ms" },
] as const;
export type Measure = (typeof MEASURES)[number]["key"];

/** One run. A figure is null if it was not measured. */
export interface Sample extends Readonly<Record<Measure, number | null>> {
  readonly seed: number;
  readonly verdict: Verdict;
  readonly neverRecovered: boolean;
  /** The most blocks in which the copies differed. Absent for a system without a mirror. */
  readonly peakBlocks?: number;
  readonly isOverloaded: boolean;
  /** The checks that did not pass, failures first. */
  readonly problems: readonly string[];
  readonly record: string;
}

export interface ComparedSystem {
  readonly name: string;
  /** It got a different fault from the other systems. Its first note describes that fault. */
  readonly hasOwnFault: boolean;
  readonly version: string;
  readonly options: Readonly<Record<string, unknown>>;
  readonly timeoutsMs: Readonly<Record<string, number>>;
  readonly notes: readonly string[];
  readonly samples: readonly Sample[];
}

export interface SystemComparison {
  readonly schema: 1;
  readonly fault: string;
  readonly on: string;
  /** Absent if the fault was never healed. */
  readonly forMs?: number;
  readonly bed: string;
  readonly rttMs: number;
  readonly writesPerSecond: number;
  readonly commit: string;
  readonly environment: Readonly<Record<string, unknown>>;
  readonly systems: readonly ComparedSystem[];
}

export const LEGEND =
  "Median (lowest to highest) of n runs, taken in turns. Write latency is from before the fault. Divergence is the highest peak.";

/** A run gives no figures if its fault had no effect, or its traffic bypassed the fault proxies. */
export function sampleOf(run: VerdictDocument, record: string): Sample {
  const { seed, verdict, checks } = run;
  const figures = figuresOf(run);
  const resultOf = (name: string): string | undefined =>
    checks.find((check) => check.name === name)?.verdict;
  const isValid = resultOf("faults") === "pass" && resultOf("proxied") !== "unknown";
  const downtime = isValid ? figures.downtimeMs : null;
  return {
    seed,
    verdict,
    downtimeMs: Number.isFinite(downtime) ? downtime : null,
    neverRecovered: downtime === Infinity,
    lostWrites: isValid ? figures.lostWrites : null,
    writeP50Ms: isValid ? figures.writeP50Ms : null,
    ...(isValid && figures.peakBlocks !== null && { peakBlocks: figures.peakBlocks }),
    isOverloaded: hasCaveat(figures, "overloaded machine"),
    problems: figures.reasons,
    record,
  };
}

/** A run that never recovered has an infinite downtime, so that it cannot improve a median. */
export function valuesOf({ samples }: ComparedSystem, key: Measure): readonly number[] {
  return samples.flatMap((sample) =>
    key === "downtimeMs" && sample.neverRecovered ? Infinity : (sample[key] ?? []),
  );
}

export function figure(value: number | null, key: Measure): string {
  if (value === null) return "unknown";
  if (value === Infinity) return "no end";
  return key.endsWith("Ms") ? msFigure(value) : whole(value);
}

export function titleOf(comparison: SystemComparison): string {
  const { fault, on, forMs, bed, rttMs, writesPerSecond } = comparison;
  const duration = forMs === undefined ? "" : ` for ${whole(forMs)} ms`;
  return `${fault} of ${on}${duration}, bed ${bed}, ${rttMs} ms round trip, ${whole(writesPerSecond)} writes/s`;
}

export function labelOf({ name, hasOwnFault }: ComparedSystem): string {
  return hasOwnFault ? `${name}*` : name;
}

/** The header row, then one row for each system. */
export function tableOf({ systems }: SystemComparison): readonly (readonly string[])[] {
  const rows = systems.map((system) => {
    const cells = MEASURES.map(({ key }) => {
      const values = valuesOf(system, key);
      if (values.length === 0) return "unknown";
      const [low, high] = [Math.min(...values), Math.max(...values)].map((bound) =>
        figure(bound, key),
      );
      const spread = low === high ? "" : ` (${low} to ${high})`;
      const count = values.length < system.samples.length ? ` n=${values.length}` : "";
      return figure(median(values), key) + spread + count;
    });
    return [labelOf(system), String(system.samples.length), ...cells, peakOf(system)];
  });
  const table = [["System", "n", ...MEASURES.map(({ title }) => title), "Diverged"], ...rows];
  return systems.some((system) => peakOf(system) !== "-")
    ? table
    : table.map((row) => row.slice(0, -1));
}

function peakOf({ samples }: ComparedSystem): string {
  const peaks = samples.flatMap(({ peakBlocks }) => peakBlocks ?? []);
  return peaks.length === 0 ? "-" : counted(Math.max(...peaks), "block");
}

/** Each system's version and settings, then each note once with the systems that it concerns. */
export function settingsOf({ systems }: SystemComparison): readonly string[] {
  const settings = systems.map(({ name, version, options, timeoutsMs }) => {
    const parts = [
      ...Object.entries(timeoutsMs).map(([timeout, ms]) => `${timeout} ${whole(ms)} ms`),
      ...Object.entries(options).flatMap(([key, value]) =>
        key.endsWith("Ms") || typeof value === "object" ? [] : `${key} ${value as string}`,
      ),
    ];
    return `${name} (${version}): ${parts.join(", ") || "no timeouts given"}.`;
  });
  const notes = [...new Set(systems.flatMap((system) => system.notes))].map((note) => {
    const names = systems.filter((system) => system.notes.includes(note)).map(labelOf);
    return `${names.join(", ")}: ${note}`;
  });
  return [...settings, ...notes];
}

export function warningsOf({ systems }: SystemComparison): readonly string[] {
  const busy = systems
    .flatMap(({ samples }) => samples)
    .filter((sample) => sample.isOverloaded).length;
  const problems = systems.flatMap(({ name, samples }) => {
    const others = samples.filter(({ verdict }) => verdict !== "pass");
    const [first] = others;
    if (first === undefined) return [];
    return `${name}: ${others.length} of ${counted(samples.length, "run")} did not pass. Seed ${first.seed}, ${first.verdict}: ${first.problems[0]}.`;
  });
  const overload = `The machine was overloaded in ${counted(busy, "run")}, so times may be too high.`;
  return busy === 0 ? problems : [...problems, overload];
}

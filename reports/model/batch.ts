/** The summary of many seeds of one scenario. */
import { type Summary, summarize } from "../../harness/check/stats.ts";
import {
  RECORD_SCHEMA,
  type Recovery,
  type Stages,
  type Verdict,
  type VerdictDocument,
} from "../../harness/record/types.ts";
import { painter, type Screen, wrap } from "../support/screen.ts";

export interface BatchResult {
  readonly verdict: VerdictDocument;
  /** Path of the run's folder. */
  readonly record: string;
  /** The site that ran the VM first. Absent unless the hosts are a distance apart. */
  readonly activeSite?: string;
}

interface Timings {
  /** Each run's longest downtime at any site; see `spanOf`. JSON writes infinity as `null`. */
  readonly interruptionMs: Summary;
  /** The stages of the same downtimes. */
  readonly stages: Readonly<Record<keyof Stages, Summary>>;
  /**
   * Write latency before the first fault, over `n` runs. `p50` is the median run's. `p95`, `p99`
   * and `max` are the worst run's, so they never understate the tail of all writes together.
   */
  readonly calmWriteMs: Summary;
}

/** What `run --seeds --json` prints. Spans in milliseconds; percentiles are nearest-rank. */
export interface BatchSummary extends Timings {
  readonly schema: number;
  readonly scenario: string;
  readonly bed: string;
  readonly commit: string;
  readonly proxy: string;
  readonly verdict: Verdict;
  readonly n: number;
  readonly counts: Readonly<Record<Verdict, number>>;
  /** A remote active host adds a round trip, so its runs are summarized separately. */
  readonly byActiveSite: readonly (Timings & { readonly site: string })[];
  /** Runs in which the service did not return. */
  readonly endless: number;
  /** Runs whose downtime ended but was measured at a coarse resolution. */
  readonly coarse: number;
  /** Runs on a machine that was too busy to measure times well. */
  readonly overloaded: number;
  /** Runs that were exempt from a gate flag. */
  readonly exempt: number;
  readonly lost: number;
  readonly silentBlocks: number;
  /** The number of runs in which each of the two was checked. */
  readonly judged: { readonly lost: number; readonly silentBlocks: number };
  readonly results: readonly {
    readonly seed: number;
    readonly verdict: Verdict;
    readonly interruptionMs: readonly (number | null)[];
    /** Names of the checks that did not pass, with what they found. */
    readonly why: readonly string[];
    readonly replay: string;
    readonly record: string;
  }[];
}

const WORST_FIRST = ["fail", "broken", "unknown", "pass"] as const satisfies readonly Verdict[];
const SHOWN_MAX = 5;

export function summarizeBatch(results: readonly BatchResult[]): BatchSummary {
  const verdicts = results.map(({ verdict }) => verdict);
  const [first] = verdicts;
  const counts = { pass: 0, fail: 0, unknown: 0, broken: 0 };
  for (const { verdict } of verdicts) counts[verdict] += 1;
  const recovery = verdicts.flatMap((verdict) => longestOf(verdict.recovery) ?? []);
  const spans = recovery.map(spanOf);
  const endless = spans.filter((span) => span === Number.POSITIVE_INFINITY).length;
  const unknown = recovery.filter(({ interruptionMs }) => interruptionMs === null).length;
  const sites = new Set(results.flatMap(({ activeSite }) => activeSite ?? []));
  return {
    schema: RECORD_SCHEMA,
    scenario: first?.scenario ?? "",
    bed: first?.bed ?? "",
    commit: first?.commit ?? "",
    proxy: first?.proxy ?? "",
    verdict: worstVerdict(verdicts.map(({ verdict }) => verdict)),
    n: results.length,
    counts,
    ...timingsOf(results),
    byActiveSite: [...sites].sort().map((site) => {
      return { site, ...timingsOf(results.filter(({ activeSite }) => activeSite === site)) };
    }),
    endless,
    coarse: unknown - endless,
    overloaded: verdicts.filter(({ overload }) => overload !== undefined).length,
    exempt: verdicts.filter(({ gates }) => gates?.some(({ verdict }) => verdict === "exempt"))
      .length,
    lost: sum(verdicts.map(({ lost }) => lost.acknowledged)),
    silentBlocks: sum(verdicts.map(({ divergence }) => divergence.silentBlocks)),
    judged: {
      lost: verdicts.filter((verdict) => isJudged(verdict, "durability")).length,
      silentBlocks: verdicts.filter((verdict) => isJudged(verdict, "divergence")).length,
    },
    results: results.map(describeRun),
  };
}

/** `unknown` if there is no verdict at all: nothing ran, so nothing is proven. */
export function worstVerdict(statuses: readonly string[]): Verdict {
  return WORST_FIRST.find((verdict) => statuses.includes(verdict)) ?? "unknown";
}

function timingsOf(results: readonly BatchResult[]): Timings {
  const recovery = results.flatMap(({ verdict }) => longestOf(verdict.recovery) ?? []);
  const stage = (name: keyof Stages): Summary =>
    summarize(recovery.flatMap(({ stages }) => stages[name] ?? []));
  const writes = (statistic: keyof Summary): Summary =>
    summarize(results.flatMap(({ verdict }) => verdict.calmWriteMs?.[statistic] ?? []));
  return {
    interruptionMs: summarize(recovery.map(spanOf)),
    stages: {
      detectMs: stage("detectMs"),
      arbitrateMs: stage("arbitrateMs"),
      startMs: stage("startMs"),
      serveMs: stage("serveMs"),
    },
    calmWriteMs: {
      ...writes("p50"),
      p95: writes("p95").max,
      p99: writes("p99").max,
      max: writes("max").max,
    },
  };
}

/** @returns lines, each ended by `\n` */
export function renderBatch(summary: BatchSummary, screen: Screen): string {
  const paint = painter(screen);
  const { n, counts, scenario, bed, verdict, results } = summary;
  const colour = verdict === "pass" ? "green" : verdict === "unknown" ? "yellow" : "red";
  const word = paint(colour, paint("bold", verdict.toUpperCase()));
  const numbers = WORST_FIRST.map((name) => `${counts[name]} ${name}`).join(", ");
  const bad = results.filter((run) => run.verdict !== "pass");
  const lines = [
    `${word}  ${scenario}, bed ${bed}: n = ${n}: ${numbers}`,
    "",
    ...(summary.byActiveSite.length === 0 ? timingTable("ms", summary) : []),
    ...summary.byActiveSite.flatMap((part) => timingTable(`ms, active site ${part.site}`, part)),
    "  write latency: p50 of the median run, p95 and max of the worst run",
    `  downtime: each run's longest; ${summary.endless} never ended and count as infinite`,
    ...(summary.coarse > 0
      ? [`  ${summary.coarse} measured coarsely, counted at the upper bound`]
      : []),
    ...(summary.overloaded > 0 ? [`  ${summary.overloaded} ran on an overloaded machine`] : []),
    ...(summary.exempt > 0 ? [`  ${summary.exempt} exempt from a gate flag`] : []),
    `  lost acknowledged writes: ${counted(summary.lost, summary.judged.lost, n)}`,
    `  undetected block mismatches: ${counted(summary.silentBlocks, summary.judged.silentBlocks, n)}`,
    `  proxy ${summary.proxy}, commit ${summary.commit}`,
    ...bad
      .slice(0, SHOWN_MAX)
      .flatMap((run) => [
        "",
        ...wrap(`  seed ${run.seed} ${run.verdict}: ${run.why.join("; ")}`, screen.width),
        `  ${run.replay}`,
        `  ${run.record}`,
      ]),
    ...(bad.length > SHOWN_MAX
      ? ["", `  and ${bad.length - SHOWN_MAX} more that did not pass`]
      : []),
  ];
  return `${lines.join("\n")}\n`;
}

function timingTable(heading: string, timings: Timings): readonly string[] {
  return [
    `  ${heading.padEnd(24)}runs      p50      p95      max`,
    tableRow("downtime", timings.interruptionMs),
    tableRow("  detect", timings.stages.detectMs),
    tableRow("  arbitrate", timings.stages.arbitrateMs),
    tableRow("  guest boot", timings.stages.startMs),
    tableRow("  serve", timings.stages.serveMs),
    tableRow("write, before a fault", timings.calmWriteMs),
    "",
  ];
}

export function isJudged({ checks }: VerdictDocument, name: string): boolean {
  return checks.some((check) => check.name === name && check.verdict !== "unknown");
}

function counted(found: number, checked: number, runs: number): string {
  return `${checked === 0 ? "unknown" : found} (checked in ${checked} of ${runs} runs)`;
}

/** Why a run did not pass; empty if it did. */
export function reasonsOf({ checks, broken }: VerdictDocument): readonly string[] {
  const failed = checks.filter(({ verdict }) => verdict !== "pass");
  if (broken !== null) return [`${broken.code}: ${broken.message}`];
  return failed.map(({ name, why }) => `${name}: ${why}`);
}

function describeRun({ verdict, record }: BatchResult): BatchSummary["results"][number] {
  const { seed, recovery, replay } = verdict;
  return {
    seed,
    verdict: verdict.verdict,
    interruptionMs: recovery.map(({ interruptionMs }) => interruptionMs),
    why: reasonsOf(verdict),
    replay,
    record,
  };
}

/** The recovery with the longest downtime; null if no fault was injected. */
export function longestOf(recovery: readonly Recovery[]): Recovery | null {
  return recovery.reduce<Recovery | null>(
    (worst, entry) => (worst === null || spanOf(entry) > spanOf(worst) ? entry : worst),
    null,
  );
}

/** Downtime in milliseconds: the upper bound if measured coarsely, infinite if it never ended. */
export function spanOf({ interruptionMs, measuredMs, resolutionMs, silentMs }: Recovery): number {
  if (interruptionMs !== null) return interruptionMs;
  const isEnded = measuredMs !== null && silentMs === undefined;
  return isEnded ? measuredMs + (resolutionMs ?? 0) : Number.POSITIVE_INFINITY;
}

function tableRow(label: string, { n, p50, p95, max }: Summary): string {
  const word = (value: number): string =>
    value === Number.POSITIVE_INFINITY ? "no end" : value.toFixed(1);
  const cell = (value: number | null): string =>
    (value === null ? "unknown" : word(value)).padStart(9);
  return `  ${label.padEnd(24)}${String(n).padStart(4)}${cell(p50)}${cell(p95)}${cell(max)}`;
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

/**
 * Summarizes many runs of one scenario, each with another seed. reports/text/batch.ts renders the
 * result of `summarizeBatch`, and `run --seeds --json` prints it.
 */
import { type Summary, summarize } from "../../harness/check/shared/stats.ts";
import { worstVerdict } from "../../harness/check/verdict.ts";
import {
  RECORD_SCHEMA,
  type Stages,
  type Verdict,
  type VerdictDocument,
} from "../../harness/record/types.ts";
import { failoverText } from "./failovers.ts";
import { type Caveat, figuresOf, hasCaveat } from "./figures.ts";
import { known, sum } from "./lists.ts";
import { stageKeys, stageMs } from "./stages.ts";
import { testedByAll } from "./tested.ts";

export interface BatchResult {
  readonly verdict: VerdictDocument;
  /** Path of the run's folder. */
  readonly record: string;
  /** The site that ran the VM first. Absent unless the hosts are a distance apart. */
  readonly activeSite?: string;
}

export interface Timings {
  /** Each run's longest downtime at any site; see `spanOf`. JSON writes infinity as `null`. */
  readonly interruptionMs: Summary;
  /** Each run's peak divergence, in blocks. */
  readonly peakBlocks: Summary;
  /** The stages of the same downtimes. */
  readonly stages: Readonly<Record<keyof Stages, Summary> & Record<string, Summary>>;
  /**
   * Write latency before the first fault, over `n` runs. `p50` is that of the runs' p50. `p95`, `p99`
   * and `max` are the worst run's, so they never understate the tail of all writes together.
   */
  readonly calmWriteMs: Summary;
  /** Present if a run took that latency without a full warm-up. */
  readonly isCold?: boolean;
}

/** What `run --seeds --json` prints. Spans in milliseconds; percentiles are nearest-rank. */
export interface BatchSummary extends Timings {
  readonly schema: number;
  readonly scenario: string;
  readonly bed: string;
  /** Protection level. 0 for a system without levels, which has no mirrored disks to compare. */
  readonly level: number | null;
  readonly commit: string;
  readonly proxy: string;
  readonly verdict: Verdict;
  /** If every run passed: what they exercised and checked. */
  readonly tested?: string;
  /** Of series: their downtimes, interrupted writes and worth, taken together. */
  readonly failovers?: string;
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
  /** Runs that were exempt from a limit on a figure (a gate) that a command-line flag set. */
  readonly exempt: number;
  /** Runs with a period of intended unavailability. */
  readonly unavailableByDesign: number;
  /** Runs with a check that the scenario expected to be violated. */
  readonly violatedAsExpected: number;
  readonly lost: number;
  /** The part of `lost` that resolved split brains and forced promotions gave up. */
  readonly givenUp: number;
  readonly silentBlocks: number;
  /** The runs that checked for lost writes, and for blocks that differ undetected. */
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

export function summarizeBatch(results: readonly BatchResult[]): BatchSummary {
  const verdicts = results.map(({ verdict }) => verdict);
  const figures = verdicts.map(figuresOf);
  const [first] = verdicts;
  const counts = { pass: 0, fail: 0, unknown: 0, broken: 0 };
  for (const { verdict } of verdicts) counts[verdict] += 1;
  const endless = figures.filter(({ downtimeMs }) => downtimeMs === Infinity).length;
  const inexact = figures.filter(
    ({ worst, downtimeMs }) => worst?.interruptionMs === null && downtimeMs !== null,
  ).length;
  const runsWith = (kind: Caveat["kind"]): number =>
    figures.filter((run) => hasCaveat(run, kind)).length;
  const lost = known(figures.map(({ lostWrites }) => lostWrites));
  const silent = known(figures.map(({ silentBlocks }) => silentBlocks));
  const tested = counts.pass === verdicts.length ? testedByAll(verdicts) : null;
  const failovers = failoverText(verdicts);
  const sites = new Set(results.flatMap(({ activeSite }) => activeSite ?? []));
  return {
    schema: RECORD_SCHEMA,
    scenario: first?.scenario ?? "",
    bed: first?.bed ?? "",
    level: first?.level ?? null,
    commit: first?.commit ?? "",
    proxy: first?.proxy ?? "",
    verdict: worstVerdict(verdicts.map(({ verdict }) => verdict)),
    ...(tested === null ? {} : { tested }),
    ...(failovers === "" ? {} : { failovers }),
    n: results.length,
    counts,
    ...timingsOf(results),
    byActiveSite: [...sites].sort().map((site) => {
      return { site, ...timingsOf(results.filter(({ activeSite }) => activeSite === site)) };
    }),
    endless,
    coarse: inexact - endless,
    overloaded: runsWith("overloaded machine"),
    exempt: runsWith("exempt from a gate"),
    unavailableByDesign: runsWith("unavailable by design"),
    violatedAsExpected: runsWith("violated as expected"),
    // A loss or mismatch that was found counts even if its check was inconclusive.
    lost: sum(verdicts.map((run) => run.lost.acknowledged)),
    givenUp: sum(verdicts.map((run) => run.lost.givenUp ?? 0)),
    silentBlocks: sum(verdicts.map((run) => run.divergence.silentBlocks)),
    judged: { lost: lost.length, silentBlocks: silent.length },
    results: results.map(describeRun),
  };
}

function timingsOf(results: readonly BatchResult[]): Timings {
  const figures = results.map(({ verdict }) => figuresOf(verdict));
  const recovery = figures.flatMap(({ worst }) => worst ?? []);
  const stages = stageKeys(recovery.map((entry) => entry.stages)).map((key) => [
    key,
    summarize(known(recovery.map((entry) => stageMs(entry, key)))),
  ]);
  const writes = (statistic: keyof Summary): Summary =>
    summarize(results.flatMap(({ verdict }) => verdict.calmWriteMs?.[statistic] ?? []));
  return {
    interruptionMs: summarize(known(figures.map(({ downtimeMs }) => downtimeMs))),
    peakBlocks: summarize(known(figures.map(({ peakBlocks }) => peakBlocks))),
    stages: Object.fromEntries(stages) as Timings["stages"],
    ...(results.some(({ verdict }) => verdict.isCold === true) && { isCold: true }),
    calmWriteMs: {
      ...writes("p50"),
      p95: writes("p95").max,
      p99: writes("p99").max,
      max: writes("max").max,
    },
  };
}

function describeRun({ verdict, record }: BatchResult): BatchSummary["results"][number] {
  const { seed, recovery, replay } = verdict;
  return {
    seed,
    verdict: verdict.verdict,
    interruptionMs: recovery.map(({ interruptionMs }) => interruptionMs),
    why: figuresOf(verdict).reasons,
    replay,
    record,
  };
}

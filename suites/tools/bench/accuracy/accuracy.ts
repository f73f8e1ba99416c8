/**
 * Tests the answers of `faultline limits` as predictions of real packets. Needs root, cc, iproute2,
 * iptables and PostgreSQL.
 *
 * Each question is timed on the packet link, with and without distance in turns. `limits` gets
 * the time without distance, and an objective a quarter above the result and one a quarter below.
 * Do not tune an error to these questions: they would then predict nothing.
 */
import { median, quantile } from "simple-statistics";
import type { SweepFlags } from "../../../../chaos/uses/distance/question/flags.ts";
import type { Bench } from "../bench.ts";
import { runLimits } from "../planning.ts";
import { fact, type Row } from "../row.ts";
import { withRecords } from "../scenario-batch.ts";
import { type Prediction, percentOf, predict, wordsOf, wrongAnswersOf } from "./prediction.ts";
import { cellRunnerIn } from "./run-cell.ts";
import type { Turns, TurnsJob } from "./turns.ts";

type Question = readonly [load: SweepFlags, link: SweepFlags, percentile: number, requests: number];

const PAIR = { guest: "kv", level: "2", request: "1 write" } as const;
const POSTGRES = { system: "postgres", request: "1 write" } as const;
const QUESTIONS: readonly Question[] = [
  [PAIR, { rtt: "12ms" }, 99, 1_200],
  [{ ...PAIR, level: "3", request: "3 writes, 2 reads" }, { rtt: "8ms" }, 50, 100],
  [PAIR, { rtt: "10ms", jitter: "3ms" }, 99, 1_200],
  [{ ...PAIR, request: "4 writes" }, { rtt: "16ms", jitter: "5ms" }, 95, 120],
  [{ ...PAIR, request: "6 writes" }, { rtt: "8ms", loss: "0.5%" }, 95, 240],
  [PAIR, { rtt: "14ms", loss: "1.5%" }, 99, 1_000],
  [{ ...PAIR, rate: "200" }, { rtt: "10ms" }, 99, 1_600],
  [{ ...PAIR, rate: "100", valueBytes: "8KiB" }, { rtt: "12ms", bandwidth: "30Mbit" }, 95, 800],
  [
    { ...PAIR, request: "3 writes", rate: "50" },
    { rtt: "10ms", loss: "0.3%", jitter: "2ms" },
    90,
    400,
  ],
  [{ ...POSTGRES, request: "5 writes" }, { rtt: "8ms" }, 95, 160],
  [{ ...POSTGRES, rate: "100" }, { rtt: "12ms", jitter: "2ms" }, 95, 600],
  [{ ...POSTGRES, request: "4 writes" }, { rtt: "10ms", loss: "0.5%" }, 90, 240],
];
const DECIDED_WANTED = 10;

function baseLatencyOf(ms: number[], percentile: number): string {
  return [0.5, percentile / 100].map((share) => `${quantile(ms, share).toFixed(1)}ms`).join();
}

/** Estimates the latest question again, from its samples. */
async function estimateWith(baseLatency: string, folder: string): Promise<number> {
  const stored = ["--from", `${folder}/limits/latest`, "--out", folder];
  const { curves } = await runLimits([...stored, "--base-latency", baseLatency]);
  return curves[0]?.cost?.totalMs?.value ?? NaN;
}

export function accuracy(bench: Bench, questions = QUESTIONS): Promise<readonly Row[]> {
  return withRecords(async (folder) => {
    const runTurns = await cellRunnerIn<TurnsJob, Turns>(folder, "turns");
    const rows: Row[] = [];
    const predictions: Prediction[] = [];
    for (const [load, link, percentile, requests] of questions) {
      const { near, far, tight } = await runTurns({ load, link, requests });
      const baseLatency = baseLatencyOf(near, percentile);
      const flags = { ...load, ...link, baseLatency, failureTimeout: "5s" };
      const prediction = await predict(flags, { kind: "request", percentile }, far, folder);
      const tightMs = await estimateWith(baseLatencyOf(tight, percentile), folder);
      const tightError = percentOf(tightMs / prediction.measuredMs - 1);
      const { level, system: _system, guest: _guest, request, ...others } = { ...load, ...link };
      const what = `${level === undefined ? "PostgreSQL" : `Level ${level}`}, p${percentile} of ${request}: \`${wordsOf(others).join(" ")}\``;
      const cells = [`\`${baseLatency}\``, ...prediction.cells, tightError];
      bench.say(`accuracy: ${what}: ${cells.join("; ")}`);
      predictions.push(prediction);
      rows.push({ ...fact(what, cells.join("; ")), cells });
    }
    const decided = predictions.filter(({ isDecided }) => isDecided).length;
    return [
      ...rows,
      wrongAnswersOf(predictions),
      fact("Median error", percentOf(median(predictions.map(({ error }) => error)))),
      fact("Questions decided on both sides", `${decided} of ${rows.length}`, {
        target: `≥ ${DECIDED_WANTED}`,
        isMet: decided >= DECIDED_WANTED,
      }),
    ];
  });
}

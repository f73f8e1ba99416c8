/**
 * Tests the default answer of `faultline limits` as a prediction of PostgreSQL on the mirrored disk.
 * `limits` is told nothing about this machine. Do not tune its model to these questions: they would
 * then predict nothing.
 */
import { chmodSync } from "node:fs";
import { join } from "node:path";
import { meanOf, nameOf } from "../../../../reports/limits/objective.ts";
import type { Bench } from "../bench.ts";
import { fact, type Row } from "../row.ts";
import { withRecords } from "../scenario-batch.ts";
import { type Prediction, predict, wrongAnswersOf } from "./prediction.ts";
import { withReference } from "./reference.ts";

type Question = readonly [
  request: string,
  rttMs: number,
  rate: number,
  rank: number | "avg",
  seconds: number,
];

/** A low rate gives few samples, so it is asked about the middle of its latencies. */
const QUESTIONS: readonly Question[] = [
  ["1 write, 2 reads", 40, 2.5, 50, 24],
  ["2 reads, 2 writes", 50, 4, "avg", 24],
  ["1 read, 1 write", 80, 5, "avg", 24],
  ["3 reads, 1 write", 30, 20, 90, 14],
  ["1 write, 4 reads", 100, 8, 75, 22],
  ["2 writes, 3 reads, 10ms", 45, 22, 50, 14],
  ["5 reads, 1 write", 70, 20, 95, 18],
  ["3 writes, 1 read", 35, 50, 90, 10],
  ["1 read, 1 write, 1 read, 1 write", 90, 25, 95, 16],
  ["2 reads, 1 write", 55, 55, "avg", 10],
  ["4 writes, 2 reads", 75, 50, 50, 10],
  ["1 write, 1 read", 100, 50, 99, 24],
];
const TOLERANCE = 0.15;
const CLOSE_WANTED = 10;

const flagsOf = ([request, rttMs, rate]: Question) => ({
  request,
  rtt: `${rttMs}ms`,
  rate: String(rate),
  level: "2",
});

export function database(bench: Bench, questions = QUESTIONS): Promise<readonly Row[]> {
  return withRecords(async (folder) => {
    // PostgreSQL runs as another user.
    chmodSync(folder, 0o755);
    const samples: number[][] = [];
    const place = { env: process.env, runDir: join(folder, "run") };
    await withReference({ guest: "postgres", assumedRtt: "100ms" }, place, async (time) => {
      for (const question of questions) {
        const [request, rttMs, rate, , seconds] = question;
        bench.say(`database: timing ${request} at ${rttMs} ms`);
        samples.push(await time(flagsOf(question), Math.round(rate * seconds)));
      }
    });
    const rows: Row[] = [];
    const predictions: Prediction[] = [];
    for (const [index, question] of questions.entries()) {
      const [request, rttMs, rate, rank] = question;
      const metric =
        rank === "avg" ? meanOf("request") : ({ kind: "request", percentile: rank } as const);
      const prediction = await predict(flagsOf(question), metric, samples[index] ?? [], folder);
      const cells = [((rate * rttMs) / 1_000).toFixed(1), ...prediction.cells];
      predictions.push(prediction);
      rows.push({
        ...fact(`${rttMs} ms, ${rate}/s: ${nameOf(metric)} of ${request}`, cells.join("; ")),
        cells,
      });
    }
    const close = predictions.filter(({ error }) => Math.abs(error) <= TOLERANCE).length;
    return [
      ...rows,
      wrongAnswersOf(predictions),
      fact("Estimates within 15 %", `${close} of ${rows.length}`, {
        target: `≥ ${CLOSE_WANTED}`,
        isMet: close >= CLOSE_WANTED,
      }),
    ];
  });
}

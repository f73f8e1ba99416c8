/**
 * Tests the default answer of `faultline limits` as a prediction of PostgreSQL on the mirrored disk.
 * `limits` is first told nothing about this machine, and then only its result of `fio`. Do not tune
 * its model to these questions: they would then predict nothing.
 */
import { chmodSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { FIO_COMMAND } from "../../../../reports/limits/flush-range.ts";
import { meanOf, nameOf } from "../../../../reports/limits/objective.ts";
import type { Bench } from "../bench.ts";
import { fact, type Row } from "../row.ts";
import { withRecords } from "../scenario-batch.ts";
import { PREDICTION_COLUMNS, type Prediction, predict, wrongAnswersOf } from "./prediction.ts";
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
  ["3 reads, 1 write", 50, 2, 50, 24],
  ["1 read, 2 writes", 60, 4, "avg", 20],
  ["1 write, 2 reads", 95, 5, "avg", 20],
  ["2 reads, 1 write", 35, 20, 90, 12],
  ["1 write, 3 reads", 85, 10, 75, 18],
  ["3 writes, 2 reads, 20ms", 55, 20, 50, 12],
  ["4 reads, 1 write", 65, 25, 95, 16],
  ["2 writes, 2 reads", 30, 60, 75, 10],
  ["2 reads, 1 write, 1 read, 1 write", 80, 30, 95, 16],
  ["1 read, 1 write", 70, 45, 99, 25],
  ["5 writes, 1 read", 100, 40, "avg", 10],
  ["1 write, 2 reads", 90, 55, 99, 25],
  // On a short link, the hardware decides.
  ["1 write", 2, 40, 90, 12],
  ["2 reads, 2 writes", 5, 20, 50, 12],
  ["1 read, 1 write", 12, 50, 95, 14],
];
const TOLERANCE = 0.1;

export const DATABASE_COLUMNS = ["Question", ...PREDICTION_COLUMNS, "With `fio`: error; answers"];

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
    // The hosts' disks are files in this folder.
    await execa("sh", ["-c", FIO_COMMAND], { cwd: folder });
    const flush = [join(folder, "fio.txt")];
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
    const byDefault: Prediction[] = [];
    const withFio: Prediction[] = [];
    for (const [index, question] of questions.entries()) {
      const [request, rttMs, rate, rank] = question;
      const metric =
        rank === "avg" ? meanOf("request") : ({ kind: "request", percentile: rank } as const);
      const measuredMs = samples[index] ?? [];
      const assumed = await predict(flagsOf(question), metric, measuredMs, folder);
      const stated = await predict({ ...flagsOf(question), flush }, metric, measuredMs, folder);
      const cells = [...assumed.cells, stated.cells.slice(2).join("; ")];
      byDefault.push(assumed);
      withFio.push(stated);
      rows.push({
        ...fact(`${rttMs} ms, ${rate}/s: ${nameOf(metric)} of ${request}`, cells.join("; ")),
        cells,
      });
    }
    const covered = byDefault.filter(({ isCovered }) => isCovered).length;
    const close = withFio.filter(({ error }) => Math.abs(error) <= TOLERANCE).length;
    return [
      ...rows,
      wrongAnswersOf(byDefault),
      fact("Results inside the default's interval", `${covered} of ${rows.length}`),
      wrongAnswersOf(withFio, "Wrong answers with `fio`"),
      fact("Estimates with `fio` within a tenth", `${close} of ${rows.length}`, {
        target: "all",
        isMet: close === rows.length,
      }),
    ];
  });
}

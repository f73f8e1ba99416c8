/**
 * Tests the answers of `faultline limits` as predictions of real packets. Needs root, cc, iproute2,
 * iptables and PostgreSQL.
 *
 * Each question is first measured on the packet link, with and without its distance. `limits` gets
 * the time without distance, and an objective a quarter above the result and one a quarter below.
 * Do not tune an error to these questions: they would then predict nothing.
 */
import { quantile } from "simple-statistics";
import { flagOf, type SweepFlags } from "../../../../chaos/experiments/limits/flags.ts";
import type { Answer } from "../../../../reports/limits/curves.ts";
import type { Measurement } from "../../../../reports/limits/sweep.ts";
import type { Bench } from "../bench.ts";
import { runLimits } from "../planning.ts";
import { fact, type Row } from "../row.ts";
import { withRecords } from "../scenario-batch.ts";
import type { Cell } from "./cell.ts";
import { cellRunnerIn } from "./run-cell.ts";

type Question = readonly [load: SweepFlags, link: SweepFlags, percentile: number, requests: number];

const PAIR = { level: "2", request: "1 write" } as const;
const POSTGRES = { system: "postgres", request: "1 write" } as const;
const QUESTIONS: readonly Question[] = [
  [PAIR, { rtt: "12ms" }, 99, 700],
  [{ level: "3", request: "3 writes, 2 reads" }, { rtt: "8ms" }, 50, 100],
  [PAIR, { rtt: "10ms", jitter: "3ms" }, 99, 700],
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
/** Each objective as a multiple of the packets' result, with its right answer. */
const SIDES = [
  [1.25, "yes"],
  [0.75, "no"],
] as const;
const DECIDED_WANTED = 10;

const wordsOf = (flags: SweepFlags): string[] =>
  Object.entries(flags).flatMap(([name, value]) =>
    typeof value === "string" ? [flagOf(name), value] : [],
  );

export function accuracy(bench: Bench): Promise<readonly Row[]> {
  return withRecords(async (folder) => {
    const runCell = await cellRunnerIn(folder);
    const rows: Row[] = [];
    let wrong = 0;
    let decided = 0;
    for (const question of QUESTIONS) {
      const { row, answers } = await predict(question, runCell, folder);
      bench.say(`accuracy: ${row.what}: ${row.found}`);
      rows.push(row);
      wrong += SIDES.filter(
        ([, right], index) => answers[index] !== right && answers[index] !== "undecided",
      ).length;
      decided += Number(!answers.includes("undecided"));
    }
    return [
      ...rows,
      fact("Wrong answers", String(wrong), { target: "0", isMet: wrong === 0 }),
      fact("Questions decided on both sides", `${decided} of ${rows.length}`, {
        target: `≥ ${DECIDED_WANTED}`,
        isMet: decided >= DECIDED_WANTED,
      }),
    ];
  });
}

async function predict(
  [load, link, percentile, requests]: Question,
  runCell: (cell: Cell) => Promise<Measurement>,
  folder: string,
): Promise<{ row: Row; answers: readonly Answer[] }> {
  const timesOn = async (own: SweepFlags): Promise<number[]> => {
    const point = await runCell({ bed: "packets", flags: { ...load, ...own }, requests });
    if (point.incomplete !== null || point.falseFailovers > 0)
      throw new Error(point.incomplete ?? "a false failover");
    return point.requests?.ms ?? [];
  };
  const near = await timesOn({ rtt: "0" });
  const base = [0.5, percentile / 100]
    .map((share) => `${quantile(near, share).toFixed(1)}ms`)
    .join();
  const realMs = quantile(await timesOn(link), percentile / 100);
  const bed = load.system === undefined ? "sim" : "local";
  const flags = [
    ...wordsOf({ ...load, ...link, baseLatency: base, failureTimeout: "5s", points: "2" }),
    "--bed",
    bed,
  ];
  const answers: Answer[] = [];
  let estimate = "none";
  for (const [factor] of SIDES) {
    const objective = `request p${percentile} < ${(factor * realMs).toFixed(1)}ms`;
    const [curve] = (await runLimits([...flags, "--objective", objective, "--out", folder])).curves;
    const total = curve?.cost?.totalMs;
    if (answers.length === 0 && total)
      estimate = `${total.value.toFixed(1)} (${total.low.toFixed(1)} to ${total.high.toFixed(1)})`;
    answers.push(curve?.decision?.answer ?? "undecided");
  }
  const { level, system: _system, request, ...others } = { ...load, ...link };
  const what = `${level === undefined ? "PostgreSQL" : `Level ${level}`}, p${percentile} of ${request}: \`${wordsOf(others).join(" ")}\``;
  const cells = [`\`${base}\``, realMs.toFixed(1), estimate, answers.join(", ")];
  return { row: { ...fact(what, cells.join("; ")), cells }, answers };
}
